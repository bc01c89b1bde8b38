/**
 * The processor that a guest gets, and the workers that can continue it. A guest reads the features of its processor
 * when it boots, and crashes when it uses one that is gone. So it gets a model that all workers have.
 */

import { levelOf, mitigationLevel, processorLevel } from "../../model/level.ts";
import { wantsReplica } from "../../model/disks/volume-record.ts";
import { suitsProcessor } from "../../model/vms/processor-maker.ts";
import { hostModel, type GuestMachine, machineTypeLevel, type WorkerQemu } from "../../model/vms/qemu-record.ts";
import type { NodeId, VmSpec, WorkerRecord } from "../../model/records.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { bootOf, machineTypeOf, packageMissing } from "./pc.ts";

/** Returns whether a VM that starts now gets the model `host`. Before level 5, every worker starts that one. */
export function getsHostModel(state: ReplicatedState, spec: VmSpec): boolean {
  return spec.cpu === hostModel || levelOf(state) < processorLevel;
}

/**
 * Features with which a guest defends itself against attacks by speculative execution, by the maker of the processor.
 * Most models lack them, and QEMU's manual ("Recommendations for KVM CPU model configuration") says to switch them on.
 */
const mitigations: ReadonlyMap<string, readonly string[]> = new Map([
  ["GenuineIntel", ["pcid", "spec-ctrl", "stibp", "ssbd", "md-clear"]],
  ["AuthenticAMD", ["ibpb", "stibp", "virt-ssbd", "amd-ssbd"]],
]);

/**
 * Returns the best model for the processor of worker `self` that all other workers have, with the mitigations that they
 * all have, such as `Haswell-v4.pcid.md-clear`.
 *
 * `own` is what it has now; its record may be older. Workers with another accelerator, or
 * with KVM and a processor of another maker, do not count, because no guest can migrate there live.
 */
export function commonModel(state: ReplicatedState, self: NodeId, own: WorkerQemu): string {
  const isKvm = own.accelerator === "kvm";
  const others = state.workers.keys().flatMap((node) => {
    const qemu = node === self ? undefined : state.workers.get(node)?.qemu;
    return qemu?.accelerator === own.accelerator && (!isKvm || qemu.vendor === own.vendor) ? [qemu] : [];
  });
  const base = own.models.find(
    (model) => suitsProcessor(model, own) && others.every(({ models }) => models.includes(model)),
  );
  if (base === undefined) return hostModel;
  const wanted = isKvm && levelOf(state) >= mitigationLevel ? (mitigations.get(own.vendor) ?? []) : [];
  return [base, ...wanted.filter((one) => [own, ...others].every(({ features }) => features.includes(one)))].join(".");
}

/** Returns why the QEMU of a worker cannot boot a VM, or null. The text follows the name of the worker. */
export function machineMissing(state: ReplicatedState, { qemu }: WorkerRecord, spec: VmSpec): Phrase | null {
  if (qemu === undefined || spec.driver !== "qemu") return null;
  const type = machineTypeOf(state, spec) ?? (levelOf(state) < machineTypeLevel ? undefined : "microvm");
  return type === undefined ? null : lacksMachine(qemu, type);
}

/** Returns why the guest could not write its replica on this worker, or null. The text follows the worker's name. */
export function replicaSupportMissing({ qemu }: WorkerRecord, spec: VmSpec): Phrase | null {
  const lacks = spec.driver === "qemu" && wantsReplica(spec) ? qemu?.lacksForReplicas : undefined;
  return lacks === undefined ? null : phrase("without-replica-support", ...lacks);
}

/** Returns why a worker cannot boot a VM that needs UEFI or a TPM, or null. The text follows the name of the worker. */
export function firmwareMissing(state: ReplicatedState, worker: WorkerRecord, spec: VmSpec): Phrase | null {
  const isMissing = worker.qemu?.uefiBytes === 0 && (spec.firmware ?? bootOf(state, spec)?.firmware) === "uefi";
  return isMissing ? phrase("other-uefi", 0, 0) : packageMissing(worker, spec);
}

function lacksMachine({ machines, version }: WorkerQemu, machine: string): Phrase | null {
  return machines.includes(machine) ? null : phrase("without-machine", version, machine);
}

/**
 * Returns why `target` cannot resume a guest that runs on `source`, or null. The text follows the name of the target. A
 * missing record does not block the migration; the target's QEMU then decides.
 */
export function continuationProblem(
  level: number,
  guest: GuestMachine,
  source: WorkerQemu | undefined,
  target: WorkerQemu | undefined,
): Phrase | null {
  if (target === undefined) return null;
  if (target.accelerator !== guest.accelerator)
    return phrase("other-accelerator", target.accelerator, guest.accelerator);
  return (
    lacksMachine(target, guest.machine) ??
    versionProblem(guest, target) ??
    firmwareProblem(guest, target) ??
    processorProblem(level, guest, source, target)
  );
}

/**
 * QEMU keeps the devices of a machine type the same in later releases only if the type has a version, and promises that
 * only later releases can read the state of a guest.
 */
function versionProblem({ version, machine }: GuestMachine, target: WorkerQemu): Phrase | null {
  const newer = releaseOf(target.version) - releaseOf(version);
  if (newer === 0) return null;
  if (!/-\d+\.\d+/.test(machine)) return phrase("other-qemu", target.version, version, machine);
  return newer < 0 ? phrase("older-qemu", target.version, version) : null;
}

/** Returns a number that grows with the release. The third part of a version counts only corrections. */
function releaseOf(version: string): number {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major * 10_000 + minor;
}

/** The firmware migrates with the guest's memory, so the target's firmware must have the same size. */
function firmwareProblem({ uefiBytes }: GuestMachine, target: WorkerQemu): Phrase | null {
  return uefiBytes === 0 || uefiBytes === target.uefiBytes ? null : phrase("other-uefi", target.uefiBytes, uefiBytes);
}

function processorProblem(
  level: number,
  guest: GuestMachine,
  source: WorkerQemu | undefined,
  target: WorkerQemu,
): Phrase | null {
  const { model, accelerator } = guest;
  // With KVM, a guest sees the maker of the real processor whatever its model is, and Intel and AMD differ in details.
  if (source !== undefined && accelerator === "kvm" && source.vendor !== target.vendor)
    return phrase("other-vendor", target.vendor, source.vendor);
  if (model !== hostModel) {
    const [base = "", ...added] = level < mitigationLevel ? [model] : model.split(".");
    const hasModel = target.models.includes(base) && added.every((feature) => target.features.includes(feature));
    return hasModel ? null : phrase("without-model", model);
  }
  if (source === undefined) return null;
  if (accelerator === "kvm" && source.processor !== target.processor)
    return phrase("other-processor", target.processor, source.processor);
  const missing = source.features.filter((feature) => !target.features.includes(feature));
  return missing.length === 0 ? null : phrase("without-features", missing.length, ...missing.slice(0, 8));
}
