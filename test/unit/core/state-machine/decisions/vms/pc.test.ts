/** The settings of a PC, and the place of its NVRAM (row X9). */

import { expect, test } from "vitest";
import { withPreset } from "../../../../../../src/client/settings/os-presets.ts";
import type { VmSpec } from "../../../../../../src/core/state-machine/model/records.ts";
import {
  gapsOf,
  imageOffsetMib,
  relocationsOf,
  usedMib,
} from "../../../../../../src/core/state-machine/model/disks/volume-layout.ts";
import { bootsFromCd } from "../../../../../../src/core/state-machine/decisions/vms/cd-boot.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { withKeptVariables } from "../../../../../../src/daemon/services/vms/vm-service.ts";
import { StateLog, name, report, worker } from "../../state-log.ts";

const qemu = {
  version: "7.2.0",
  accelerator: "tcg",
  machines: ["microvm", "pc-q35-7.2"],
  uefiBytes: 2_097_152,
  vendor: "v",
  processor: "p",
  models: ["qemu64-v1"],
  features: ["lm"],
};

function cluster(lacks?: readonly string[], level = 6): StateLog {
  const log = StateLog.started(level);
  log.accept({
    ...worker("n1", { drivers: ["qemu"], diskMib: 999 }),
    qemu: { ...qemu, ...(lacks && { lacks }) },
  } as never);
  for (const [at, [image, part, firmware]] of [
    ["cd", "iso", "bios"],
    ["modern", "disk", "uefi"],
  ].entries()) {
    const manifest = { [part!]: { sha256: "1".repeat(64), bytes: 2 ** 20 }, boot: { firmware, machine: "pc-q35-7.2" } };
    log.accept({ kind: "image-add", name: image, digest: String(at).repeat(64), manifest, node: "n1" } as never);
  }
  return log;
}

function creation(settings: Partial<Record<keyof VmSpec, unknown>>) {
  const spec = { name: "pc", driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 10, image: "cd", ...settings } as VmSpec;
  return { kind: "vm-create", spec, uuid: "uuid-pc", start: false } as const;
}

const change = (settings: object) => ({ kind: "vm-set", name: name("pc"), settings }) as const;
const specIn = (log: StateLog): VmSpec => getVm(log.state, "pc")!.spec;

test("a new VM has its NVRAM first, so its disk grows in place", () => {
  const log = cluster();
  log.accept(creation({ firmware: "uefi" }));
  log.accept({ kind: "volume-grow", name: name("pc"), diskMib: 30 });
  const spec = specIn(log);
  expect(spec).toMatchObject({ diskMib: 34, nvram: { offsetMib: 0 }, disks: [{ name: "root", offsetMib: 4 }] });
  expect([gapsOf(spec), relocationsOf(spec, 14), usedMib(spec), imageOffsetMib(spec)]).toEqual([[], [], 30, 4]);
});

test("an existing VM gets its NVRAM behind its disk, where it stays", () => {
  const log = cluster();
  log.accept(creation({}));
  log.accept(change({ tpm: true }));
  log.accept({ kind: "volume-grow", name: name("pc"), diskMib: 30 });
  log.accept(change({ tpm: null }));
  log.accept(change({ firmware: "secure" }));
  const spec = specIn(log);
  expect(spec).toMatchObject({ diskMib: 44, nvram: { offsetMib: 10 }, disks: [{ offsetMib: 14, diskMib: 30 }] });
  expect([gapsOf(spec), imageOffsetMib(spec)]).toEqual([[{ offsetMib: 0, diskMib: 10 }], 0]);
});

test.each([
  [{ image: "default", tpm: true }, /cannot have the setting tpm: it needs a VM that boots from a disk image/],
  [{ diskMib: 0, firmware: "secure" }, /needs a disk/],
  [{ cdrom: "absent" }, /absent/],
  [{ cdrom: "modern" }, /is not an ISO image/],
  [{ nvram: { offsetMib: 2 }, disks: [{ name: "root", port: 0, offsetMib: 0, diskMib: 4 }] }, /no room for its NVRAM/],
])("%j is refused", (settings, message) => {
  expect(cluster().run(creation(settings))).toMatchObject({ ok: false, message: expect.stringMatching(message) });
});

test.each([
  ["swtpm", { tpm: true }],
  ["ovmf", { firmware: "secure" }],
])("a worker without %s gets no such VM, and says so", (lacking, settings) => {
  const log = cluster([lacking]);
  const refusal = { code: "NO_CAPACITY", message: expect.stringContaining(`(package ${lacking})`) };
  expect(log.run(creation(settings))).toMatchObject(refusal);
  log.accept(creation({}));
  expect(log.run(change(settings))).toMatchObject(refusal);
});

test("an image in a CD drive is in use", () => {
  const log = cluster();
  log.accept(creation({ image: "modern", cdrom: "cd" }));
  const removal = { kind: "image-remove", name: name("cd"), force: false } as const;
  expect(log.run(removal)).toMatchObject({ code: "WRONG_STATE" });
  log.accept(change({ cdrom: null }));
  log.accept(removal);
});

test("a new VM of an image for UEFI keeps its variables", () => {
  const firmwareAt = (level: number, image: string) =>
    withKeptVariables(cluster(undefined, level).state, creation({ image })).spec.firmware;
  expect([firmwareAt(9, "modern"), firmwareAt(9, "cd")]).toEqual(["uefi", undefined]);
  expect(cluster(undefined, 5).run(creation({ tpm: true }))).toMatchObject({ ok: false });
});

test("each setting of the preset for Windows can be replaced", () => {
  expect(withPreset({ "disk-bus": "virtio" } as never, "windows")).toEqual({
    firmware: "secure",
    tpm: true,
    "disk-bus": "virtio",
    "nic-model": "e1000e",
    hyperv: true,
    clock: "local",
  });
});

test("a start from the CD needs a CD and level 10, and lasts as long as its process", () => {
  const pc = { name: name("pc") };
  const start = { kind: "vm-start", ...pc, boot: "cdrom" } as const;
  const restart = { kind: "vm-restart", ...pc, force: true } as const;
  const former = cluster(undefined, 9);
  former.accept(creation({}));
  expect(former.refuse(start)).toContain("boot");

  const log = cluster(undefined, 10);
  const vm = () => getVm(log.state, "pc")!;
  const says = (observed: "running" | "paused" | "failed", more = {}) =>
    log.accept(report("pc", observed, vm().generation, { node: "n1", ...more }));
  log.accept(creation({ image: "modern" }));
  expect(log.refuse(start)).toContain("has no CD to boot from");
  log.accept(change({ cdrom: "cd" }));
  log.accept(start);
  says("running");
  expect(log.refuse(start)).toContain("is not stopped");
  for (const kind of ["vm-resume", "vm-start"] as const) {
    log.accept({ kind: "vm-pause", ...pc });
    says("paused");
    log.accept({ kind, ...pc });
    says("running");
    expect(bootsFromCd(vm())).toBe(true);
  }
  says("failed", { interrupted: true, exit: { how: "guest-reset", code: null, signal: null } });
  expect(bootsFromCd(vm())).toBe(false);
  log.accept({ ...restart, boot: "cdrom" });
  expect(bootsFromCd(vm())).toBe(true);
  log.accept(restart);
  expect(bootsFromCd(vm())).toBe(false);
});
