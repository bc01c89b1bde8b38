/** What the QEMU of a worker can run, and what it runs for one guest. Live migrations depend on both. */

import { isCount, isListOf, isOneOf, isShape, shape, type Check } from "../check-value.ts";

export type Accelerator = "kvm" | "tcg";

export interface WorkerQemu {
  /** Such as `7.2.22`. */
  readonly version: string;
  readonly accelerator: Accelerator;
  /** Machine types, such as `microvm` and `pc-q35-7.2`. Sorted. */
  readonly machines: readonly string[];
  /** Size of the firmware for UEFI; 0: the worker has none. */
  readonly uefiBytes: number;
  /** Maker of the worker's processor, such as `GenuineIntel`. */
  readonly vendor: string;
  /** Name of the worker's processor. */
  readonly processor: string;
  /** Processor models that guests can get, such as `Haswell-v4`. The best comes first. */
  readonly models: readonly string[];
  /** Features of the model `host`. Sorted. */
  readonly features: readonly string[];
  /** From level 6 on: the packages that the worker lacks, if there are any. */
  readonly lacks?: readonly PcPackage[];
  /** From level 9 on: those of `machines` that a later release of QEMU will remove, if there are any. Sorted. */
  readonly deprecatedMachines?: readonly string[];
  /** From level 9 on: why a guest that runs here cannot write a replica. Absent: it can. */
  readonly lacksForReplicas?: readonly ReplicaFeature[];
  /** From level 9 on: whether the kernel can enforce firewall rules. It can if there is no `problem`. */
  readonly firewall?: { readonly problem?: string };
}

/** From this level on, VMs can name their machine type, and the record of a worker has all of these fields. */
export const machineTypeLevel = 9;

/** The block driver that writes both copies, and the capability of QMP with which a link that hangs is cut. */
const replicaFeatures = ["quorum", "oob"] as const;
export type ReplicaFeature = (typeof replicaFeatures)[number];

/** Packages of Debian: the firmware for UEFI with variables, and the emulator of a TPM. */
const pcPackages = ["ovmf", "swtpm"] as const;
export type PcPackage = (typeof pcPackages)[number];

/**
 * Parts of a machine that no setting asks for. A guest gets them if it starts from level 6 on. The target of a live
 * migration must have the same ones as the source. With `zero-trim`, from level 10 on, SCSI disks make the guest trim
 * by writing zeros, because a discard reaches neither copy of a disk with a replica.
 */
export const machineExtras = ["balloon", "cdrom", "tablet", "vhost", "zero-trim"] as const;
export type MachineExtra = (typeof machineExtras)[number];

/** The model that has all features of the worker's processor, or all that QEMU can emulate. */
export const hostModel = "host";

/** The machine that the process of a VM runs. It may be older than the record of its worker. */
export interface GuestMachine extends Pick<WorkerQemu, "version" | "accelerator"> {
  readonly machine: string;
  readonly model: string;
  /** Size of its firmware for UEFI; 0: it has another one. */
  readonly uefiBytes: number;
  /** Absent if it has none. */
  readonly extras?: readonly MachineExtra[];
}

function matches(pattern: RegExp, problem: string): Check {
  return (value) => (typeof value === "string" && pattern.test(value) ? null : problem);
}

/** These words go into options of QEMU, where a comma would begin another one. */
const isWord = matches(/^\w[\w.-]{0,63}$/, "must be a word of 1 to 64 letters, digits, '_', '.' and '-'");
const isLine = matches(/^[ -~]{1,128}$/, "must be 1 to 128 printable ASCII characters");
const isVersion = matches(/^\d{1,4}\.\d{1,4}\.\d{1,4}$/, "must be a version, such as 7.2.22");
const areWords = isListOf(isWord, 1_024);
const common = { version: isVersion, accelerator: isOneOf("kvm", "tcg"), uefiBytes: isCount(0) };

export const isWorkerQemu: Check = isShape(
  shape(
    { ...common, machines: areWords, vendor: isLine, processor: isLine, models: areWords, features: areWords },
    {
      lacks: isListOf(isOneOf(...pcPackages), pcPackages.length),
      deprecatedMachines: areWords,
      lacksForReplicas: isListOf(isOneOf(...replicaFeatures), replicaFeatures.length),
      firewall: isShape(shape({}, { problem: isLine })),
    },
  ),
);

/** A `GuestMachine` with the generation of the VM at which it was seen. */
export const isSeenGuest: Check = isShape(
  shape(
    { ...common, machine: isWord, model: isWord, generation: isCount(1) },
    { extras: isListOf(isOneOf(...machineExtras), machineExtras.length) },
  ),
);

export function copyOfQemu(qemu: WorkerQemu): WorkerQemu {
  const { version, accelerator, machines, uefiBytes, vendor, processor, models, features, lacks } = qemu;
  const lists = { machines: [...machines].sort(), models: [...models], features: [...features].sort() };
  const { deprecatedMachines, lacksForReplicas, firewall } = qemu;
  const optional = {
    ...(lacks && { lacks: [...lacks] }),
    ...(deprecatedMachines && { deprecatedMachines: [...deprecatedMachines].sort() }),
    ...(lacksForReplicas && { lacksForReplicas: [...lacksForReplicas] }),
    ...(firewall && { firewall: firewall.problem === undefined ? {} : { problem: firewall.problem } }),
  };
  return { version, accelerator, uefiBytes, vendor, processor, ...lists, ...optional };
}

export function isSameQemu(one: WorkerQemu | undefined, other: WorkerQemu | undefined): boolean {
  return JSON.stringify(one && copyOfQemu(one)) === JSON.stringify(other && copyOfQemu(other));
}
