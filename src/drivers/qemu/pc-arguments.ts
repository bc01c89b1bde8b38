/**
 * The arguments of QEMU for the firmware, the TPM and the extras of a machine like a PC. They follow those of
 * `qemuArguments`. Their devices have fixed addresses, so the other devices keep theirs.
 */

import type { PcSettings } from "../../core/state-machine/model/vms/pc-settings.ts";
import type { MachineExtra } from "../../core/state-machine/model/vms/qemu-record.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import { firmwareFiles } from "../disks/volumes/uefi-variables.ts";
import { nvramRanges, option, rangeNode } from "./qemu-arguments.ts";
import { tpmSocket } from "./tpm.ts";

/** The second CD drive, and the block node of the CD with which it starts. */
export const cdDrive = { id: "cdrom", node: "first-cd" } as const;

type Pc = PcSettings & Pick<VmSpec, "nvram">;

/** `cd` is the path of the ISO image for the second CD drive. With `bootsCd`, the firmware tries that drive first. */
export function pcArguments(
  pc: Pc,
  extras: readonly MachineExtra[],
  cd: string | null,
  isConfined = false,
  bootsCd = false,
): readonly string[] {
  return [
    ...firmwareArguments(pc),
    ...tpmArguments(pc, isConfined),
    // Windows counts the interrupts of the clock, so QEMU makes up for those that it has missed.
    ...(pc.clock === "local" ? ["-rtc", "base=localtime,driftfix=slew"] : []),
    ...(extras.includes("tablet") ? tablet : []),
    ...(extras.includes("balloon") ? balloon : []),
    ...(extras.includes("zero-trim") ? zeroTrim : []),
    ...(extras.includes("cdrom") ? cdArguments(cd, bootsCd ? "0" : "3") : []),
  ];
}

/** Returns the extras of a running QEMU. */
export function extrasIn(argv: readonly string[]): readonly MachineExtra[] {
  const patterns: Readonly<Record<MachineExtra, RegExp>> = {
    balloon: /^virtio-balloon-pci,/,
    cdrom: /^ide-cd,id=cdrom,/,
    tablet: /^usb-tablet,/,
    vhost: /^tap,.*,vhost=on$/,
    "zero-trim": /^scsi-hd\.max_unmap_size=0$/,
  };
  const extras = Object.keys(patterns) as readonly MachineExtra[];
  return extras.filter((extra) => argv.some((word) => patterns[extra].test(word)));
}

const blockdev = (options: object): readonly string[] => ["-blockdev", JSON.stringify(options)];

function firmwareArguments({ firmware, nvram }: Pc): readonly string[] {
  if (nvram === undefined || (firmware !== "uefi" && firmware !== "secure")) return [];
  // prettier-ignore
  const secure = [
    "-machine", "smm=on",
    "-global", "driver=cfi.pflash01,property=secure,value=on",
    "-global", "ICH9-LPC.disable_s3=1", // the 64-bit firmware cannot resume with system management mode
  ];
  return [
    ...blockdev({ driver: "file", "node-name": "firmware", filename: firmwareFiles[firmware].code, "read-only": true }),
    "-machine",
    `pflash0=firmware,pflash1=${rangeNode(nvramRanges(nvram)[firmware])}`,
    ...(firmware === "secure" ? secure : []),
  ];
}

function tpmArguments({ tpm, nvram }: Pc, isConfined: boolean): readonly string[] {
  if (tpm !== true || nvram === undefined) return [];
  // prettier-ignore
  return [
    "-chardev", `socket,${option({ id: "swtpm", path: tpmSocket(isConfined) })}`,
    "-tpmdev", "emulator,id=tpm0,chardev=swtpm",
    "-device", "tpm-tis,tpmdev=tpm0",
  ];
}

/** A tablet reports positions, so the pointer of the guest stays under that of the viewer. */
const tablet = ["-device", "qemu-xhci,id=usb,addr=0x18,p2=1,p3=0", "-device", "usb-tablet,bus=usb.0"];

/** The guest reports the pages that it has freed, and the worker takes them back. */
const balloon = ["-device", "virtio-balloon-pci,addr=0x19,free-page-reporting=on"];

/** Linux then trims with WRITE SAME, which `quorum` passes to both copies. It holds for later disks, too. */
const zeroTrim = ["-global", "scsi-hd.max_unmap_size=0"];

function cdArguments(filename: string | null, bootindex: string): readonly string[] {
  const device = { id: cdDrive.id, bus: "ide.1", bootindex, ...(filename !== null && { drive: cdDrive.node }) };
  return [
    ...(filename === null ? [] : blockdev({ driver: "file", "node-name": cdDrive.node, filename, "read-only": true })),
    "-device",
    `ide-cd,${option(device)}`,
  ];
}
