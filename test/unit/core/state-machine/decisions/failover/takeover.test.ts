/** What the worker of a replica needs to take over its VM (row D5). */

import { expect, test } from "vitest";
import { isProtected, takeoverProblem } from "../../../../../../src/core/state-machine/decisions/failover/takeover.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import type { ImageManifest } from "../../../../../../src/core/state-machine/model/vms/image-record.ts";
import { takeoverLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import type { VmSpec } from "../../../../../../src/core/state-machine/model/records.ts";
import { getVm, listWorkers, replicaOf } from "../../../../../../src/core/state-machine/state/query.ts";
import { workerView } from "../../../../../../src/daemon/services/views.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";
import { textOf } from "../../../../../../src/core/state-machine/texts/wording.ts";

const db = name("db");
const uuid = uuidFor("db");
const digest = "a".repeat(64);
const blob = { sha256: "1".repeat(64), bytes: 10 };
const publish = [{ protocol: "tcp", address: "0.0.0.0", port: 80, guestPort: 80 }] as const;
const uefi = { firmware: "uefi", machine: "pc-q35-7.2" } as const;
const qemu = {
  version: "7.2.22",
  accelerator: "kvm",
  machines: [uefi.machine],
  uefiBytes: 0,
  vendor: "GenuineIntel",
  processor: "Xeon",
  models: ["qemu64-v1"],
  features: ["lm"],
};
const withCopy = { node: "n1", diskMib: 100, driver: "qemu", replicas: 2 } as const;
const register = (node: string, more: object = {}) =>
  ({ ...worker(node, { drivers: ["qemu"] }), bridges: ["br0"], ...more }) as Command;

/** Returns a cluster in which `db` runs on n1, with a copy in sync on n2. */
function clusterWith(spec: Partial<VmSpec> = {}, manifest?: ImageManifest, level = takeoverLevel) {
  const log = StateLog.started(level);
  for (const node of ["n1", "n2"]) log.accept(register(node));
  if (manifest !== undefined) log.accept({ kind: "image-add", name: name("app"), digest, manifest, node: "n1" });
  log.accept(create("db", { ...withCopy, ...(manifest && { image: name("app") }), ...spec }));
  const owner = { name: db, uuid, node: "n1" };
  log.accept({ kind: "volume-made", ...owner, made: true });
  log.accept(report("db", "running", 1));
  log.accept({ kind: "volume-in-sync", ...owner, since: replicaOf(log.state, uuid)!.sinceIndex });
  const vm = () => getVm(log.state, "db")!;
  const failOver = () => {
    log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 1, killBudgetMs: 1 });
    log.accept({ kind: "lease-expire", node: "n1", epoch: log.index });
    return log.run({ kind: "vm-reassign", name: db, uuid, from: "n1", generation: vm().generation });
  };
  return {
    log,
    failOver,
    protection: () => isProtected(log.state, vm()) || textOf(takeoverProblem(log.state, vm()) ?? ""),
  };
}

test.for([
  ["kernel", { kernel: blob, initrd: blob }],
  ["ISO", { iso: blob, boot: uefi }],
] as const)("a copy protects a VM with a %s image only while its worker holds the image", ([, manifest]) => {
  const { log, protection } = clusterWith({}, manifest);
  expect(protection()).toBe("has not fetched the image app yet");
  log.accept({ kind: "image-hold", name: name("app"), digest, node: "n2", held: true });
  expect(protection()).toBe(true);
  log.accept({ kind: "image-remove", name: name("app"), force: true });
  expect(protection()).toContain("removed from the catalogue");
});

test("a VM that boots from its own disk needs no image", () => {
  expect(clusterWith({}, { disk: blob, boot: uefi }).protection()).toBe(true);
});

test.for([
  ["has no bridge br0", { nics: [{ bridge: "br0" }] }, { bridges: ["br1"] }],
  ["has no firmware for UEFI", { boot: uefi }, { qemu }],
  ["lacks the machine", { boot: uefi }, { qemu: { ...qemu, machines: ["microvm"] } }],
  ["offers 1 CPU and", { cpus: 2 }, { cpus: 1 }],
  ["and 100 MiB memory in all", {}, { memoryMib: 100 }],
  ["lacks the driver qemu", {}, { drivers: ["process"] }],
] as const)("a copy is no protection if its worker %s", ([text, spec, offer]) => {
  const { log, protection } = clusterWith(spec);
  expect(protection()).toBe(true);
  log.accept(register("n2", offer));
  expect(protection()).toContain(text);
});

test("a new copy goes to no worker without the firmware, and to a small one only if there is no other", () => {
  const { log } = clusterWith();
  log.accept(register("n2", { qemu }));
  expect(log.refuse(create("pc", { ...withCopy, boot: uefi }))).toContain("has no firmware for UEFI");
  log.accept(register("n2", { cpus: 1, memoryMib: 9_000 }));
  log.accept(register("n3"));
  log.accept(create("filler", { node: "n3", driver: "qemu", cpus: 8 }));
  log.accept(create("wide", { ...withCopy, cpus: 2 }));
  expect(log.state.replicaHolders.get(uuidFor("wide"))).toBe("n3");
});

test("no other VM gets a port that a replica needs on its worker", () => {
  const { log, failOver } = clusterWith({ publish });
  const kept = "keeps tcp 0.0.0.0:80 for VM db";
  expect(log.refuse(create("web", { node: "n2", driver: "qemu", publish }))).toContain(kept);
  log.accept(create("web", { node: "n2", driver: "qemu", start: false }));
  expect(log.refuse({ kind: "vm-set", name: name("web"), settings: { publish } })).toContain(kept);
  log.accept(register("n3"));
  expect(log.refuse(create("other", { ...withCopy, node: "n3", publish }))).toContain(kept);
  expect(failOver().ok).toBe(true);
});

test("below the level, a VM that takes the port leaves the copy without effect, which is shown", () => {
  const { log, protection } = clusterWith({ publish }, undefined, takeoverLevel - 1);
  log.accept(create("web", { node: "n2", driver: "qemu", publish }));
  expect(protection()).toBe("publishes tcp 0.0.0.0:80 for VM web");
});

test("of two copies from below the level that have the same port, one takes over", () => {
  const { log, failOver } = clusterWith({ publish }, undefined, takeoverLevel - 1);
  log.accept(register("n3"));
  log.accept(create("other", { ...withCopy, node: "n3", publish }));
  log.accept({ kind: "cluster-level", level: takeoverLevel });
  expect(failOver().ok).toBe(true);
});

const enlargements = (diskMib: number): readonly Command[] => [
  { kind: "volume-grow", name: db, diskMib },
  { kind: "volume-add", name: db, disk: { name: "data", diskMib: diskMib - 100 } },
  { kind: "vm-set", name: db, diskMib },
  { kind: "vm-set", name: db, volumes: [{ name: "data", diskMib: diskMib - 100 }] },
];

test.for([0, 1, 2, 3])("disks grow only within the room of the copy's worker, and reserve it: command %i", (at) => {
  const { log, protection } = clusterWith();
  log.accept(register("n2", { diskMib: 150 }));
  expect(log.refuse(enlargements(151)[at]!)).toMatch(/^NO_CAPACITY .* needs 51 MiB more, and its worker n2 has 50 MiB/);
  log.accept(enlargements(150)[at]!);
  expect([log.state.usage.get("n2")?.diskMib, protection()]).toEqual([150, true]);
});

test("a disk that loses its replica in the same command needs no room for it", () => {
  const { log } = clusterWith();
  log.accept(register("n2", { diskMib: 100 }));
  log.accept({ kind: "vm-set", name: db, diskMib: 200, settings: { replicas: 1 } });
  expect(log.state.usage.get("n2")?.diskMib).toBe(100);
});

test("a worker that offers less than is in use can be listed, and its copy takes over", () => {
  const { log, failOver } = clusterWith();
  log.accept(register("n1", { memoryMib: 1 }));
  log.accept(register("n2", { diskMib: 50 }));
  expect(listWorkers(log.state).map(workerView)).toMatchObject([{ freeMemoryMib: 0 }, { freeDiskMib: 0 }]);
  expect(failOver().ok).toBe(true);
});
