/** `blixard_vm`. */

import { randomUUID } from "node:crypto";

import { exitStatus, UserError } from "../../base/errors.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import { settingsIn } from "../../client/vms/viewed-settings.ts";
import { verdictOn } from "../../core/state-machine/model/vms/not-in-force.ts";
import { sendSettings } from "../../client/vms/vm-set.ts";
import { startWaitMs, waitForNewVm, waitForVm } from "../../client/vms/vm-wait.ts";
import { catalogueRowOf, catalogueVms, plannedVm } from "../../client/importers/catalogue-vm.ts";
import { importUrl } from "../../client/importers/disk-import.ts";
import { withStatedPin } from "../../core/state-machine/model/vms/pinning.ts";
import type { VmResponse, VmView } from "../../transport/messages.generated.ts";
import { refreshed } from "./attributes.ts";
import type { Operation } from "./operation.ts";
import { existsAlready, nullIfAbsent, planOf, type Resource } from "./resource.ts";
import { textIn, type Values } from "./values.ts";
import {
  attributesOfSetting,
  lossOf,
  settingOf,
  settingValuesOf,
  statusOf,
  vmAttributes,
  type WantedVm,
  wantedIn,
  wantedInUpdate,
} from "./vm-attributes.ts";
import { compare, findVm, requireVm, vmNamed } from "./vm-lookup.ts";
import { protectionOf, reviewRemoval, reviewVm } from "./vm-review.ts";
import { newVmDefaults } from "../../client/vms/new-vm-defaults.ts";
import { stopWaitMs } from "../../client/vms/stop-time.ts";
import { killWarnings } from "../../client/vms/stop-time.ts";

export const vmResource: Resource = {
  description: "A VM. Its attributes are the flags of `blixard vm create`.",
  attributes: vmAttributes,
  validate: wantedIn,
  review: reviewVm,
  reviewRemoval,
  obstacle: protectionOf,
  create,
  read,
  update,
  remove,
};

const computedOf = (view: VmView): Values => ({ ...statusOf(view), if_destroyed: lossOf(view) });

async function create(operation: Operation, planned: Values): Promise<Values> {
  const wanted = await wantedIn(planned);
  const name = textIn(planned, "name");
  const spec = await withImage(operation, wanted);
  // The request id becomes the VM's uuid, so the state can identify the VM even if the response is lost.
  const client = randomUUID();
  const created = await operation
    .write((client, request, options) => client.vm.create({ ...spec, request, ...newVmDefaults }, options), { client })
    .catch((thrown: unknown) => {
      const error = userErrorOf(thrown);
      if (error?.exit === exitStatus.outcomeUnknown) operation.partialState = { id: client };
      throw error?.code === "ALREADY_EXISTS" ? existsAlready("blixard_vm", "VM", name) : thrown;
    });
  const state = created.vm === null ? { id: client } : computedOf(created.vm);
  operation.partialState = state;
  if (!wanted.flags.start || planned["wait"] === false) return state;
  const daemon = operation.session(startWaitMs(wanted.flags["boot-deadline"]));
  // Ctrl-C causes only a warning, because an error would taint the VM, and the next apply would replace it.
  const running = await operation.untilStopped(waitForNewVm(daemon, name, created));
  if (running === undefined) operation.warn(`VM ${name} was created, and may not run yet`, "The wait was interrupted.");
  return running?.vm ? computedOf(running.vm) : state;
}

/** The downloads that run, by the names of their images. The client creates several VMs at once. */
const downloads = new Map<string, Promise<object>>();

/** Downloads an image of the catalogue. Unlike `vm create`, it adds no SSH key: that would depend on who applies. */
async function withImage(operation: Operation, { flags, request }: WantedVm): Promise<WantedVm["request"]> {
  const row = catalogueRowOf(flags);
  if (row === undefined) return request;
  const { daemon } = operation;
  const download = async (): Promise<object> => {
    const { isMissing = false } = (await catalogueVms(daemon, [["", flags]])).get("") ?? {};
    return isMissing ? importUrl(daemon, row, { name: row.image, memoryMib: row.memoryMib }) : {};
  };
  const running = downloads.get(row.image) ?? download().finally(() => downloads.delete(row.image));
  downloads.set(row.image, running);
  await operation.unlessStopped(running, `the download of ${row.name}`);
  return { ...request, diskMib: (await plannedVm(daemon, row, request)).diskMib };
}

async function read(operation: Operation, state: Values): Promise<Values | null> {
  const view = await findVm(operation, state);
  if (view === null || view.desired === "deleted") return null;
  const found = settingValuesOf(view);
  // A failed read would also bar the plan that stops or deletes the VM.
  const { error } = verdictOn(view.name, view.notInForce);
  if (error !== undefined) operation.warn(`A change of VM ${view.name} is not in force`, error.message);
  if (textIn(state, "id") === "") return { ...found, ...computedOf(view) };
  // Password hashes have different salts and cannot be compared, so only a removed password counts as drift.
  const { request } = await wantedIn({ ...state, password: null });
  const { differing } = await compare(operation, view, request);
  const hasPassword = settingsIn(view).hidden.includes("password-file");
  const drifted = [...differing, ...(hasPassword ? [] : (["password-file"] as const))].flatMap(attributesOfSetting);
  const names = ["name", "start", ...drifted.map(({ name }) => name)];
  const changes = Object.fromEntries(names.map((name) => [name, found[name] ?? null]));
  return { ...(await refreshed(vmAttributes, state, changes)), ...computedOf(view) };
}

/** The settings come first: if the cluster refuses them, the VM has not been stopped. */
async function update(operation: Operation, planned: Values, prior: Values, config: Values): Promise<Values> {
  const view = await requireVm(operation, prior);
  const { flags, request } = await wantedInUpdate(planned, config);
  const { changed } = await planOf(vmAttributes, prior, planned);
  const name = view.name;
  const newName = textIn(planned, "name");
  if (name !== newName && (await vmNamed(operation, newName)) !== null)
    throw new UserError("ALREADY_EXISTS", `VM ${name} cannot be renamed, because there is a VM ${newName}`, {
      next: "Choose another name.",
    });
  const named = changed.flatMap((attribute) => settingOf(attribute) ?? []);
  // A default can change with another setting, as the memory does with the image.
  const settings = named.length === 0 ? [] : [...named, ...(await compare(operation, view, request)).differing];
  if (settings.length > 0)
    await sendSettings(operation, { name, settings: withStatedPin([...new Set(settings)], request), values: request });
  const waitFor = (vm: string, goal: "running" | "stopped", change: VmResponse): Promise<VmResponse> => {
    const daemon = operation.session(startWaitMs(flags["boot-deadline"]) + stopWaitMs(change.vm ?? view));
    return operation.unlessStopped(waitForVm(daemon, vm, goal, change), `VM ${vm} to be ${goal}`);
  };
  if (name !== newName || (changed.includes("start") && !flags.start)) {
    const stopped = await operation.write((client, id, options) => client.vm.stop({ request: id, name }, options));
    if (view.desired !== "stopped" || view.observed === "stopping") {
      const warnings = killWarnings([(await waitFor(name, "stopped", stopped)).vm], stopped.index);
      for (const warning of warnings) operation.warn(`The guest of VM ${name} was killed; raise stop_timeout`, warning);
    }
  }
  if (name !== newName) {
    const renamed = await operation.write((client, request, options) =>
      client.vm.rename({ request, name, newName }, options),
    );
    for (const warning of renamed.warnings) operation.warn(warning);
  }
  if (flags.start && (name !== newName || changed.includes("start"))) {
    const started = await operation.write((client, id, options) =>
      client.vm.start({ request: id, name: newName }, options),
    );
    if (planned["wait"] !== false) await waitFor(newName, "running", started);
  }
  return computedOf(await requireVm(operation, { ...prior, name: newName }));
}

/** Deletes the VM and waits until it is gone, because the next step may reuse its name, or delete its network. */
async function remove(operation: Operation, state: Values): Promise<void> {
  const view = await findVm(operation, state);
  if (view === null) return;
  const { name } = view;
  const deleted = await operation
    .write((client, request, options) => client.vm.delete({ request, name, uuid: view.uuid }, options))
    .catch(nullIfAbsent);
  if (deleted === null) {
    if ((await findVm(operation, state)) === null) return;
    throw new UserError("CONFLICT", `VM ${name} was renamed meanwhile`, { next: "Plan again." });
  }
  const gone = waitForVm(operation.session(startWaitMs()), name, "gone", deleted);
  await operation.unlessStopped(gone, `VM ${name} to be deleted`);
}
