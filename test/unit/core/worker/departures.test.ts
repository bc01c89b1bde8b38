/** Live drains, their dry runs, and the return of VMs (row W12). */

import { beforeEach, expect, test } from "vitest";
import { planDrain } from "../../../../src/core/state-machine/decisions/migrations/drain-plan.ts";
import { drainObstacles } from "../../../../src/core/state-machine/decisions/migrations/drain.ts";
import { pendingMigrations } from "../../../../src/core/state-machine/decisions/migrations/migration.ts";
import { isReturning } from "../../../../src/core/state-machine/decisions/migrations/origin.ts";
import type { Guest } from "../../../../src/core/state-machine/decisions/migrations/planned-move.ts";
import type { VmRecord } from "../../../../src/core/state-machine/model/records.ts";
import { digest } from "../../../../src/core/state-machine/state/state.ts";
import { Departures } from "../../../../src/core/worker/departures.ts";
import { StateLog, name } from "../state-machine/state-log.ts";
import { DrainedCluster, planned } from "./drained-cluster.ts";

let cluster: DrainedCluster;
let owners: Map<string, Departures>;
let nowMs: number;
let unreachable: string[];
let guestOf: (vm: VmRecord) => Guest;

beforeEach(() => {
  cluster = new DrainedCluster();
  owners = new Map();
  nowMs = 0;
  unreachable = [];
  guestOf = () => undefined;
});

const drain = (node = "n1") => cluster.log.accept({ kind: "worker-admin", node, admin: "draining", live: true });
const giveBack = (node = "n1") => cluster.log.accept({ kind: "worker-admin", node, admin: "active", returns: true });
const dryRun = (): readonly string[] =>
  planned(planDrain(cluster.state, "n1", { by: "operator", fallback: "restart" }), guestOf).map(
    ({ vm, action, to = "-", reason, waits }) => `${vm.spec.name} ${action} ${to} ${waits ?? reason}`.trim(),
  );

/** Lets a worker take a step, and returns its commands. */
function step(node = "n1"): readonly string[] {
  if (!owners.has(node)) owners.set(node, new Departures(node));
  const view = { state: cluster.state, nowMs, guestOf, isReachable: (other: string) => !unreachable.includes(other) };
  const { commands } = owners.get(node)!.step(view);
  for (const command of commands) cluster.log.accept(command);
  return commands.map(({ kind, name: vm }) => `${kind} ${vm}`);
}

test("a drain moves live what can and restarts the rest, as its dry run has said", () => {
  cluster.run("web");
  cluster.run("plain", { driver: "process" });
  cluster.run("idle", { start: false });
  cluster.run("paused");
  cluster.log.accept({ kind: "vm-pause", name: name("paused") });
  const before = digest(cluster.state);
  expect(dryRun()).toEqual([
    "idle offline n2",
    "paused blocked - VM paused is paused and cannot be moved without losing its memory",
    "plain restart n3 VM plain is run by the driver process, which does not support live migration",
    "web live n2",
  ]);
  expect(digest(cluster.state)).toBe(before);
  drain();
  expect(pendingMigrations(cluster.state)).toEqual([{ kind: "vm-migrate", name: "idle" }]);
  expect(step()).toEqual(["vm-migrate plain", "vm-carry web"]);
  expect(cluster.events()).toContain("n1 draining with live migrations");
});

test("a VM with a device is named before it restarts", () => {
  cluster.run("gpu", { diskMib: 10, boot: { firmware: "bios", machine: "pc-q35-7.2" }, devices: ["0000:01:00.0"] });
  expect(dryRun()).toEqual([expect.stringMatching(/^gpu restart n2 VM gpu uses folders or devices of its worker/)]);
});

test("a request without `live` restarts every VM, also in a live drain, and level 5 refuses the field", () => {
  cluster.run("web");
  drain();
  cluster.log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
  expect(step()).toEqual([]);
  expect(pendingMigrations(cluster.state)).toEqual([{ kind: "vm-migrate", name: "web" }]);
  cluster = new DrainedCluster(5);
  cluster.run("web");
  expect(drain).toThrow(/"live" is unknown/);
  expect(dryRun()).toEqual(["web restart n2 VM web: a drain at level 5 moves nothing live"]);
});

test("a dry run counts the room that earlier moves take, and a VM without room runs on", () => {
  for (const node of ["n2", "n3"]) cluster.register(node, 150);
  for (const vm of ["a", "b", "c"]) cluster.run(vm);
  expect(dryRun()).toEqual(["a live n2", "b live n3", expect.stringMatching(/^c blocked - .*only 50 of 100 MiB/)]);
  drain();
  expect(step()).toEqual(["vm-carry a", "vm-carry b"]);
  for (const vm of ["a", "b"]) cluster.arrive(vm);
  expect(step()).toEqual([]);
  expect(cluster.vm("c")).toMatchObject({ owner: "n1", desired: "running", generation: 1 });
  expect(drainObstacles(cluster.state, "n1", 5)).toMatchObject([{ reason: expect.stringMatching(/VM c: .*memory/) }]);
});

test("a VM that must be near another one follows it", () => {
  cluster.run("db", { labels: ["app=db"] });
  cluster.run("api", { place: { strategy: "most-available", near: ["app=db"] } });
  expect(dryRun()).toEqual(["api live n2", "db live n2"]);
  drain();
  expect([step(), step()]).toEqual([["vm-carry db"], ["vm-carry api"]]);
});

test("a guest that no worker can continue restarts, and one that is not described yet waits", () => {
  const guest = { version: "7.2.0", accelerator: "tcg", machine: "microvm", model: "max", uefiBytes: 0 } as const;
  const qemu = { version: "10.0.0", accelerator: "tcg", uefiBytes: 0, vendor: "v", processor: "p" };
  const lists = { machines: ["microvm"], models: ["max"], features: ["sse"] };
  for (const node of ["n2", "n3"]) cluster.register(node, 1_000, { qemu: { ...qemu, ...lists } });
  cluster.run("web");
  drain();
  guestOf = () => null;
  expect(step()).toEqual([]);
  guestOf = ({ generation }) => ({ ...guest, generation });
  expect(dryRun()).toEqual([expect.stringMatching(/^web restart n2 VM web cannot move live: worker n2 .*10\.0\.0/)]);
  expect(step()).toEqual(["vm-migrate web"]);
});

test("a move that fails is repeated to another worker after a pause, and never becomes a restart", () => {
  cluster.run("web");
  drain();
  const targets = Array.from({ length: 8 }, () => {
    expect(step()).toEqual(["vm-carry web"]);
    const { to } = cluster.vm("web").migration!;
    cluster.failMove("web");
    expect(step()).toEqual([]);
    nowMs += 60_000;
    return to;
  });
  expect(targets.slice(0, 2)).toEqual(["n2", "n3"]);
  expect(drainObstacles(cluster.state, "n1", 1)[0]?.reason).toMatch(/no route; its worker tries again/);
});

test("a VM leaves when its scheduled backup has ended, and the drain says what it waits for", () => {
  cluster.run("web");
  const report = cluster.beginBackup();
  drain();
  const waits = "VM web waits for the end of its backup";
  expect([step(), dryRun()]).toEqual([[], [`web live n2 ${waits}`]]);
  expect(drainObstacles(cluster.state, "n1", 1)).toMatchObject([{ reason: waits }]);
  cluster.log.accept(report);
  expect(step()).toEqual(["vm-carry web"]);
});

test("no VM moves to a worker whose daemon is away", () => {
  cluster.run("web");
  drain();
  unreachable = ["n2", "n3"];
  expect(step()).toEqual([]);
  unreachable = ["n2"];
  step();
  expect(cluster.vm("web").migration?.to).toBe("n3");
});

function drainAll(...vms: readonly string[]): void {
  drain();
  step();
  for (const vm of vms) cluster.arrive(vm);
}

test("VMs return only when asked, live, and one that would restart stays and says why", () => {
  cluster.register("n3", 50);
  cluster.run("web");
  cluster.run("plain", { driver: "process" });
  drainAll("web", "plain");
  cluster.log.accept({ kind: "worker-admin", node: "n1", admin: "active" });
  expect(step("n2")).toEqual([]);
  giveBack();
  expect(StateLog.restarted(cluster.log).state.displaced).toEqual(new Set(["web", "plain"]));
  expect(step("n2")).toEqual(["vm-carry web"]);
  cluster.arrive("web");
  expect(cluster.vm("web").owner).toBe("n1");
  expect(cluster.vm("web").origin).toBeUndefined();
  expect([step("n2"), step("n2")]).toEqual([["return-give-up plain"], []]);
  expect(cluster.events().at(-1)).toMatch(/^plain not-returned it does not return to n1: .*driver process/);
  giveBack();
  expect(isReturning(cluster.state, cluster.vm("plain"))).toBe(true);
});

test("a VM that is drained twice returns to its first worker, and one that an operator has moved does not", () => {
  for (const vm of ["a", "b"]) cluster.run(vm);
  cluster.register("n3", 50);
  drainAll("a", "b");
  cluster.register("n3");
  cluster.log.accept({ kind: "vm-carry", name: name("b"), to: "n3" });
  cluster.arrive("b");
  drain("n2");
  step("n2");
  cluster.arrive("a");
  giveBack();
  expect(step("n3")).toEqual(["vm-carry a"]);
  expect(cluster.vm("a").migration?.to).toBe("n1");
});

test("a return ends after five moves that have failed", () => {
  cluster.run("web");
  drainAll("web");
  giveBack();
  for (let attempt = 0; attempt < 5; attempt++) {
    nowMs += 60_000;
    expect(step("n2")).toEqual(["vm-carry web"]);
    cluster.failMove("web");
    step("n2");
  }
  expect(cluster.vm("web").origin?.stays?.reason).toMatch(/no route/);
});
