/**
 * Decisions about `vm set` and `vm rename`. `vm-settings.ts` says which settings change at once, and which wait until
 * another process starts (`vm-patch.ts`).
 */

import type { VmCommand } from "../../model/commands.ts";
import { firewallMissing, allowAll, allowNone } from "../../model/networks/firewall.ts";
import { builtInImage } from "../../model/vms/image-record.ts";
import { accept, isRefusal, refuse, type Decision, type Refused, type Write } from "../../model/decision.ts";
import type { VmRecord, VmSpec, WorkerRecord } from "../../model/records.ts";
import { neededSize, pendingSettings, type VmSize, withNextSettings } from "../../model/vms/vm-size.ts";
import { recordVmEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { failoverRefusal } from "../failover/failover-guard.ts";
import { findImage } from "./image.ts";
import { freeOn, lacking } from "../placement/placement.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";
import { withLargerDisk } from "../disks/disk-growth.ts";
import { withDisks, withLargerVolume, withRevivals } from "../disks/disk-addition.ts";
import { accessLevel } from "../../model/vms/not-in-force.ts";
import { withUnconfirmed } from "./access-change.ts";
import { checkedSpec, hasNoProcess, withWanted } from "./vm-patch.ts";
import { firstBootLevel, levelOf, patchLevel } from "../../model/level.ts";
import { hasVolume, wantsReplica } from "../../model/disks/volume-record.ts";
import { differingSettings, patched, type SettingName } from "../../model/vms/vm-settings.ts";
import { rootDisk, withNvramBehind } from "../../model/disks/volume-layout.ts";
import { addressWrites } from "../networks/network-addresses.ts";
import { withCopyCapacity } from "../disks/replica.ts";
import { packageMissing, pcProblem } from "./pc.ts";
import { machineMissing, replicaSupportMissing } from "./processor.ts";
import { needsNvram } from "../../model/vms/pc-settings.ts";
import { copyOfSpec } from "./vm-spec.ts";
import { requestOutcomeLevel } from "../../model/access/request-outcome.ts";

type Of<K extends VmCommand["kind"]> = Extract<VmCommand, { kind: K }>;

/** Decides new settings of a VM: all of them, or none. */
export function decideSet(state: ReplicatedState, command: Of<"vm-set">, index: number): Decision {
  const { name } = command;
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.desired === "deleted") return refuse("WRONG_STATE", "vm-in-deletion", name, "changed");
  if (vm.migration !== undefined) return refuse("CONFLICT", "vm-moving", name);
  const emptied = command.eject === true ? withoutIso(state, vm) : vm;
  const changed = isRefusal(emptied) ? emptied : withPatch(state, emptied, command);
  if (isRefusal(changed)) return changed;
  const problem =
    imageProblem(state, changed) ?? capacityProblem(state, vm, changed) ?? filterProblem(state, vm, changed);
  if (problem !== null) return problem;
  const fitted = withWantedDisks(state, changed, command);
  const revived = isRefusal(fitted) ? fitted : withRevivals(vm, fitted, command.revived ?? []);
  const enlarged = isRefusal(revived) ? revived : withPcParts(state, vm, revived);
  if (isRefusal(enlarged)) return enlarged;
  const spec = withChoiceOfPin(withSettings(enlarged.spec, command), command);
  const stored: VmRecord = { ...enlarged, spec, changedIndex: index };
  const record = levelOf(state) < accessLevel || hasNoProcess(vm) ? stored : withUnconfirmed(vm, stored, index);
  const events = eventsFor(state, vm, record, command);
  if (events.length === 0) return accept(answerFor(vm, false));
  const needed = failoverRefusal(state, vm, record);
  if (needed !== null) return needed;
  const networks = addressWrites(state, withNextSettings(record).spec);
  const write = { table: "vm", key: name, record } as const;
  return withCopyCapacity(state, accept(answerFor(record, true), write, ...networks, ...events));
}

/** Returns the VM with the requested settings, for its present process or for the next one. */
function withPatch(
  state: ReplicatedState,
  vm: VmRecord,
  { cpus, memoryMib, settings }: Of<"vm-set">,
): VmRecord | Refused {
  const was = withNextSettings(vm).spec;
  const resized = { ...was, cpus: cpus ?? was.cpus, memoryMib: memoryMib ?? was.memoryMib };
  const wanted = settings === undefined ? resized : checkedSpec(state, vm, resized, settings);
  const record = isRefusal(wanted) ? wanted : withWanted(state, vm, wanted);
  if (isRefusal(record) || isSame(record.spec.health, vm.spec.health)) return record;
  // The health check has changed, so drop the result of the old one.
  const { health: _, ...unchecked } = record;
  return unchecked;
}

function withWantedDisks(state: ReplicatedState, vm: VmRecord, command: Of<"vm-set">): VmRecord | Refused {
  const { diskMib, disk, volumes = [] } = command;
  if (diskMib === undefined) return withDisks(state, vm, volumes);
  if (!hasVolume(vm.spec) && (disk ?? rootDisk) === rootDisk && levelOf(state) >= patchLevel)
    return withDisks(state, vm, [{ name: rootDisk, diskMib }, ...volumes]);
  const spec = withLargerDisk(state, vm, diskMib, disk);
  return isRefusal(spec) ? spec : withDisks(state, { ...vm, spec }, volumes);
}

/** Returns the VM with the NVRAM that its settings need, or why it cannot have them on its worker. */
function withPcParts(state: ReplicatedState, before: VmRecord, vm: VmRecord): VmRecord | Refused {
  const was = withNextSettings(before).spec;
  const wanted = withNextSettings(vm).spec;
  const problem = pcProblem(state, wanted, was);
  if (problem !== null) return problem;
  const worker = state.workers.get(vm.owner);
  const lacks = worker === undefined ? null : newLack(state, worker, was, wanted);
  if (lacks !== null) return refuse("NO_CAPACITY", "settings-without-place", wanted.name, worker?.name ?? "", lacks);
  if (!needsNvram(wanted) || vm.spec.nvram !== undefined) return vm;
  return withLargerVolume(state, vm, copyOfSpec(withNvramBehind(vm.spec)));
}

/** Returns what the worker lacks for the wanted settings. What it has lacked before prevents no other change. */
function newLack(state: ReplicatedState, worker: WorkerRecord, was: VmSpec, wanted: VmSpec): Phrase | null {
  const ifNew = (missing: typeof packageMissing) => (missing(worker, was) === null ? missing(worker, wanted) : null);
  const hasNewType = wanted.machineType !== was.machineType;
  return (
    ifNew(packageMissing) ?? ifNew(replicaSupportMissing) ?? (hasNewType ? machineMissing(state, worker, wanted) : null)
  );
}

const isSame = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other);

function isSameSize(one: VmSize, other: VmSize): boolean {
  return one.cpus === other.cpus && one.memoryMib === other.memoryMib;
}

/** Returns the VM without its ISO image. The drive is a part of the machine, so its process must have ended. */
function withoutIso(state: ReplicatedState, vm: VmRecord): VmRecord | Refused {
  const { imageDigest, boot: own, ...spec } = vm.spec;
  if (own !== undefined) return vm;
  const { iso, boot } = findImage(state, spec.image, imageDigest)?.manifest ?? {};
  if (iso === undefined || boot === undefined) return refuse("WRONG_STATE", "vm-without-iso", spec.name);
  if (spec.diskMib === 0) return refuse("WRONG_STATE", "vm-only-with-iso", spec.name);
  if (!hasNoProcess(vm)) return refuse("WRONG_STATE", "iso-in-use", spec.name);
  return { ...vm, spec: { ...spec, image: builtInImage as VmSpec["image"], boot } };
}

function imageProblem(state: ReplicatedState, vm: VmRecord): Refused | null {
  const { spec } = withNextSettings(vm);
  // A VM keeps its version of the image. Below `patchLevel`, the newest version is checked instead.
  const image =
    levelOf(state) < patchLevel ? state.images.get(spec.image) : findImage(state, spec.image, spec.imageDigest);
  const leastMib = image?.manifest.memoryMib ?? 0;
  const isTooSmall = spec.imageDigest !== undefined && spec.memoryMib < leastMib;
  return isTooSmall ? refuse("INVALID_ARGUMENT", "image-memory", spec.image, leastMib) : null;
}

/** Returns why the worker lacks capacity for the VM's larger size, or null. A stopped VM has no reservation. */
function capacityProblem(state: ReplicatedState, before: VmRecord, after: VmRecord): Refused | null {
  const worker = state.workers.get(before.owner);
  if (worker === undefined) return null;
  const was = neededSize(before);
  const needed = neededSize(after);
  const reserved = state.reservations.get(before.spec.name);
  const free = reserved === undefined ? worker : freeOn(state, worker, before.spec.name);
  const lacks = lacking(
    {
      cpus: free.cpus + (reserved?.cpus ?? 0),
      memoryMib: free.memoryMib + (reserved?.memoryMib ?? 0),
      diskMib: 0,
    },
    {
      cpus: needed.cpus > was.cpus ? needed.cpus : 0,
      memoryMib: needed.memoryMib > was.memoryMib ? needed.memoryMib : 0,
      diskMib: 0,
    },
  );
  return lacks === null ? null : refuse("NO_CAPACITY", "size-without-room", before.spec.name, worker.name, lacks);
}

/** The workers of the VM and of its replica must be able to enforce new rules, now and from the next start on. */
function filterProblem(state: ReplicatedState, before: VmRecord, after: VmRecord): Refused | null {
  const wanted = withNextSettings(after).spec;
  const changed = differingSettings(withNextSettings(before).spec, wanted);
  const specs = changed.includes("allow") ? [after.spec, wanted] : changed.includes("network") ? [wanted] : [];
  const replica = wantsReplica(wanted) ? state.replicaHolders.get(after.uuid) : undefined;
  for (const worker of [after.owner, replica ?? ""].flatMap((node) => state.workers.get(node) ?? [])) {
    const lacks = specs.map((spec) => firewallMissing(worker, spec)).find((lack) => lack !== null);
    if (lacks === undefined) continue;
    return refuse(
      "NO_CAPACITY",
      worker.node === replica ? "replica-without-filter" : "owner-without-filter",
      wanted.name,
      worker.name,
      lacks,
    );
  }
  return null;
}

/** An empty list of labels is stored as none. */
function withSettings(spec: VmSpec, { labels, restart }: Of<"vm-set">): VmSpec {
  const { labels: _, ...unlabelled } = spec;
  const relabelled =
    labels === undefined ? spec : labels.length === 0 ? unlabelled : { ...spec, labels: sorted(labels) };
  if (restart === undefined) return relabelled;
  const { when, limit, backoffMs } = restart;
  return { ...relabelled, restart: { when, limit, backoffMs } };
}

/** The choice is recorded at once, also if the pin itself ends only with the process. */
function withChoiceOfPin(spec: VmSpec, { settings: { isPinChosen } = {} }: Of<"vm-set">): VmSpec {
  return isPinChosen === undefined ? spec : copyOfSpec(patched(spec, { isPinChosen }));
}

const sorted = (labels: readonly string[]): readonly string[] => [...labels].sort();

/** Returns an event for each kind of change; none if nothing changes. */
function eventsFor(state: ReplicatedState, before: VmRecord, after: VmRecord, command: Of<"vm-set">): readonly Write[] {
  const events: Write[] = [];
  const add = (text: ReturnType<typeof phrase>): void =>
    void events.push(recordVmEvent(state, before, "changed", text));
  const was = before.next ?? before.spec;
  const size = after.next ?? after.spec;
  if (!isSameSize(was, size))
    add(phrase(after.next === undefined ? "vm-resized" : "vm-resized-later", size.cpus, size.memoryMib));
  const labels = (after.spec.labels ?? []).join(", ");
  if ((before.spec.labels ?? []).join(", ") !== labels) add(phrase("vm-relabelled", labels));
  if (command.eject === true && before.spec.image !== after.spec.image) add(phrase("iso-removed", before.spec.image));
  if (command.restart !== undefined && JSON.stringify(before.spec.restart) !== JSON.stringify(after.spec.restart))
    add(phrase("vm-restart-changed", command.restart.when));
  if (command.diskMib !== undefined && before.spec.diskMib !== after.spec.diskMib)
    events.push(recordVmEvent(state, before, "disk-grown", phrase("disk-grown", command.diskMib)));
  if (command.settings === undefined && command.volumes === undefined) return events;
  const wanted = withNextSettings(after).spec;
  const others = differingSettings(withNextSettings(before).spec, wanted).filter((name) => !withOwnEvent.has(name));
  const waiting = levelOf(state) < firstBootLevel ? differingSettings(after.spec, wanted) : pendingSettings(after);
  const [atOnce, later] = [false, true].map((waits) => others.filter((name) => waiting.includes(name) === waits));
  const change = phrase("settings-changed", atOnce?.join(", ") ?? "", later?.join(", ") ?? "");
  const namesRules = others.includes("allow") && levelOf(state) >= requestOutcomeLevel;
  if (others.length > 0) add(namesRules ? withRules(change, withNextSettings(before).spec, wanted) : change);
  if (before.spec.isPinChosen !== after.spec.isPinChosen && !others.includes("failover")) add(phrase("pin-chosen"));
  return events;
}

function withRules(change: Phrase, { allow: former = [allowAll] }: VmSpec, { allow = [allowAll] }: VmSpec): Phrase {
  if ([...former, ...allow].some((rule) => rule === allowAll || rule === allowNone))
    return phrase("firewall-changed", change, allow.join(" "), former.join(" "));
  const added = allow.filter((rule) => !former.includes(rule));
  const removed = former.filter((rule) => !allow.includes(rule));
  return phrase("rules-changed", change, added.join(" "), removed.join(" "));
}

const withOwnEvent: ReadonlySet<SettingName> = new Set(["cpus", "memory", "label"]);

/** Decides a new name. A process is known by the name of its VM, so only a VM without one can be renamed. */
export function decideRename(state: ReplicatedState, { name, newName }: Of<"vm-rename">, index: number): Decision {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (name === newName) return accept(answerFor(vm, false));
  if (state.vms.has(newName)) return refuse("ALREADY_EXISTS", "vm-exists", newName);
  if (vm.desired === "deleted") return refuse("WRONG_STATE", "vm-in-deletion", name, "renamed");
  if (vm.migration !== undefined) return refuse("CONFLICT", "vm-moving", name);
  if (vm.desired !== "stopped" || !hasNoProcess(vm) || state.reservations.has(name))
    return refuse("WRONG_STATE", "vm-not-stopped", name, vm.observed, vm.desired);
  const record: VmRecord = { ...vm, spec: { ...vm.spec, name: newName }, changedIndex: index };
  const event = recordVmEvent(state, record, "renamed", phrase("vm-renamed", name));
  return accept(answerFor(record, true), { table: "vm", key: newName, record, formerKey: name }, event);
}
