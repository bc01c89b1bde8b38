/**
 * The settings of a VM that boots like a PC: its firmware, its TPM, and the models of its devices. The variables of
 * UEFI and the state of the TPM are in the *NVRAM*, a range of the volume that is no disk. So every copy, migration,
 * snapshot and backup of the disks has them.
 */

export const firmwares = ["bios", "uefi", "secure"] as const;
export const diskBuses = ["virtio", "scsi", "sata"] as const;
export const nicModels = ["virtio", "e1000", "rtl8139", "vmxnet3", "e1000e"] as const;
export const clocks = ["utc", "local"] as const;

/** Only a type with a version is the same in every release of QEMU. */
export const machineTypes = { pattern: /^pc-q35-\d{1,3}\.\d{1,3}$/, what: "a machine type", example: "pc-q35-7.2" };

export interface PcSettings {
  /** Default: that of the image, and UEFI then forgets its variables. */
  readonly firmware?: (typeof firmwares)[number];
  readonly tpm?: boolean;
  readonly diskBus?: (typeof diskBuses)[number];
  readonly nicModel?: (typeof nicModels)[number];
  /** Name of the ISO image in the second CD drive. */
  readonly cdrom?: string;
  /** Whether KVM presents the interfaces of Hyper-V, with which Windows needs fewer exits. */
  readonly hyperv?: boolean;
  readonly clock?: (typeof clocks)[number];
  /** From level 9 on. Default: that of the image. */
  readonly machineType?: string;
}

export const pcFields = ["firmware", "tpm", "diskBus", "nicModel", "cdrom", "hyperv", "clock", "machineType"] as const;

/** Whether the firmware keeps variables. */
export function hasUefiVariables({ firmware }: PcSettings): boolean {
  return firmware === "uefi" || firmware === "secure";
}

export function needsNvram(settings: PcSettings): boolean {
  return hasUefiVariables(settings) || settings.tpm === true;
}
