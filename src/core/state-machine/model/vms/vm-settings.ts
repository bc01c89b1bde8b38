/**
 * The settings of a VM, each stated once. The flags of `vm create` and `vm set`, `apply`, `export`, `vm status`, the
 * checks of commands and the table in the manual come from here.
 *
 * A setting with a `type` is plain: one flag, and one field that has the same name in `VmSpec` and `VmCreateRequest`.
 * Its row is all that these places need. Other settings also have their flags in `client/settings/setting-*.ts`, their
 * check in `core/state-machine/decisions/vms/vm-spec.ts` and their conversions in
 * `daemon/services/vms/requested-spec.ts` and `daemon/services/vms/typed-view.ts`.
 */

import type { CloudInit } from "./cloud-init.ts";
import type { SpecPatch, VmSpec } from "../records.ts";
import { listedNics } from "../networks/nic.ts";
import { clocks, diskBuses, firmwares, machineTypes, nicModels } from "./pc-settings.ts";
import { disksOf } from "../disks/volume-layout.ts";

/** What must happen before a change takes effect. `first-boot` reliably affects only a guest that never booted. */
export type Need = "nothing" | "next-start" | "first-boot" | "new-vm";

/** The type of a plain setting. Zero, false, the empty text and the empty list mean that the VM lacks it. */
export type PlainType =
  | { readonly kind: "count"; readonly most: number; readonly what: string }
  | { readonly kind: "duration"; readonly mostMs: number }
  | { readonly kind: "switch" }
  | { readonly kind: "name" }
  | { readonly kind: "word"; readonly pattern: RegExp; readonly what: string; readonly example: string }
  | { readonly kind: "choice"; readonly options: readonly string[] }
  | { readonly kind: "text"; readonly mostBytes: number }
  | { readonly kind: "rules" };

export type HelpGroup =
  | "BASIC"
  | "DISK"
  | "NETWORK"
  | "CLOUD-INIT"
  | "RESTART AND FAILOVER"
  | "SHUTDOWN AND STARTUP"
  | "HEALTH CHECK"
  | "PLACEMENT"
  | "HARDWARE";

/** The columns that every plain setting has. */
interface PlainColumns {
  readonly type: PlainType;
  /** The description of its flag. */
  readonly help: string;
  readonly helpGroup: HelpGroup;
  /**
   * What clones and restored VMs get. With `by-rule`, the compiler asks for a rule in `client/backup/copy-settings.ts`.
   */
  readonly inCopies: "same" | "by-rule";
  /** The level that has added it (`level.ts`). */
  readonly level: number;
}

interface RefusedEmptiness {
  /** What the default would do. */
  readonly meaning: string;
  /** The item that stands for the default. */
  readonly usual: string;
  /** What to write instead. */
  readonly next: string;
  readonly isRefusedForNew?: true;
}

export interface VmSetting extends Partial<PlainColumns> {
  /** The fields that store it. */
  readonly fields: readonly [keyof VmSpec, ...(keyof VmSpec)[]];
  /** Its part of the field `cloudInit`. */
  readonly part?: keyof CloudInit;
  readonly needs: Need;
  /** For a `next-start` setting: whether a running process with this specification can still take a new value. */
  readonly isAtOnce?: (spec: VmSpec) => boolean;
  /** For the manual: a `next-start` setting whose usual changes apply at once (`access-change.ts`). */
  readonly isShownAtOnce?: true;
  /** The value that is compared and shown. Default: that of its first field. */
  readonly value?: (spec: VmSpec) => unknown;
  /** `apply` keeps it if the file does not name it. Other settings go back to their defaults. */
  readonly isKept?: true;
  /**
   * What a list means if a file, a plan or a dialog gives it without items. `none`: the VM has none. `kept`: it keeps
   * those that it has. Otherwise the list is refused, because its default gives more access
   * (`client/settings/empty-list.ts`).
   */
  readonly ifEmpty?: "none" | "kept" | RefusedEmptiness;
  /** No answer contains its value. */
  readonly isSecret?: true;
  /** Only services have it. */
  readonly isOfServices?: true;
  /** For the manual: what else a user must know about a change. */
  readonly remark?: string;
}

const duration = { kind: "duration", mostMs: 86_400_000 } as const;
const firstBoot = { fields: ["cloudInit"], needs: "first-boot", isKept: true } as const;

const ofPc = { needs: "next-start", isKept: true } as const;

const table = {
  description: {
    fields: ["description"],
    needs: "nothing",
    isKept: true,
    type: { kind: "text", mostBytes: 4_096 },
    help: "Text for people, which `vm status` shows.",
    helpGroup: "BASIC",
    inCopies: "same",
    level: 4,
  },
  driver: { fields: ["driver"], needs: "new-vm" },
  image: {
    fields: ["image", "imageDigest"],
    needs: "next-start",
    remark:
      "You can swap one kernel or ISO image for another. You cannot change the disk image that a VM was created from.",
  },
  program: { fields: ["run"], needs: "next-start", isOfServices: true },
  cpus: { fields: ["cpus"], needs: "next-start" },
  cpu: {
    fields: ["cpu"],
    needs: "next-start",
    type: { kind: "choice", options: ["host"] },
    help: "Give the guest all features of the processor of its worker. It then moves live only to workers with the same processor. [default: a model that all workers have]",
    helpGroup: "HARDWARE",
    inCopies: "same",
    level: 5,
  },
  memory: { fields: ["memoryMib"], needs: "next-start" },
  disk: {
    fields: ["diskMib"],
    needs: "nothing",
    isKept: true,
    value: (spec) => disksOf(spec).find(({ port }) => port === 0)?.diskMib ?? 0,
    remark: "A disk can only grow. A new first disk, and growth of any disk but the last, wait for the next start.",
  },
  volume: {
    fields: ["disks"],
    ifEmpty: "kept",
    needs: "nothing",
    isKept: true,
    value: (spec) =>
      disksOf(spec)
        .filter(({ port, isDetached }) => port !== 0 && isDetached !== true)
        .map(({ name, diskMib }) => ({ name, diskMib })),
    remark:
      "Adds, enlarges or attaches the disks that are named; the others stay. A microVM gets them at its next start.",
  },
  replicas: {
    fields: ["replicas"],
    needs: "nothing",
    isKept: true,
    type: { kind: "count", most: 2, what: "a number of copies" },
    help: "Number of workers that have the disks. With 2, the guest writes both copies, and the VM survives the loss of its machine. [default: 1]",
    helpGroup: "DISK",
    inCopies: "by-rule",
    level: 5,
    remark:
      "2 lifts a pin that no user has chosen, from the next start on. With 1, the file of the replica stays as an older copy.",
  },
  storage: {
    fields: ["storage"],
    needs: "next-start",
    // The record has the new pool at once, and `storedIn` the former one until the files have moved.
    isAtOnce: () => true,
    isKept: true,
    type: { kind: "name" },
    help: "Pool for the disks, their snapshots and their replica. [default: default, the data directory]",
    helpGroup: "DISK",
    inCopies: "by-rule",
    level: 7,
    remark: "The disks of a stopped VM move at once. A start waits until they have moved.",
  },
  "disk-bus": {
    ...ofPc,
    fields: ["diskBus"],
    type: { kind: "choice", options: diskBuses },
    help: "How the disks are connected. Every system has a driver for sata. [default: virtio]",
    helpGroup: "DISK",
    inCopies: "same",
    level: 6,
    remark: "With `sata`, added and detached disks wait for the next start; with `scsi`, detached ones.",
  },
  cdrom: {
    fields: ["cdrom"],
    needs: "nothing",
    type: { kind: "name" },
    help: "ISO image for the second CD drive, for example with drivers.",
    helpGroup: "DISK",
    inCopies: "by-rule",
    level: 6,
    remark: "`--unset cdrom` ejects the CD.",
  },
  firmware: {
    ...ofPc,
    fields: ["firmware"],
    type: { kind: "choice", options: firmwares },
    help: "secure is UEFI with Secure Boot and the keys of Microsoft. The variables of UEFI are kept with the disks. [default: what the image needs]",
    helpGroup: "HARDWARE",
    inCopies: "same",
    level: 6,
    remark: "`uefi` and `secure` have separate variables, and so separate boot entries.",
  },
  tpm: {
    ...ofPc,
    fields: ["tpm"],
    type: { kind: "switch" },
    help: "Give the guest a TPM 2.0. Its state is kept with the disks.",
    helpGroup: "HARDWARE",
    inCopies: "same",
    level: 6,
    remark: "`--unset tpm` removes the device, and keeps its state.",
  },
  hyperv: {
    ...ofPc,
    fields: ["hyperv"],
    type: { kind: "switch" },
    help: "Offer the Hyper-V enlightenments, which speed up Windows. They need KVM, and are omitted without it.",
    helpGroup: "HARDWARE",
    inCopies: "same",
    level: 6,
  },
  clock: {
    ...ofPc,
    fields: ["clock"],
    type: { kind: "choice", options: clocks },
    help: "Time of the hardware clock. Windows expects local, the time zone of the worker. [default: utc]",
    helpGroup: "HARDWARE",
    inCopies: "same",
    level: 6,
  },
  "machine-type": {
    ...ofPc,
    fields: ["machineType"],
    type: { kind: "word", ...machineTypes },
    help: "Version of the emulated PC, such as pc-q35-10.0. [default: that of the image]",
    helpGroup: "HARDWARE",
    inCopies: "same",
    level: 9,
    remark: "The guest may see its devices as new ones.",
  },
  "nic-model": {
    ...ofPc,
    fields: ["nicModel"],
    type: { kind: "choice", options: nicModels },
    help: "Model of the network interfaces. Windows has a driver for e1000e. [default: virtio]",
    helpGroup: "NETWORK",
    inCopies: "same",
    level: 6,
  },
  network: {
    fields: ["network", "nics"],
    ifEmpty: {
      meaning: "put the VM on the user network, with outbound NAT",
      usual: "user",
      next: "Write the item `user` for that. For a VM without an interface, also switch `offline` on.",
    },
    needs: "next-start",
    value: (spec) => listedNics({ ...spec, offline: false }),
    remark:
      "The link of an interface that is removed goes down at once. The worker must have the bridges. The VM keeps its address in a network unless you name another one. cloud-init sets fixed addresses at the first boot only.",
  },
  publish: {
    fields: ["publish"],
    ifEmpty: "none",
    needs: "next-start",
    isShownAtOnce: true,
    remark:
      "Open TCP connections stay. The first port below 1024 on the user network, and a port on a new interface, wait for the next start.",
  },
  allow: {
    fields: ["allow"],
    ifEmpty: {
      meaning: "open all ports",
      usual: "all",
      next: "Write the item `none` to close all ports, or `all` to open them.",
      isRefusedForNew: true,
    },
    needs: "nothing",
    isKept: true,
    type: { kind: "rules" },
    help: "Firewall rule: inbound traffic that reaches the guest. With rules, all other inbound traffic is dropped. none closes everything, and all opens everything.",
    helpGroup: "NETWORK",
    inCopies: "same",
    level: 9,
    remark: "Open TCP connections stay. `--unset allow` removes the firewall.",
  },
  offline: {
    fields: ["offline"],
    needs: "next-start",
    remark: "The links of its interfaces go down at once.",
    type: { kind: "switch" },
    help: "Give the guest no network interface.",
    helpGroup: "NETWORK",
    inCopies: "same",
    level: 5,
  },
  share: { fields: ["folders"], needs: "next-start", ifEmpty: "none" },
  device: { fields: ["devices"], needs: "next-start", ifEmpty: "none" },
  restart: {
    fields: ["restart"],
    needs: "nothing",
    value: ({ restart }) => (restart?.when === "never" ? undefined : restart),
    remark: "`--restart` resets the limit and the delay, unless they are given with it.",
  },
  failover: {
    fields: ["failover"],
    needs: "next-start",
    isKept: true,
    type: { kind: "choice", options: ["never", "lease"] },
    isAtOnce: ({ failover }) => failover !== "never",
    help: "never: the VM is pinned to its worker, and keeps running without lease, daemon and quorum. lease: it is frozen or killed when the lease of its worker ends, so that another worker can start it. [default: never with a disk that has one copy, else lease]",
    helpGroup: "RESTART AND FAILOVER",
    inCopies: "same",
    level: 5,
    remark: "`never` applies at once.",
  },
  health: {
    fields: ["health"],
    needs: "nothing",
    remark: "If its port is published only from the next start on, the check waits for that start.",
  },
  "boot-deadline": {
    fields: ["bootDeadlineMs"],
    needs: "nothing",
    type: duration,
    help: "Time limit for the boot of the guest. A guest that boots from a disk is only reported after 5m, and is killed after any other time. [default: 90s; 5m with a firmware]",
    helpGroup: "RESTART AND FAILOVER",
    inCopies: "same",
    level: 1,
  },
  "start-within": {
    fields: ["startWithinMs"],
    needs: "nothing",
    type: duration,
    help: "If the worker has not confirmed the start after this time, the VM is started on another worker. [default: 5m]",
    helpGroup: "RESTART AND FAILOVER",
    inCopies: "same",
    level: 1,
  },
  "stop-timeout": {
    fields: ["stopTimeoutMs"],
    needs: "nothing",
    isKept: true,
    type: duration,
    help: "Time that the guest has to shut down before it is killed. [default: 3m for a new VM that boots from a disk or a CD, else 10s]",
    helpGroup: "SHUTDOWN AND STARTUP",
    inCopies: "same",
    level: 7,
    remark: "A stop that is under way keeps its time. `--unset stop-timeout` means 10 s.",
  },
  "start-order": {
    fields: ["startOrder"],
    needs: "nothing",
    type: { kind: "count", most: 1_000, what: "a start order" },
    help: "`cluster startup` starts VMs with lower numbers first, and `cluster shutdown` stops them last. [default: after all VMs that have a number]",
    helpGroup: "SHUTDOWN AND STARTUP",
    inCopies: "same",
    level: 7,
    remark: "It never delays a failover.",
  },
  project: {
    fields: ["project"],
    needs: "nothing",
    isKept: true,
    type: { kind: "name" },
    help: "Project against whose limits it counts.",
    helpGroup: "BASIC",
    inCopies: "same",
    level: 5,
  },
  protect: {
    fields: ["protect"],
    needs: "nothing",
    isKept: true,
    type: { kind: "switch" },
    help: "Refuse to delete the VM or one of its disks, from every client.",
    helpGroup: "BASIC",
    inCopies: "by-rule",
    level: 7,
    remark: "`--unset protect` allows the deletion again.",
  },
  label: { fields: ["labels"], needs: "nothing", ifEmpty: "none", value: ({ labels = [] }) => labels },
  placement: {
    fields: ["place"],
    ifEmpty: "none",
    needs: "nothing",
    remark: "The VM stays on its worker. The rules apply when it moves, and to other VMs at once.",
  },
  priority: {
    fields: ["priority"],
    needs: "nothing",
    type: { kind: "count", most: 1_000, what: "a priority" },
    help: "Priority of the VM. Higher numbers are more important. [default: 0]",
    helpGroup: "PLACEMENT",
    inCopies: "same",
    level: 1,
  },
  preempt: {
    fields: ["preempt"],
    needs: "nothing",
    type: { kind: "switch" },
    help: "If no worker has capacity, stop VMs of lower priority. They start on another worker or wait.",
    helpGroup: "PLACEMENT",
    inCopies: "same",
    level: 1,
    remark: "A VM preempts others only when it is created.",
  },
  hostname: { ...firstBoot, part: "hostname" },
  "ssh-key": { ...firstBoot, part: "sshKeys", ifEmpty: "kept" },
  "password-file": {
    ...firstBoot,
    part: "passwordHash",
    isSecret: true,
    remark: "`apply` cannot compare passwords: it sets one only if the VM has none.",
  },
  "user-data": { ...firstBoot, part: "userData", isSecret: true },
  "meta-data": { ...firstBoot, part: "metaData", isSecret: true },
  "network-config": { ...firstBoot, part: "networkConfig", isSecret: true },
} as const satisfies Readonly<Record<string, VmSetting & (PlainColumns | { readonly type?: never })>>;

type Table = typeof table;
export type SettingName = keyof Table;
export type PlainName = { [N in SettingName]: Table[N] extends { readonly type: PlainType } ? N : never }[SettingName];
export type SameInCopies = { [N in PlainName]: Table[N]["inCopies"] extends "same" ? N : never }[PlainName];
export type FieldOf<N extends SettingName> = Table[N]["fields"][number];

export const vmSettings: Readonly<Record<SettingName, VmSetting>> = table;
export const settingNames = Object.keys(table) as readonly SettingName[];

export function isSettingName(name: string): name is SettingName {
  return Object.hasOwn(table, name);
}

export interface PlainSetting extends PlainColumns {
  readonly name: PlainName;
  readonly field: FieldOf<PlainName>;
}

export const plainSettings = settingNames.flatMap((name) => {
  const { fields, type, help, helpGroup, inCopies, level } = vmSettings[name];
  return type === undefined ? [] : [{ name, field: fields[0], type, help, helpGroup, inCopies, level } as PlainSetting];
});

/** Returns whether a process that has this specification gets a new value of the setting. */
export function changesAtOnce(name: SettingName, spec: VmSpec): boolean {
  const { needs, isAtOnce } = vmSettings[name];
  return needs === "nothing" || isAtOnce?.(spec) === true;
}

/** Returns the value of a setting; null if the VM does not have it. */
export function settingValue(name: SettingName, spec: VmSpec): unknown {
  const { fields, part, value } = vmSettings[name];
  if (value !== undefined) return value(spec) ?? null;
  return (part === undefined ? spec[fields[0]] : spec.cloudInit?.[part]) ?? null;
}

/** Returns the settings that differ between two specifications in the form that rows store. */
export function differingSettings(one: VmSpec, other: VmSpec): readonly SettingName[] {
  const text = (name: SettingName, spec: VmSpec): string =>
    JSON.stringify([settingValue(name, spec), name === "image" && spec.imageDigest]);
  return settingNames.filter((name) => text(name, one) !== text(name, other));
}

/** Returns the specification with these values. Its other fields keep their order. */
export function patched(spec: VmSpec, patch: SpecPatch): VmSpec {
  return Object.fromEntries(Object.entries({ ...spec, ...patch }).filter(([, value]) => value !== null)) as never;
}

/** Returns the patch that gives these fields the values that they have in `spec`. */
export function patchOf(spec: VmSpec, fields: readonly (keyof VmSpec)[]): SpecPatch {
  return Object.fromEntries(fields.map((field) => [field, spec[field] ?? null]));
}
