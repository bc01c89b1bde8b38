/** `vm set` and `vm rename`: what changes at once, what waits for the next process, and what is refused. */

import { beforeEach, expect, test } from "vitest";
import type { Command, VmSettings } from "../../../../../../src/core/state-machine/model/commands.ts";
import { volumeLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import type { VmRecord } from "../../../../../../src/core/state-machine/model/records.ts";
import { getVm, listCopies } from "../../../../../../src/core/state-machine/state/query.ts";
import { digest, emptyState } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

let log: StateLog;
const vm = (it = "db"): VmRecord => getVm(log.state, it)!;
const set = (settings: VmSettings): Command => ({ kind: "vm-set", name: name("db"), ...settings });
const exit = { how: "host-stop", code: null, signal: null } as const;
const says = (observed: "running" | "stopped") =>
  log.accept(report("db", observed, vm().generation, { node: "n1", exit: observed === "stopped" ? exit : null }));
const room = () => {
  const { cpus, memoryMib } = log.state.usage.get("n1") ?? { cpus: 0, memoryMib: 0 };
  return { cpus, memoryMib };
};

beforeEach(() => {
  log = new StateLog(emptyState(), volumeLevel);
  log.accept({ kind: "cluster-init", clusterId: "c", level: volumeLevel });
  log.accept(worker("n1", { drivers: ["qemu", "process"], cpus: 4, memoryMib: 1_000, diskMib: 1_000 }));
  log.accept(create("db", { driver: "qemu", node: "n1", cpus: 1, memoryMib: 100, diskMib: 100 }));
  log.accept({ kind: "volume-made", name: name("db"), uuid: uuidFor("db"), node: "n1", made: true });
  says("running");
});

test("a running VM keeps its size until its next process runs, and reserves enough for both", () => {
  log.accept(set({ cpus: 3, memoryMib: 50 }));
  expect(vm()).toMatchObject({ spec: { cpus: 1, memoryMib: 100 }, next: { cpus: 3, memoryMib: 50 } });
  expect(room()).toEqual({ cpus: 3, memoryMib: 100 });
  log.accept({ kind: "vm-pause", name: name("db") });
  log.accept(report("db", "paused", vm().generation, { node: "n1" }));
  log.accept({ kind: "vm-resume", name: name("db") });
  says("running");
  expect(vm().next, "the process is still the same").toBeDefined();
  log.accept({ kind: "vm-restart", name: name("db"), force: false });
  log.accept(report("db", "starting", vm().generation, { node: "n1" }));
  expect(room()).toEqual({ cpus: 3, memoryMib: 100 });
  says("running");
  expect(vm().next).toBeUndefined();
  expect(vm().spec).toMatchObject({ cpus: 3, memoryMib: 50 });
  expect(room()).toEqual({ cpus: 3, memoryMib: 50 });
  expect(digest(StateLog.restarted(log).state)).toBe(digest(log.state));
});

test("the size of a VM that ends or has ended changes with its end", () => {
  log.accept(set({ cpus: 2 }));
  log.accept({ kind: "vm-stop", name: name("db"), force: false });
  expect(log.refuse(set({ cpus: 3 }))).toContain("WRONG_STATE");
  says("stopped");
  expect(vm()).toMatchObject({ spec: { cpus: 2 } });
  expect(vm().next).toBeUndefined();
  log.accept(set({ memoryMib: 200 }));
  expect(vm().spec).toMatchObject({ cpus: 2, memoryMib: 200 });
  expect(room()).toEqual({ cpus: 0, memoryMib: 0 });
});

test("all settings are changed, or none", () => {
  log.accept(create("other", { node: "n1", cpus: 2, memoryMib: 100 }));
  const labels = ["b=1", "a=1"];
  expect(log.refuse(set({ labels, cpus: 3 }))).toContain("NO_CAPACITY");
  expect(log.refuse(set({ labels, memoryMib: 2_000 }))).toContain("NO_CAPACITY");
  expect(log.refuse(set({ labels, diskMib: 50 }))).toContain("cannot become smaller");
  expect(vm().spec.labels).toBeUndefined();
  log.accept(set({ labels, cpus: 2, diskMib: 200, restart: { when: "always", limit: 0, backoffMs: 1_000 } }));
  expect(vm().spec).toMatchObject({ labels: ["a=1", "b=1"], diskMib: 200, restart: { when: "always" } });
  expect(log.state.vmsByAffinityKey.get("n1")?.get("a=1")).toBe(1);
  log.accept(set({ labels: [] }));
  expect(vm().spec.labels).toBeUndefined();
});

test("a VM whose size waits for its next start does not migrate live", () => {
  log.accept(worker("n2", { drivers: ["qemu", "process"] }));
  log.accept(set({ cpus: 2 }));
  const migrateLive = { kind: "vm-carry", name: name("db"), to: "n2", disk: true } as const;
  expect(log.refuse(migrateLive)).toContain("next start");
  log.accept(set({ cpus: 1 }));
  expect(vm().next).toBeUndefined();
  expect(room().cpus).toBe(1);
  log.accept(migrateLive);
});

test("further disks lie behind the others, stay with the VM, and are counted", () => {
  const add = (disk: string, diskMib: number): Command => ({
    kind: "volume-add",
    name: name("db"),
    disk: { name: disk, diskMib },
  });
  log.accept(worker("n2", { drivers: ["qemu", "process"], diskMib: 1_000 }));
  log.accept(add("data", 200));
  log.accept(add("logs", 50));
  expect(vm().spec).toMatchObject({
    diskMib: 350,
    disks: [
      { name: "root", offsetMib: 0, diskMib: 100 },
      { name: "data", offsetMib: 100, diskMib: 200 },
      { name: "logs", offsetMib: 300, diskMib: 50 },
    ],
  });
  expect(log.state.usage.get("n1")?.diskMib).toBe(350);
  expect(log.refuse(add("data", 1))).toContain("ALREADY_EXISTS");
  expect(log.refuse(add("more", 700))).toContain("NO_CAPACITY");
  expect(log.refuse(add("seed", 1))).toContain("INVALID_ARGUMENT");
  const grow = { kind: "volume-grow", name: name("db") } as const;
  for (const diskMib of [350, 400]) {
    expect(log.refuse({ ...grow, diskMib })).toContain("name one");
    expect(log.refuse(set({ diskMib }))).toContain("name one");
  }
  expect(log.refuse({ ...grow, disk: "none", diskMib: 300 })).toContain("NOT_FOUND");
  expect(log.refuse({ ...grow, disk: "data", diskMib: 800 })).toContain("NO_CAPACITY");
  log.accept({ ...grow, disk: "logs", diskMib: 60 });
  // A disk that has another one behind it gets another range, and needs room for both until it was copied.
  log.accept(set({ diskMib: 110, disk: "root" }));
  const former = [{ offsetMib: 0, diskMib: 100, untilMib: 470 }];
  expect(vm().spec).toMatchObject({
    diskMib: 470,
    disks: [{ offsetMib: 360, diskMib: 110, former }, { diskMib: 200 }, { offsetMib: 300, diskMib: 60 }],
  });
  expect(log.state.usage.get("n1")?.diskMib).toBe(370);
  log.accept({ kind: "vm-migrate", name: name("db"), to: "n2" });
  expect(vm().migration?.disk).toEqual({ to: "n2", state: "copying" });
  const { spec } = vm();
  const restored = { kind: "vm-create", uuid: "r", start: false, node: "n2", hasDisk: true } as const;
  expect(log.refuse({ ...restored, spec: { ...spec, name: name("r"), diskMib: 400 } })).toContain("behind the end");
  log.accept({ ...restored, spec: { ...spec, name: name("r") } });
  expect(vm("r").spec.disks).toEqual(spec.disks);
});

test("a detached disk stays with the VM until it is deleted, and a new one gets its port", () => {
  const db = name("db");
  const disk = "data";
  const add = { kind: "volume-add", name: db, disk: { name: disk, diskMib: 20 } } as const;
  const attach = { kind: "volume-attach", name: db, disk, isAttached: true } as const;
  const remove = { kind: "volume-delete", name: db, disk } as const;
  log.accept(add);
  log.accept({ ...add, disk: { name: "logs", diskMib: 5 } });
  expect(log.refuse(remove)).toContain("detach it first");
  expect(log.refuse({ ...attach, disk: "root", isAttached: false })).toContain("cannot be detached");
  for (const changed of [true, false]) expect(log.accept({ ...attach, isAttached: false })).toMatchObject({ changed });
  expect(vm().spec.disks?.[1]).toEqual({ name: disk, port: 1, offsetMib: 100, diskMib: 20, isDetached: true });
  expect(log.state.usage.get("n1")?.diskMib).toBe(125);
  log.accept(attach);
  expect(vm().spec.disks?.[1]).toEqual({ name: disk, port: 1, offsetMib: 100, diskMib: 20 });
  log.accept({ ...attach, isAttached: false });
  log.accept(remove);
  expect(log.refuse(attach)).toContain("NOT_FOUND");
  expect(log.state.usage.get("n1")?.diskMib).toBe(105);
  // Older copies of the volume have the former disk where it was, so its range is not used again.
  log.accept(add);
  expect(vm().spec.disks?.map(({ port, offsetMib }) => [port, offsetMib])).toEqual([
    [0, 0],
    [2, 120],
    [1, 125],
  ]);
});

test("a VM without a disk that ran gets its first one", () => {
  log.accept(create("bare", { driver: "qemu", node: "n1", memoryMib: 100 }));
  log.accept(report("bare", "running", 1, { node: "n1" }));
  log.accept({ kind: "volume-add", name: name("bare"), disk: { name: "data", diskMib: 10 } });
  expect(vm("bare")).toMatchObject({ disk: "absent", spec: { diskMib: 10, disks: [{ name: "data", offsetMib: 0 }] } });
});

test("a stopped VM gets another name, and keeps its disk and the copies of it", () => {
  const rename = { kind: "vm-rename", name: name("db"), newName: name("data") } as const;
  expect(log.refuse(rename)).toContain("only a stopped VM");
  log.accept({ kind: "vm-stop", name: name("db"), force: false });
  says("stopped");
  log.accept(worker("n2", { drivers: ["qemu", "process"] }));
  log.accept({ kind: "volume-found", name: name("db"), uuid: uuidFor("db"), node: "n2" });
  log.accept(create("taken"));
  expect(log.refuse({ ...rename, newName: name("taken") })).toContain("ALREADY_EXISTS");
  const { uuid, generation } = vm();
  log.accept(rename);
  expect(getVm(log.state, "db")).toBeUndefined();
  expect(vm("data")).toMatchObject({ uuid, generation, disk: "made", owner: "n1", spec: { name: "data" } });
  expect(listCopies(log.state)).toMatchObject([{ vm: "data", node: "n2" }]);
  expect(listCopies(log.state)[0]?.isForgotten).toBeUndefined();
  log.accept({ kind: "vm-start", name: name("data") });
  expect(log.state.usage.get("n1")?.diskMib).toBe(100);
  expect(digest(StateLog.restarted(log).state)).toBe(digest(log.state));
});

test("a stopped VM loses its ISO image, and boots from its disk", () => {
  const boot = { firmware: "bios", machine: "pc-q35-7.2" } as const;
  const manifest = { iso: { sha256: "1".repeat(64), bytes: 1 }, boot };
  log.accept({ kind: "image-add", name: name("installer"), digest: "2".repeat(64), manifest, node: "n1" });
  const eject = (vm: string): Command => ({ kind: "vm-set", name: name(vm), eject: true });
  expect(log.refuse(eject("db"))).toContain("VM db has no ISO image");
  log.accept(create("live", { driver: "qemu", node: "n1", image: name("installer"), memoryMib: 100 }));
  expect(log.refuse(eject("live"))).toContain("has no disk, and boots only from its ISO image");
  log.accept(create("box", { driver: "qemu", node: "n1", image: name("installer"), memoryMib: 100, diskMib: 10 }));
  log.accept(report("box", "running", 1, { node: "n1" }));
  expect(log.refuse(eject("box"))).toContain("can be removed when it has stopped");
  log.accept({ kind: "vm-stop", name: name("box"), force: false });
  log.accept(report("box", "stopped", 2, { node: "n1", exit }));
  log.accept(eject("box"));
  expect(vm("box").spec).toMatchObject({ image: "default", boot, diskMib: 10 });
  expect(vm("box").spec.imageDigest).toBeUndefined();
  log.accept(eject("box"));
  log.accept({ kind: "vm-delete", name: name("live") });
});

test("a VM with a folder of its worker boots like a PC, and does not move with its memory", () => {
  log.accept(worker("n2", { drivers: ["qemu"] }));
  const folders = [{ name: "data", path: "/srv/data" }];
  expect(log.refuse(create("plain", { driver: "qemu", node: "n1", folders }))).toContain(
    "default has a kernel of its own",
  );
  const boot = { firmware: "bios", machine: "pc-q35-7.2" } as const;
  log.accept(create("box", { driver: "qemu", node: "n1", memoryMib: 100, diskMib: 10, boot, folders }));
  log.accept(report("box", "running", 1, { node: "n1" }));
  const migrateLive = { kind: "vm-carry", name: name("box"), to: "n2", disk: true } as const;
  expect(log.refuse(migrateLive)).toContain("uses folders or devices of its worker");
});

test("a VM without a disk cannot be resized, and the refusal says how it gets one", () => {
  log.accept(create("web", { driver: "qemu", node: "n1", cpus: 1, memoryMib: 100, diskMib: 0 }));
  expect(log.refuse({ kind: "volume-grow", name: name("web"), diskMib: 10 })).toBe(
    "WRONG_STATE VM web has no disk; `blixard vm set --disk SIZE` gives it one",
  );
});
