/** Each setting of a PC reaches QEMU by itself (row X9). */

import { expect, test } from "vitest";
import type { PcSettings } from "../../../../src/core/state-machine/model/vms/pc-settings.ts";
import { machineExtras } from "../../../../src/core/state-machine/model/vms/qemu-record.ts";
import { extrasIn, pcArguments } from "../../../../src/drivers/qemu/pc-arguments.ts";
import { qemuArguments } from "../../../../src/drivers/qemu/qemu-arguments.ts";

const nvram = { offsetMib: 0 };
const machine = {
  name: "pc",
  uuid: "0b5c0d6e-7a8f-4b1c-9d2e-3f4a5b6c7d8e",
  cpus: 1,
  memoryMib: 256,
  accel: "kvm",
  volume: { diskMib: 5, nvram, disks: [{ name: "root", port: 0, offsetMib: 4, diskMib: 1 }] },
  boot: { firmware: "bios", machine: "pc-q35-7.2" },
  nics: [{ mac: "52:54:00:00:00:01", tap: "blx1" }],
} as const;

function lineOf(pc: PcSettings, more = {}): string {
  return [...qemuArguments({ ...machine, pc, ...more }), ...pcArguments({ ...pc, nvram }, [], null)].join(" ");
}

const marks: readonly (readonly [PcSettings, RegExp])[] = [
  [{ firmware: "uefi" }, /OVMF_CODE_4M\.fd.* pflash0=firmware,pflash1=range-0\b/],
  [{ firmware: "secure" }, /OVMF_CODE_4M\.secboot\.fd.* pflash0=firmware,pflash1=range-1 -machine smm=on/],
  [{ tpm: true }, /-device tpm-tis/],
  [{ diskBus: "sata" }, /driver=ide-hd,id=disk-root/],
  [{ diskBus: "scsi" }, /driver=scsi-hd,id=disk-root/],
  [{ nicModel: "e1000e" }, /-device e1000e,/],
  [{ hyperv: true }, /-cpu \S+hv-stimer/],
  [{ clock: "local" }, /-rtc base=localtime/],
];

test.each(marks)("%j has its own arguments, and none of another setting", (pc, mark) => {
  expect(marks.map(([, other]) => other).filter((other) => other.test(lineOf(pc)))).toEqual([mark]);
});

test("without KVM, a guest gets no Hyper-V enlightenments", () => {
  expect(lineOf({ hyperv: true }, { accel: "tcg" })).not.toContain("hv-");
});

test("a UEFI VM keeps the firmware without variables until it has the setting `firmware`", () => {
  const uefi = { boot: { ...machine.boot, firmware: "uefi" } };
  const firmwareOf = (pc: PcSettings) => lineOf(pc, uefi).match(/-bios|pflash1/g) ?? [];
  expect([{}, { firmware: "uefi" } as const, { firmware: "bios" } as const].map(firmwareOf)).toEqual([
    ["-bios"],
    ["pflash1"],
    [],
  ]);
});

test.each(machineExtras)("a running QEMU shows the extra %s, so the target of a live migration gets it", (extra) => {
  const argv = [...qemuArguments({ ...machine, hasVhost: extra === "vhost" }), ...pcArguments({}, [extra], null)];
  expect(extrasIn(argv)).toEqual([extra]);
});
