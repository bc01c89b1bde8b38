/** Compares a cluster with a file of `apply`, and makes the differences disappear. */

import { type ErrorCode, UserError } from "../../base/errors.ts";
import { closedPortNotes } from "../../core/state-machine/model/networks/firewall.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type { PlannedChange, PlannedCreate } from "../../daemon/services/vms/vm-plan.ts";
import type { VmCreateRequest, VmSetRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { isSettingName, type SettingName } from "../../core/state-machine/model/vms/vm-settings.ts";
import { withStatedPin } from "../../core/state-machine/model/vms/pinning.ts";
import type { NewDisk } from "../../core/state-machine/model/disks/vm-disks.ts";
import { rootDisk } from "../../core/state-machine/model/disks/volume-layout.ts";
import { titleIn } from "../../base/workload-name.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { type ShownChange, type ShownDifference } from "./planned-change.ts";
import { ownFieldsOf, sendSettings, waitingIn } from "../vms/vm-set.ts";
import { hidden, secretsIn } from "../../core/state-machine/model/access/hidden-secret.ts";
import { newVmDefaults } from "../vms/new-vm-defaults.ts";
import { nothingChanged } from "./cluster-file.ts";
import { titled } from "../../core/state-machine/texts/former-texts.ts";

export interface Wanted {
  readonly kind: "vm" | "service";
  readonly name: string;
  readonly request: Init<VmCreateRequest>;
  /** Whether an existing VM should run. Undefined: the file does not say. */
  readonly start: boolean | undefined;
  /** `apply` renames the VM with this name, unless a VM already has the new name. */
  readonly formerName: string | undefined;
  /** Whether the cluster lacks its image, which is downloaded before the VM is created. */
  readonly awaitsImage?: boolean;
  /** Whether a dependency changes first: its project, image or network, or a workload that it must be near. */
  readonly awaitsOthers?: boolean;
  /** Notes that do not depend on the plan. */
  readonly remarks?: readonly string[];
}

export interface Change extends Wanted, Omit<ShownChange, "kind"> {}

/** Asks the cluster what each VM and service of the file would change. Throws if it would refuse one of the changes. */
export async function changesFor(daemon: DaemonSession, wanted: readonly Wanted[]): Promise<readonly Change[]> {
  refuseAmbiguous(wanted);
  const changes: Change[] = [];
  const comingLabels = new Set<string>();
  for (const asked of wanted) {
    const isNearComing = asked.request.place?.near?.some((label) => comingLabels.has(label)) === true;
    const item = isNearComing ? { ...asked, awaitsOthers: true } : asked;
    if (secretsIn(item.request).includes(hidden)) {
      const next = `Replace each ${hidden} by its value, or export the file as an operator.`;
      throw refused(item, { code: "INVALID_ARGUMENT", message: `the file has ${hidden} in place of a secret`, next });
    }
    const own = await planFor(daemon, item, item.name).catch(async (error: unknown) => {
      // A VM that is renamed may have what the cluster refuses for a new one, such as an incomplete SSH key.
      const present = item.formerName === undefined ? null : await planFor(daemon, item, item.formerName);
      if (present?.differences == null) throw error;
      return { ...present, differences: null };
    });
    const former =
      own.differences === null && item.formerName !== undefined && (await planFor(daemon, item, item.formerName));
    const change =
      former && former.differences !== null
        ? renaming(item, former)
        : (own.differences === null ? creationOf : changeOf)(item, own);
    changes.push({ ...change, notes: [...change.notes, ...(item.remarks ?? [])] });
    if (change.action !== "none") for (const label of item.request.labels ?? []) comingLabels.add(label);
  }
  return changes;
}

function creationOf(item: Wanted, { refusal }: PlannedCreate): Change {
  const { awaitsImage = false, request } = item;
  if (refusal !== null && lasts(item, refusal.code) && !(awaitsImage && refusal.code === "NOT_FOUND"))
    throw refused(item, refusal);
  const notes = awaitsImage ? [`${titleIn(item)} needs the image ${request.image}, which is downloaded first`] : [];
  return {
    ...item,
    action: "create",
    differences: [],
    nextStart: [],
    notes: [...notes, ...closedPortNotes(request as Pick<VmSpec, "allow" | "publish">)],
  };
}

/** Returns false if the earlier changes of the plan may resolve this refusal. */
function lasts({ awaitsOthers = false }: Wanted, code: ErrorCode): boolean {
  return !awaitsOthers || !["NOT_FOUND", "NO_CAPACITY"].includes(code);
}

function refuseAmbiguous(wanted: readonly Wanted[]): void {
  const names = new Set(wanted.filter(({ kind }) => kind === "vm").map(({ name }) => name));
  for (const item of wanted) {
    if (item.formerName === undefined) continue;
    if (names.has(item.formerName)) {
      const message = `its former name ${item.formerName} is in the file twice`;
      throw refused(item, { code: "INVALID_ARGUMENT", message, next: "Remove `former-name` from the file." });
    }
    names.add(item.formerName);
  }
}

async function planFor(daemon: DaemonSession, item: Wanted, name: string): Promise<PlannedCreate> {
  const request = { ...item.request, name };
  const response = await daemon
    .read((client, options) => client[item.kind].plan(request, options))
    .catch((error: unknown) => {
      const isOfItem = error instanceof UserError && error.code === "INVALID_ARGUMENT";
      throw isOfItem ? refused(item, { code: error.code, message: error.message, next: error.place.next }) : error;
    });
  return JSON.parse(response.plan) as PlannedCreate;
}

function changeOf(item: Wanted, plan: PlannedCreate): Change {
  const { change } = plan;
  const differences: ShownDifference[] = [...(plan.differences ?? []), ...(change?.further ?? [])].filter(
    // An absent `failover` setting means `lease`, so this is no difference.
    ({ setting, is, wanted }) => !(setting === "failover" && is === null && wanted === "lease"),
  );
  if (change?.refusal && lasts(item, change.refusal.code))
    throw refused(item, { ...change.refusal, next: sizeAdvice(differences) ?? change.refusal.next });
  if (change !== undefined && differsInStart(item, change))
    differences.push({ setting: "start", is: !item.start, wanted: item.start });
  const action = differences.length === 0 ? "none" : "change";
  const { nextStart = [], notInForce = [], notes = [] } = change ?? {};
  return { ...item, action, differences, nextStart, notInForce, notes };
}

/** A disk has grown since the file was written, as by `vm resize`. */
function sizeAdvice(differences: readonly ShownDifference[]): string | undefined {
  const settings = differences.flatMap(({ setting, is, wanted }) => {
    if (setting === "disk") return Number(wanted) < Number(is) ? [`\`disk: ${Number(is)}MiB\``] : [];
    if (setting !== "volume") return [];
    const [present, named] = [is, wanted] as [readonly NewDisk[], readonly NewDisk[]];
    return present
      .filter(({ name, diskMib }) => named.some((disk) => disk.name === name && disk.diskMib < diskMib))
      .map(({ name, diskMib }) => `\`volume: ${name}=${diskMib}MiB\``);
  });
  return settings.length === 0 ? undefined : `Write ${settings.join(" and ")} into the file.`;
}

/** A paused VM was started, and stays paused. */
function differsInStart({ start }: Wanted, change: PlannedChange): boolean {
  return start !== undefined && start !== change.start && !(start && change.isPaused);
}

function renaming(item: Wanted, plan: PlannedCreate): Change {
  const { formerName, name } = item;
  if (plan.change?.start !== false) {
    const next = `Stop it first: \`blixard vm stop ${formerName} --wait\`.`;
    throw refused(item, {
      code: "WRONG_STATE",
      message: `only a stopped VM can be renamed, and ${formerName} is not`,
      next,
    });
  }
  const change = changeOf(item, plan);
  const renamed = { setting: "name", is: formerName, wanted: name } as const;
  return { ...change, action: "change", differences: [renamed, ...change.differences] };
}

function refused(item: Wanted, { code, message, phrase, next }: NonNullable<PlannedChange["refusal"]>): UserError {
  const details = { next: `${nothingChanged} ${next ?? ""}`.trim() };
  return new UserError(code, titled(titleIn(item), message), details, phrase);
}

/** Returns the change with what the daemon has answered. */
export async function makeChange(daemon: DaemonSession, change: Change): Promise<Change> {
  const { kind, name, action, request, differences, formerName, start } = change;
  if (action === "create") {
    await daemon.write((client, id, options) =>
      kind === "vm"
        ? client.vm.create({ ...request, request: id, ...newVmDefaults }, options)
        : client.service.start({ ...request, request: id }, options),
    );
    return change;
  }
  const differs = (setting: string): boolean => differences.some((difference) => difference.setting === setting);
  const renamed = differs("name")
    ? await daemon.write((client, id, options) =>
        client.vm.rename({ request: id, name: formerName, newName: name }, options),
      )
    : null;
  const fields = setFieldsOf(change);
  // Such a change is stored, so the others go on. The command fails at its end.
  const sent = fields && (await sendSettings(daemon, { ...fields, name }).catch(ifNotInForce));
  const set = sent instanceof UserError ? null : sent;
  if (differs("start"))
    await daemon.write((client, id, options) => client.vm[start ? "start" : "stop"]({ request: id, name }, options));
  // Add the rename's warnings about backup schedules, which the plan cannot predict.
  const warnings = (renamed?.warnings ?? []).map((text) => `warning: ${text}`);
  const made = { ...change, notes: [...new Set([...change.notes, ...warnings, ...(set?.notes ?? [])])] };
  if (sent instanceof UserError) return { ...made, failure: sent };
  return set === null ? made : { ...made, nextStart: waitingIn(set), notInForce: set.notInForce };
}

function ifNotInForce(error: unknown): UserError {
  if (error instanceof UserError && error.code === "NOT_IN_FORCE") return error;
  throw error;
}

/** Returns the `vm set` request for the differences, or null. */
function setFieldsOf({ kind, request, differences }: Change): Init<VmSetRequest> | null {
  const changed = differences.filter(({ setting }) => isSettingName(setting));
  const settings = changed.map(({ setting }) => setting as SettingName);
  if (settings.length === 0) return null;
  if (changed.some(({ changeable }) => !changeable))
    return { settings: withStatedPin(settings, request), values: request, isService: kind === "service" };
  const wantedOf = (name: SettingName) => changed.find(({ setting }) => setting === name)?.wanted as number | undefined;
  return {
    // The daemon knows the defaults that depend on the image.
    ...ownFieldsOf(settings, { ...request, memoryMib: wantedOf("memory") }),
    ...(settings.includes("disk") ? { diskMib: wantedOf("disk"), disk: rootDisk } : {}),
  };
}
