/** `vm set`: the cluster decides the new settings of a VM, and its worker enlarges the disk if that is one of them. */

import { disksOf, rootDisk, usedMib } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { UserError } from "../../../base/errors.ts";
import type { VmAnswered, VmSettings } from "../../../core/state-machine/model/commands.ts";
import { builtInImage } from "../../../core/state-machine/model/vms/image-record.ts";
import { parseWorkload } from "../../../core/state-machine/model/names.ts";
import type { VmRecord, VmSpec } from "../../../core/state-machine/model/records.ts";
import type { VmSetRequest, VmSetResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { hungDaemonMs } from "../../../base/time-limits.ts";
import { kindOf, shortName, titleOf } from "../../../base/workload-name.ts";
import { leastMemoryMib as builtInMemoryMib } from "../../../drivers/qemu/guests/guest-image.ts";
import { fitDisks } from "../disks/guest-disks.ts";
import { refuseLostFailover } from "../disks/volume-refusals.ts";
import { executeAsked, memberTimeOf, readAs, requireCluster, timeoutOf } from "../service-parts.ts";
import { accessSettings, type NotInForce, verdictOn } from "../../../core/state-machine/model/vms/not-in-force.ts";
import { notInForceIn } from "../views.ts";
import { awaitAccess } from "./access-wait.ts";
import { vmNamed, type VmServiceParts } from "./vm-service-parts.ts";
import { withPinChange } from "../../../core/state-machine/decisions/failover/pin-choice.ts";
import { wantsCephPool } from "../../../core/state-machine/state/ceph-volumes.ts";
import { Affinity } from "../../../core/state-machine/decisions/placement/affinity.ts";
import { findImage } from "../../../core/state-machine/decisions/vms/image.ts";
import type { CloudInit } from "../../../core/state-machine/model/vms/cloud-init.ts";
import { originOf, withIdentityOf } from "../../../core/state-machine/model/vms/guest-identity.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import { withNewDisk } from "../../../core/state-machine/model/disks/vm-disks.ts";
import { pendingSettings, withNextSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import { getVm } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { textOf, phrase } from "../../../core/state-machine/texts/wording.ts";
import { closedPortNotes } from "../../../core/state-machine/model/networks/firewall.ts";
import { nicsOf } from "../../../core/state-machine/model/networks/nic.ts";
import {
  differingSettings,
  isSettingName,
  patched,
  patchOf,
  type SettingName,
  settingNames,
  settingValue,
  vmSettings,
} from "../../../core/state-machine/model/vms/vm-settings.ts";
import { scheduleWarnings } from "../backups/schedule-warnings.ts";
import { requireHostAccess, requireResources } from "../consoles/host-access.ts";
import { programOf, programSpecOf, vmSpecOf } from "./requested-spec.ts";
import { wantsReplica } from "../../../core/state-machine/model/disks/volume-record.ts";
import { knownNodes, refuseNodeClaims } from "./node-claims.ts";
import type { Text } from "../../../core/state-machine/texts/phrase.ts";

export async function setVm(
  parts: VmServiceParts,
  request: VmSetRequest,
  context: CallContext,
): Promise<Init<VmSetResponse>> {
  requireCluster(parts);
  const endMs = performance.now() + timeoutOf(context);
  const name = parseWorkload(request.isService ? "service" : "vm", request.name);
  const { cpus, memoryMib, diskMib, labels, clearLabels, restart, restartLimit, restartBackoffMs } = request;
  if (request.isService) requireHostAccess(context.caller, "process");
  const patch = request.settings.length === 0 ? {} : await requestedPatch(parts, name, request, context);
  refuseNodeClaims(knownNodes(parts), name, patch.settings ?? {});
  const before = getVm(parts.groupMember.state, name);
  if (memoryMib > 0 && before !== undefined) refuseTooSmall({ ...withNextSettings(before).spec, memoryMib });
  const command = withPinChange(parts.groupMember.state, {
    kind: "vm-set",
    name,
    ...(cpus === 0 ? {} : { cpus }),
    ...(memoryMib === 0 ? {} : { memoryMib }),
    ...(diskMib === 0 ? {} : { diskMib, ...(request.disk === "" ? {} : { disk: request.disk }) }),
    ...(request.eject ? { eject: true } : {}),
    ...(labels.length === 0 && !clearLabels ? {} : { labels }),
    ...(restart === ""
      ? {}
      : { restart: { when: restart as "always", limit: restartLimit, backoffMs: restartBackoffMs || 1_000 } }),
    ...patch,
  });
  await refuseLostFailover(parts, command, memberTimeOf(context));
  const { index, value } = await executeAsked<VmAnswered>(parts, request, command, context);
  const vm = vmNamed(parts, name);
  const { next, spec } = vm;
  const hasOtherDisks = patch.volumes !== undefined || patch.settings?.cdrom !== undefined;
  const only = hasOtherDisks ? undefined : request.disk || undefined;
  const diskWaitsFor = hasOtherDisks || diskMib > 0 ? await fitDisks(parts, vm, context, only) : "";
  const size = next ?? spec;
  const named = accessSettings.filter((setting) => request.settings.includes(setting));
  const restMs = Math.min(hungDaemonMs, endMs - performance.now());
  const open =
    named.length === 0 ? notInForceIn(vm) : await awaitAccess(parts, before ?? vm, vm, named.includes("allow"), restMs);
  const { error } = verdictOn(name, open);
  if (error !== undefined && named.length > 0) throw error;
  return {
    index,
    changed: value.changed,
    cpus: size.cpus,
    memoryMib: size.memoryMib,
    diskMib: usedMib(spec),
    labels: spec.labels ?? [],
    restart: spec.restart?.when ?? "never",
    cpusWait: next !== undefined && next.cpus !== spec.cpus,
    memoryWaits: next !== undefined && next.memoryMib !== spec.memoryMib,
    diskWaitsFor,
    settings: request.settings,
    nextStart: pendingSettings(vm),
    notInForce: withWaitingDisk(open, diskWaitsFor),
    notes: [
      ...changeNotes(parts.groupMember.state, before ?? vm, vm).map((note) => textOf(note)),
      ...ignoredValues(request),
      ...scheduleWarnings(name, value).map((text) => `warning: ${text}`),
    ],
  };
}

function withWaitingDisk(all: readonly NotInForce[], diskWaitsFor: string): readonly NotInForce[] {
  if (diskWaitsFor === "") return all;
  const others = all.filter(({ setting }) => setting !== "disk");
  return [...others, { setting: "disk", why: "next-start", reason: `the disk: ${diskWaitsFor}` }];
}

/** Warns about `values` without `settings`. It is not an error, because older releases accept such a request. */
function ignoredValues({ settings, values }: VmSetRequest): readonly string[] {
  return values !== null && settings.length === 0 ? ["`values` was ignored, because `settings` names no setting"] : [];
}

type Patch = Pick<VmSettings, "settings" | "volumes">;

/** Returns the fields of the command for the settings that the request names. */
async function requestedPatch(
  parts: VmServiceParts,
  name: string,
  { settings, values, isService }: VmSetRequest,
  context: CallContext,
): Promise<Patch> {
  const unknown = settings.find((setting) => !isSettingName(setting));
  if (unknown !== undefined || values === null) {
    const problem = unknown === undefined ? "settings need values" : `there is no setting ${JSON.stringify(unknown)}`;
    throw new UserError("INVALID_ARGUMENT", problem, {
      next: `Send \`values\` for some of: ${settingNames.join(", ")}.`,
    });
  }
  const names = settings.filter(isSettingName);
  await readAs(parts, { consistent: true }, context);
  const vm = vmNamed(parts, name);
  const { driver, image, imageDigest = "", run } = withNextSettings(vm).spec;
  // The default of the memory depends on the image.
  const kept = {
    ...(names.includes("driver") ? {} : { driver }),
    ...(names.includes("image") ? {} : { image, imageDigest }),
  };
  const asked = { ...values, ...kept, name: shortName(name) };
  const wanted = isService
    ? programSpecOf("service", asked, values.run === null ? (run ?? { argv: [] }) : programOf(values.run))
    : values.disks.reduce(withNewDisk, vmSpecOf(parts, asked));
  const patch = patchFor(vm, names, wanted);
  // Always check the right to use the driver, because a health check can run a command. Check only new folders and
  // devices.
  const { folders: _, devices: __, ...others } = vm.spec;
  requireResources(context.caller, patched(others, patch.settings ?? {}));
  return patch;
}

/** Returns the fields of a command that gives the VM these settings of `wanted`. Throws if no command can do so. */
export function patchFor(vm: VmRecord, names: readonly SettingName[], wanted: VmSpec): Patch {
  const present = withNextSettings(vm).spec;
  const fixed = differingSettings(present, wanted).find(
    (it) => names.includes(it) && vmSettings[it].needs === "new-vm",
  );
  if (fixed !== undefined) {
    const [is, want] = [present, wanted].map((spec) => String(settingValue(fixed, spec)));
    throw new UserError("CONFLICT", `${titleOf(present.name)} has ${fixed} ${is}, not ${want}; this cannot change`, {
      next: `Keep ${fixed} ${is}, or create a second VM under another name.`,
    });
  }
  const others = names.filter((name) => name !== "disk" && name !== "volume" && vmSettings[name].needs !== "new-vm");
  const values = patched(wanted, { cloudInit: cloudInitWith(present, names, wanted) });
  const settings = patchOf(
    values,
    others.flatMap((name) => vmSettings[name].fields),
  );
  if (names.includes("memory") || names.includes("image")) refuseTooSmall(patched(present, settings));
  const first = disksOf(present).find(({ port }) => port === 0)?.name ?? rootDisk;
  const volumes = disksOf(wanted)
    .filter(({ port }) => names.includes(port === 0 ? "disk" : "volume"))
    .map(({ name, port, diskMib }) => ({ name: port === 0 ? first : name, diskMib }));
  return { settings, ...(volumes.length === 0 ? {} : { volumes }) };
}

/** Replaces only the named parts of the cloud-init settings. A copy keeps its identity. */
function cloudInitWith(present: VmSpec, names: readonly SettingName[], wanted: VmSpec): CloudInit | null {
  const named = names.flatMap((name) => vmSettings[name].part ?? []);
  const parts = [
    ...Object.entries(present.cloudInit ?? {}).filter(([part]) => !named.includes(part as keyof CloudInit)),
    ...Object.entries(wanted.cloudInit ?? {}).filter(([part]) => named.includes(part as keyof CloudInit)),
  ];
  const cloudInit = withIdentityOf(present.cloudInit, Object.fromEntries(parts));
  return Object.keys(cloudInit).length === 0 ? null : cloudInit;
}

/** Returns notes on changed settings that do not take full effect by themselves, not even at the next start. */
export function changeNotes(state: ReplicatedState, before: VmRecord, after: VmRecord): readonly Text[] {
  const was = withNextSettings(before).spec;
  const spec = withNextSettings(after).spec;
  const changed = differingSettings(was, spec);
  const title = titleOf(spec.name);
  const notes: Text[] = [];
  const hasAddresses = [was, spec].some((one) => nicsOf(one).some(({ addresses }) => addresses !== undefined));
  const isSystem = (spec.boot ?? findImage(state, spec.image, spec.imageDigest)?.manifest.boot) !== undefined;
  const late = changed.filter((name) => vmSettings[name].needs === "first-boot");
  // A restored VM counts as booted, because its disk comes from the original VM.
  const mayHaveBooted = after.generation > 1 || after.desired === "running" || originOf(spec.cloudInit) !== undefined;
  if (late.length > 0 && mayHaveBooted) notes.push(phrase("first-boot-only", title, ...late));
  if (changed.includes("network") && hasAddresses && isSystem && mayHaveBooted)
    notes.push(`cloud-init sets up network at the first boot; if ${title} has booted, change it in the guest, too`);
  if (changed.includes("allow") || changed.includes("publish")) notes.push(...closedPortNotes(spec));
  const isPlaced = changed.includes("placement") || changed.includes("label");
  const misplaced = isPlaced ? new Affinity(state, spec).problem(after.owner) : null;
  if (misplaced !== null) {
    const worker = state.workers.get(after.owner)?.name ?? after.owner;
    const move = `blixard ${kindOf(spec.name)} migrate ${shortName(spec.name)}`;
    notes.push(`${title} stays on ${worker}, which ${textOf(misplaced, levelOf(state))}; \`${move}\` moves it`);
  }
  if (changed.includes("storage") && after.storedIn !== undefined && after.desired !== "stopped")
    notes.push(`the disks of ${title} stay in pool ${after.storedIn.pool} until it is stopped or restarted`);
  if (changed.includes("firmware") && (after.generation > 1 || after.desired === "running"))
    notes.push(`the disk of ${title} needs a boot loader for this firmware, and boot entries are not carried over`);
  return [...notes, ...pinNotes(state, before, after)];
}

/** Says what a replica or a pool in Ceph means for a VM that was pinned. */
export function pinNotes(state: ReplicatedState, before: VmRecord, after: VmRecord): readonly string[] {
  const was = withNextSettings(before).spec;
  const spec = withNextSettings(after).spec;
  const title = titleOf(spec.name);
  const name = shortName(spec.name);
  const changed = differingSettings(was, spec);
  const hasReplica = wantsReplica(spec);
  if (was.failover !== "never" || !(hasReplica || wantsCephPool(state, spec))) return [];
  if (spec.failover === "never")
    return changed.includes(hasReplica ? "replicas" : "storage")
      ? [`${title} stays pinned to its worker; it fails over only after \`blixard vm set ${name} --failover lease\``]
      : [];
  const keep = `\`blixard vm set ${name} --failover never\` keeps it pinned`;
  return after.spec.failover === "never"
    ? [`the pin of ${title} to its worker ends at its next start, and it cannot fail over before that; ${keep}`]
    : [`the pin of ${title} to its worker is lifted, so that it can fail over; ${keep}`];
}

/** Refuses too little memory for the built-in image. For imported images the catalogue knows how much they need. */
export function refuseTooSmall({ name, driver, image, memoryMib, boot }: VmSpec): void {
  if (driver !== "qemu" || boot !== undefined || image !== builtInImage || memoryMib >= builtInMemoryMib) return;
  throw new UserError(
    "INVALID_ARGUMENT",
    `${titleOf(name)}: ${memoryMib} MiB of memory are too little for the image ${image}`,
    { next: `Give it ${builtInMemoryMib} MiB or more.` },
  );
}
