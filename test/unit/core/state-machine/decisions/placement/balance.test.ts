/** The moves that even out memory (row W13). */

import { beforeEach, expect, test } from "vitest";
import { planBalance } from "../../../../../../src/core/state-machine/decisions/placement/balance.ts";
import type { VmSpec } from "../../../../../../src/core/state-machine/model/records.ts";
import { digest } from "../../../../../../src/core/state-machine/state/state.ts";
import { DrainedCluster, planned } from "../../../worker/drained-cluster.ts";

let cluster: DrainedCluster;
const plan = (most = 10) => planned(planBalance(cluster.state, most));
const moves = (): readonly string[] => plan().moves.map(({ vm, to }) => `${vm.spec.name} ${to}`);

beforeEach(() => {
  cluster = new DrainedCluster();
});

test("a new worker gets a few VMs, the log accepts each move, and a second plan is empty", () => {
  for (const node of ["n1", "n2"]) for (const at of [1, 2, 3]) cluster.run(`${node}-${at}`, { node, memoryMib: 200 });
  const before = digest(cluster.state);
  const { moves: planned, after, isEven } = plan();
  expect(digest(cluster.state)).toBe(before);
  expect([moves(), after.map(({ usedMib }) => usedMib), isEven]).toEqual([
    ["n1-1 n3", "n2-1 n3"],
    [400, 400, 400],
    true,
  ]);
  expect(plan(1)).toMatchObject({ moves: [{ to: "n3" }], isEven: false });
  for (const { vm, command } of planned) {
    cluster.log.accept(command!);
    cluster.arrive(vm.spec.name);
  }
  expect(moves()).toEqual([]);
});

test("shares count, not sizes, and a move that only shifts the load is not made", () => {
  cluster.run("large", { memoryMib: 600 });
  expect(plan()).toMatchObject({ moves: [], isEven: false });
  cluster.register("n3", 4_000);
  expect(moves()).toEqual(["large n3"]);
});

const strategy = "most-available";
test.each<readonly [string, Partial<VmSpec>, Partial<VmSpec>]>([
  ["cannot move live", { driver: "process" }, {}],
  ["is packed", { place: { strategy: "bin-pack" } }, {}],
  ["must be near another", { place: { strategy, near: ["app=x"] } }, { labels: ["app=x"] }],
  ["prefers to be near another", { place: { strategy, preferNear: ["app=x"] } }, { labels: ["app=x"] }],
  ["is needed by another", { labels: ["app=x"] }, { place: { strategy, near: ["app=x"] } }],
  ["must avoid the VMs of the others", { place: { strategy, apart: ["app=there"] } }, {}],
  ["prefers to avoid them", { place: { strategy, preferApart: ["app=there"] } }, {}],
  ["is unwanted there", { labels: ["app=noisy"] }, {}],
  ["prefers its zone", { place: { strategy: "locality", label: "zone=a" } }, {}],
])("a VM stays that %s", (_, own, other) => {
  cluster.register("n1", 1_000, { labels: ["zone=a"] });
  const neighbour = { labels: ["app=there"], place: { strategy, preferApart: ["app=noisy"] } } as const;
  for (const node of ["n2", "n3"]) cluster.run(`on-${node}`, { node, memoryMib: 10, ...neighbour });
  const vms = [["held", { memoryMib: 300, ...own }] as const, ["fixed", { driver: "process", ...other }] as const];
  for (const [vm, spec] of other.labels === undefined ? vms : vms.reverse()) cluster.run(vm, spec);
  cluster.run("free");
  expect(moves()).toEqual(["free n2"]);
});

test("a drained worker gets no VM", () => {
  for (const vm of ["a", "b"]) cluster.run(vm, { memoryMib: 300 });
  cluster.log.accept({ kind: "worker-admin", node: "n2", admin: "draining" });
  expect(moves()).toEqual(["a n3"]);
});
