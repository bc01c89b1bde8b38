/** New settings of a VM: what it reserves until its next start, what its moves need, and what is refused. */

import { beforeEach, expect, test } from "vitest";
import type { Command, VmSettings } from "../../../../../../src/core/state-machine/model/commands.ts";
import { healthOf } from "../../../../../../src/core/state-machine/model/vms/health.ts";
import {
  firstBootLevel,
  nicSlotLevel,
  patchLevel,
  pendingMoveLevel,
} from "../../../../../../src/core/state-machine/model/level.ts";
import type {
  HealthCheck,
  PublishedPort,
  SpecPatch,
  VmRecord,
} from "../../../../../../src/core/state-machine/model/records.ts";
import { describesProcess, pendingSettings } from "../../../../../../src/core/state-machine/model/vms/vm-size.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { digest } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

let log: StateLog;
const vm = (it = "web"): VmRecord => getVm(log.state, it)!;
const set = (settings: SpecPatch, more: VmSettings = {}, it = "web"): Command => ({
  kind: "vm-set",
  name: name(it),
  settings,
  ...more,
});
const port = (at: number, guestPort = 80): PublishedPort => ({
  protocol: "tcp",
  address: "127.0.0.1",
  port: at,
  guestPort,
});
const check = (at: number): HealthCheck => ({
  probe: { kind: "tcp", port: at },
  intervalMs: 100,
  timeoutMs: 10,
  threshold: 1,
});
const onBridge = { nics: [{ bridge: "br0", addresses: ["10.0.0.5/24"] }] };
const exit = { how: "host-stop", code: null, signal: null } as const;
const says = (observed: "starting" | "running" | "stopped") =>
  log.accept(report("web", observed, vm().generation, { node: "n1", exit: observed === "stopped" ? exit : null }));
const restart = () => log.accept({ kind: "vm-restart", name: name("web"), force: false });
const qemu = { driver: "qemu", node: "n1", memoryMib: 100 } as const;

function begin(level: number): void {
  log = StateLog.started(level);
  log.accept({
    ...worker("n1", { drivers: ["qemu", "process"], cpus: 8, memoryMib: 1_000, diskMib: 100 }),
    bridges: ["br0"],
  } as Command);
  log.accept(create("web", { ...qemu, publish: [port(8_080)] }));
  says("running");
}

beforeEach(() => begin(patchLevel));

test("until its next process runs, a VM has its old ports and reserves the new ones, too", () => {
  log.accept(set({ publish: [port(8_081)], priority: 3 }));
  expect(vm().spec).toMatchObject({ publish: [port(8_080)], priority: 3 });
  log = StateLog.restarted(log);
  for (const at of [8_080, 8_081])
    expect(log.refuse(create("other", { ...qemu, publish: [port(at)] }))).toContain(`${at} for VM web`);
  log.accept({ kind: "vm-pause", name: name("web") });
  log.accept(report("web", "paused", vm().generation, { node: "n1" }));
  log.accept(set({ memoryMib: 200 }));
  restart();
  says("starting");
  expect(log.refuse(set({ publish: null }))).toContain("publish can be changed when it runs or has stopped");
  expect(log.refuse(set({ startWithinMs: 9_000 }))).toContain("start-within can be changed");
  log.accept(set({ description: "shop" }));
  says("running");
  expect(vm().spec).toMatchObject({ publish: [port(8_081)], memoryMib: 200, priority: 3, description: "shop" });
  expect(vm().next).toBeUndefined();
  log.accept(create("other", { ...qemu, publish: [port(8_080)] }));
  expect(log.refuse(set({ publish: [port(8_080)] }))).toMatch(/^NO_CAPACITY .*8080 for VM other/);
  expect(digest(StateLog.restarted(log).state)).toBe(digest(log.state));
});

test("a new network needs its bridge and a free address, and decides where the VM can move", () => {
  log.accept(worker("n2", { drivers: ["qemu"] }));
  expect(log.refuse(set(onBridge))).toMatch(/^INVALID_ARGUMENT .*cannot publish ports of a VM on a bridge/);
  expect(log.refuse(set({ publish: null, network: { bridge: "br9" } }))).toContain("has no bridge br9");
  log.accept(set({ publish: null, ...onBridge }));
  expect(log.refuse(create("other", { ...qemu, ...onBridge }))).toContain("ALREADY_EXISTS");
  log.accept(create("other", qemu));
  expect(log.refuse(set(onBridge, {}, "other"))).toContain("ALREADY_EXISTS");
  expect(log.refuse({ kind: "vm-carry", name: name("web"), to: "n2" })).toContain("other settings at its next start");
  expect(log.refuse({ kind: "vm-migrate", name: name("web"), to: "n2" })).toContain("has no bridge br0");
  log.accept({ kind: "vm-stop", name: name("web"), force: true });
  says("stopped");
  expect(vm().spec).toMatchObject(onBridge);
  expect(log.state.publishing.size).toBe(0);
});

test("settings for the first boot are not pending, and from their level on they prevent no live migration", () => {
  const keys = set({ cloudInit: { sshKeys: ["ssh-ed25519 AAAA new"] } });
  const carry = { kind: "vm-carry", name: name("web"), to: "n2" } as const;
  begin(firstBootLevel - 1);
  log.accept(worker("n2", { drivers: ["qemu"] }));
  log.accept(keys);
  expect(pendingSettings(vm())).toEqual([]);
  expect(log.refuse(carry)).toContain("other settings at its next start");

  begin(firstBootLevel);
  log.accept(worker("n2", { drivers: ["qemu"] }));
  log.accept(keys);
  log.accept(set({ memoryMib: 200, publish: null }));
  expect(pendingSettings(vm())).toEqual(["memory", "publish"]);
  expect(log.refuse(carry)).toContain("other settings at its next start");
  log.accept(set({ publish: [port(8_080)] }));
  expect(log.refuse(carry)).toContain("other CPUs or memory");
  log.accept(set({ memoryMib: 100 }));
  log.accept(carry);
  // The target needs the same devices as the source, which may have no seed disk.
  expect(vm().spec.cloudInit).toBeUndefined();
});

test("a health check begins at once and without a result, unless its port comes with the next start", () => {
  expect(log.refuse(set({ health: check(443) }))).toContain("no published port leads");
  log.accept(set({ health: check(80) }));
  const found = { name: name("web"), uuid: uuidFor("web"), node: "n1", generation: 1, detail: "" };
  log.accept({ kind: "health-report", ...found, health: "healthy" });
  log.accept(set({ publish: [port(8_443, 443)], health: check(443) }));
  expect([vm().spec.health, healthOf(vm())]).toEqual([check(80), "healthy"]);
  log.accept(set({ health: { ...check(80), probe: { kind: "process" } } }));
  expect([vm().spec.health?.probe.kind, healthOf(vm())]).toEqual(["process", "unknown"]);
  expect(vm().next?.settings).toEqual({ publish: [port(8_443, 443)] });
});

test("disks are added, enlarged and attached together with other settings, or nothing changes", () => {
  const disk = (it: string, diskMib: number) => ({ name: it, diskMib });
  expect(log.refuse(set({ priority: 1 }, { volumes: [disk("a", 60), disk("b", 60)] }))).toContain("NO_CAPACITY");
  expect(vm().spec.priority).toBeUndefined();
  log.accept(set({}, { volumes: [disk("a", 10)] }));
  log.accept(set({}, { volumes: [disk("root", 20)] }));
  log.accept({ kind: "volume-attach", name: name("web"), disk: "a", isAttached: false });
  expect(log.refuse(set({}, { volumes: [disk("a", 5)] }))).toContain("cannot become smaller");
  expect(log.accept(set({}, { volumes: [disk("a", 10)] }))).toMatchObject({ changed: true });
  expect(vm()).toMatchObject({ disk: "absent", spec: { diskMib: 30 } });
  expect(vm().spec.disks).toEqual([
    { name: "a", port: 1, offsetMib: 0, diskMib: 10 },
    { name: "root", port: 0, offsetMib: 10, diskMib: 20 },
  ]);
  expect(log.accept(set({}, { volumes: [disk("a", 10)] }))).toMatchObject({ changed: false });
});

test("a kernel replaces a kernel and stays in the catalogue, but no image replaces a disk", () => {
  const blob = { sha256: "1".repeat(64), bytes: 1 };
  const add = (image: string, digit: string, manifest: object) =>
    log.accept({ kind: "image-add", name: name(image), digest: digit.repeat(64), manifest, node: "n1" } as Command);
  add("newer", "a", { kernel: blob, initrd: blob, memoryMib: 150 });
  add("debian", "b", { disk: blob, boot: { firmware: "bios", machine: "pc-q35-7.2" } });
  expect(log.refuse(set({ image: name("nothing") }))).toContain("NOT_FOUND");
  expect(log.refuse(set({ image: name("debian") }))).toMatch(/^CONFLICT .*create a second VM/);
  expect(log.refuse(set({ image: name("newer") }))).toContain("150 MiB");
  log.accept(set({ image: name("newer"), memoryMib: 150 }));
  expect(vm().next?.settings).toEqual({ image: "newer", imageDigest: "a".repeat(64) });
  expect(log.refuse({ kind: "image-remove", name: name("newer"), force: false })).toContain("web");
  log.accept(create("box", { ...qemu, image: name("debian") }));
  expect(log.refuse(set({ image: name("newer"), memoryMib: 150 }, {}, "box"))).toContain("CONFLICT");
});

test("no image replaces a disk that boots alike", () => {
  const manifest = { disk: { sha256: "1".repeat(64), bytes: 1 }, boot: { firmware: "bios", machine: "pc-q35-7.2" } };
  for (const image of ["a", "b"])
    log.accept({ kind: "image-add", name: name(image), digest: image.repeat(64), manifest, node: "n1" } as Command);
  log.accept(create("box", { ...qemu, image: name("a") }));
  expect(log.refuse(set({ image: name("b") }, {}, "box"))).toMatch(/^CONFLICT/);
  log.accept(set({ image: name("a") }, {}, "box"));
});

test("the trace has the priority and the time for a start when they change", () => {
  log.accept(set({ priority: 7, startWithinMs: 9_000 }));
  expect(log.vmChanges).toMatchObject([{ size: { cpus: 1, memoryMib: 100, priority: 7, ttlMs: 9_000 } }]);
  log.accept(set({ description: "shop" }));
  expect(log.vmChanges).toEqual([]);
  expect(log.refuse(set({ bootDeadlineMs: 10_000 }))).toContain("before its boot deadline");
});

test("fields that must stay, and everything below the level, are refused", () => {
  for (const patch of [{ driver: "process" }, { diskMib: 1 }, { name: "www" }, { cpus: null }, { cpus: 0 }])
    expect(log.refuse(set(patch as SpecPatch))).toContain("INVALID_ARGUMENT");
  expect(log.refuse(set({}, {}, "task/t"))).toContain("a task does not change");
  begin(patchLevel - 1);
  expect(log.refuse(set({ priority: 1 }))).toContain('"settings" is unknown');
  expect(log.refuse({ kind: "vm-set", name: name("service/api"), cpus: 1 })).toContain("INVALID_ARGUMENT");
  expect(log.refuse({ kind: "vm-set", name: name("web"), diskMib: 8 })).toContain("WRONG_STATE");
});

test("from level 10 on, a VM with pending settings moves live to a worker that can hold both, and they stay pending", () => {
  begin(pendingMoveLevel);
  const bridged = (node: string, memoryMib: number, bridges: readonly string[]) =>
    log.accept({ ...worker(node, { drivers: ["qemu"], cpus: 8, memoryMib }), bridges } as Command);
  bridged("n2", 1_000, ["br9"]);
  bridged("n3", 150, ["br0"]);
  log.accept(set({ publish: null, ...onBridge, memoryMib: 200 }));
  const carry = (to?: string) => ({ kind: "vm-carry", name: name("web"), ...(to && { to }) }) as const;
  expect(log.refuse(carry("n2"))).toContain("has no bridge br0");
  expect(log.refuse(carry("n3"))).toMatch(/^NO_CAPACITY/);
  restart();
  says("running");
  log.accept(set({ nics: null, memoryMib: 100 }));
  expect(log.refuse(carry("n2"))).toContain("has no bridge br0");
  expect(log.refuse(carry("n3"))).toMatch(/^NO_CAPACITY/);
  bridged("n3", 200, ["br0"]);
  log.accept(carry());
  const { uuid, generation, migration } = vm();
  log.accept({ kind: "vm-hand-over", name: name("web"), uuid, generation, node: "n3", move: migration!.sinceIndex });
  log.accept(report("web", "running", generation + 1, { node: "n3" }));
  expect(vm()).toMatchObject({ owner: "n3", spec: { ...onBridge, memoryMib: 200 } });
  expect(pendingSettings(vm())).toEqual(expect.arrayContaining(["memory", "network"]));
  expect(describesProcess(vm(), generation + 1)).toBe(true);
  restart();
  log.accept(report("web", "running", vm().generation, { node: "n3" }));
  expect([vm().spec.memoryMib, vm().next]).toEqual([100, undefined]);
});

test("a restored VM keeps its ancestors, and the slots of its interfaces when one of them goes", () => {
  begin(nicSlotLevel);
  const nics = [5, 6].map((last) => ({ bridge: "br0", addresses: [`10.0.0.${last}/24`] }));
  const copy = { ...qemu, start: false, nics, restoredFrom: ["uuid-web"] };
  expect(log.refuse(create("copy", { ...copy, nicSlots: [1, 1] }))).toContain("needs a slot of its own");
  log.accept(create("copy", { ...copy, nicSlots: [0, 2] }));
  log.accept(set({ nics: nics.slice(1) }, {}, "copy"));
  expect(vm("copy").spec).toMatchObject({ nicSlots: [2], restoredFrom: ["uuid-web"] });
});

test("a live migration records the disks that the guest has", () => {
  begin(pendingMoveLevel);
  log.accept(worker("n2", { drivers: ["qemu"] }));
  const layout = { diskMib: 0 };
  log.accept({ kind: "vm-carry", name: name("web"), to: "n2", layout });
  expect(vm().migration).toMatchObject({ to: "n2", live: true, layout });
});
