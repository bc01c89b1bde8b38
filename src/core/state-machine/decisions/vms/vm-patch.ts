/**
 * Decides new values of the settings of a VM (`vm-settings.ts`): whether the VM can have them on its worker, and which
 * of them wait in `next` until another process starts.
 */

import { changesAtOnce, differingSettings, patched, patchOf, vmSettings } from "../../model/vms/vm-settings.ts";
import { unreachedPort } from "../../model/vms/check-health.ts";
import { isRefusal, refuse, type Refused } from "../../model/decision.ts";
import type { ImageManifest } from "../../model/vms/image-record.ts";
import type { SpecPatch, VmRecord, VmSpec } from "../../model/records.ts";
import { bridgeMissing } from "../../model/networks/vm-network.ts";
import { withNextSettings } from "../../model/vms/vm-size.ts";
import { portsKept, portsTaken } from "../../state/ports.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { accessLevel, accessSettings } from "../../model/vms/not-in-force.ts";
import { portsAtOnce, removedInterfaces } from "./access-change.ts";
import { findImage, pinImage } from "./image.ts";
import { clusterPortTaken, connectionTaken } from "./vm-addresses.ts";
import { copyOfSpec, deadlineProblem, specProblem } from "./vm-spec.ts";
import { withKeptSlots } from "../../model/networks/nic-slots.ts";
import { portNic } from "../../model/networks/nic.ts";
import { overlayMissing, withAddresses } from "../networks/network-addresses.ts";
import { levelOf, nicSlotLevel, pinChoiceLevel } from "../../model/level.ts";
import { textOf } from "../../texts/wording.ts";

/** Returns whether the VM has ended, or was never started. */
export function hasNoProcess({ observed, observedGeneration, generation, waiting }: VmRecord): boolean {
  const isOver = observed === "pending" || observed === "stopped" || observed === "failed";
  return waiting !== undefined || (isOver && observedGeneration === generation);
}

/** Returns `before` with the patch, or why the VM cannot have this specification. */
export function checkedSpec(state: ReplicatedState, vm: VmRecord, before: VmSpec, patch: SpecPatch): VmSpec | Refused {
  const { name } = before;
  // The digest belongs to the image, and a VM with an image has no boot settings of its own.
  const asked = copyOfSpec(
    patched(
      patched(before, { nicSlots: null }),
      patch.image === undefined ? patch : { imageDigest: null, ...patch, ...bootFor(before, patch) },
    ),
  );
  const problem = specProblem(asked) ?? (concernsDeadlines(patch) ? deadlineProblem(asked) : null);
  // Rows of frozen levels store this value as a text.
  if (problem !== null) return refuse("INVALID_ARGUMENT", "settings-contradict", name, textOf(problem));
  const addressed = withAddresses(state, asked, vm);
  if (isRefusal(addressed)) return addressed;
  const connected = levelOf(state) < nicSlotLevel ? addressed : copyOfSpec(withKeptSlots(addressed, before, vm.spec));
  const spec = concernsImage(patch) ? withImage(state, before, connected) : connected;
  if (isRefusal(spec)) return spec;
  // The present process stays in its networks, also if the next one leaves them.
  const staying = withAddresses(state, patched(vm.spec, patchOf(spec, ["project"])), vm);
  if (isRefusal(staying) && !hasNoProcess(vm)) return staying;
  const changed = differingSettings(before, spec);
  const worker = state.workers.get(vm.owner);
  const hasOtherPorts =
    changed.includes("publish") || (portNic(spec) === undefined) !== (portNic(before) === undefined);
  const taken = hasOtherPorts ? clusterPortTaken(state, spec) : null;
  if (taken !== null) return taken;
  const lacks =
    (worker !== undefined && changed.includes("network")
      ? (bridgeMissing(worker, spec) ?? overlayMissing(state, worker, spec))
      : null) ?? (hasOtherPorts ? (portsTaken(state, vm.owner, spec) ?? portsKept(state, vm.owner, spec)) : null);
  if (lacks !== null) return refuse("NO_CAPACITY", "settings-without-place", name, worker?.name ?? vm.owner, lacks);
  return (changed.includes("network") ? connectionTaken(state, spec, vm.uuid) : null) ?? spec;
}

function bootFor({ image }: VmSpec, patch: SpecPatch): SpecPatch {
  return patch.image === image ? {} : { boot: null };
}

function concernsDeadlines({ bootDeadlineMs, startWithinMs }: SpecPatch): boolean {
  return bootDeadlineMs !== undefined || startWithinMs !== undefined;
}

/** The image decides the default of the boot deadline, and whether the guest can use folders and devices. */
function concernsImage({ image, imageDigest, bootDeadlineMs, folders, devices }: SpecPatch): boolean {
  return [image, imageDigest, bootDeadlineMs, folders, devices].some((value) => value !== undefined);
}

/** Returns the specification with what follows from its image. The disk stays as it is. */
function withImage(state: ReplicatedState, before: VmSpec, asked: VmSpec): VmSpec | Refused {
  const was = manifestOf(state, before);
  const wanted = manifestOf(state, asked);
  const isSame = before.image === asked.image && before.imageDigest === wanted.digest;
  const isMissing = asked.driver === "qemu" && asked.image !== before.image && wanted.digest === undefined;
  const pinned = pinImage(state, asked);
  if (isMissing && isRefusal(pinned)) return pinned;
  const bootsAlike = (before.boot ?? was.boot)?.firmware === (asked.boot ?? wanted.boot)?.firmware;
  if (!isSame && (was.disk !== undefined || wanted.disk !== undefined || !bootsAlike))
    return refuse("CONFLICT", "image-stays", before.name, asked.image);
  return isRefusal(pinned) ? pinned : copyOfSpec({ ...pinned, diskMib: before.diskMib });
}

/** The built-in image and the directories of runners are not in the catalogue. */
function manifestOf(
  state: ReplicatedState,
  { driver, image, imageDigest }: VmSpec,
): Pick<ImageManifest, "disk" | "boot"> & { readonly digest?: string } {
  const found = driver === "qemu" ? findImage(state, image, imageDigest) : undefined;
  return found === undefined ? {} : { ...found.manifest, digest: found.digest };
}

/**
 * Returns the VM that has the specification `wanted`, for its present process or for the next one. While a VM starts or
 * stops, the state does not say which settings its process has, so those that a start uses cannot change. The end of
 * a pin can wait even then: the VM stays pinned until that process has ended, whether or not it has a deadline.
 */
export function withWanted(state: ReplicatedState, vm: VmRecord, wanted: VmSpec): VmRecord | Refused {
  const { next, ...kept } = vm;
  const changed = differingSettings(withNextSettings(vm).spec, wanted);
  if (changed.length === 0) return vm;
  if (hasNoProcess(vm)) return { ...kept, spec: wanted };
  const { generation, observedGeneration, observed, desired } = vm;
  const needStart = changed.filter((name) => !changesAtOnce(name, vm.spec));
  const ofStart = [...needStart, ...changed.filter((name) => name === "boot-deadline" || name === "start-within")];
  const canWait = ofStart.join() === "failover" && next === undefined && levelOf(state) >= pinChoiceLevel;
  if (ofStart.length > 0 && !canWait && (observedGeneration !== generation || observed !== desired)) {
    return ofStart.every((name) => name === "cpus" || name === "memory")
      ? refuse("WRONG_STATE", "vm-in-transition", wanted.name, observed, desired)
      : refuse("WRONG_STATE", "settings-in-transition", wanted.name, observed, desired, ofStart.join(", "));
  }
  // A change that has waited since a lower level goes on waiting, until a user changes the access again.
  const changesAccess = levelOf(state) >= accessLevel && needStart.some((name) => accessSettings.includes(name));
  const spec = presentSpec(vm.spec, wanted, changesAccess);
  const waiting = differingFields(spec, wanted);
  if (waiting.length === 0) return { ...kept, spec };
  const others = waiting.filter((field) => field !== "cpus" && field !== "memoryMib");
  const since = needStart.length > 0 || next === undefined ? generation : next.generation;
  const settings = others.length === 0 ? {} : { settings: patchOf(wanted, others) };
  const unplugged = changesAccess ? removedInterfaces(spec, wanted, next?.unplugged) : (next?.unplugged ?? []);
  const { cpus, memoryMib } = wanted;
  const links = unplugged.length === 0 ? {} : { unplugged };
  return { ...kept, spec, next: { cpus, memoryMib, generation: since, ...settings, ...links } };
}

/** Returns `spec` with those settings of `wanted` that a running process can get. */
function presentSpec(spec: VmSpec, wanted: VmSpec, withPorts: boolean): VmSpec {
  const atOnce = differingSettings(spec, wanted).filter((name) => changesAtOnce(name, spec));
  const fields = atOnce.flatMap((name) => vmSettings[name].fields);
  const publish = withPorts ? portsAtOnce(spec, wanted) : undefined;
  const ports = publish === undefined ? {} : { publish: publish.length === 0 ? null : publish };
  const present = patched(spec, { ...patchOf(wanted, fields), ...ports });
  // The new check may need a port that only the next process publishes, and the former check one that is closed.
  if (unreachedPort(present) === null) return present;
  const withFormer = patched(present, patchOf(spec, ["health"]));
  return unreachedPort(withFormer) === null ? withFormer : patched(present, { health: null });
}

function differingFields(spec: VmSpec, wanted: VmSpec): readonly (keyof VmSpec)[] {
  const fields = new Set(differingSettings(spec, wanted).flatMap((name) => vmSettings[name].fields));
  if (String(spec.nicSlots) !== String(wanted.nicSlots)) fields.add("nicSlots");
  return spec.boot === undefined || wanted.boot !== undefined ? [...fields] : [...fields, "boot"];
}
