import { expect, test } from "vitest";
import { ownDetours } from "../../../../../../src/core/state-machine/decisions/networks/data-address.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { dataNetworkLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { wallPlan } from "../../../../../../src/core/worker/node-wall.ts";
import { wallRules } from "../../../../../../src/drivers/qemu/network/node-wall.ts";
import { name, StateLog } from "../../state-log.ts";

const at = (last: number): string => `198.51.100.${last}:7100`;
const set = (wanted: Record<string, number | null>): Command => ({
  kind: "data-addresses",
  changes: Object.entries(wanted).map(([node, last]) => ({
    node,
    name: name(node),
    ...(last && { address: at(last) }),
  })),
});
const report = (last: number, found: object): Command => ({
  kind: "data-report",
  node: `n${last}`,
  address: at(last),
  ...found,
});

function started(): StateLog {
  const log = StateLog.started(dataNetworkLevel);
  log.accept(set({ n1: 1, n2: 2, n3: 3 }));
  return log;
}

test("a cluster below the level has no data addresses", () => {
  expect(StateLog.started(dataNetworkLevel - 1).refuse(set({ n1: 1 }))).toMatch(/^INVALID_ARGUMENT/);
});

test("two nodes never have the same address, but can exchange theirs", () => {
  const log = started();
  expect(log.refuse(set({ n1: 2 }))).toMatch(/^CONFLICT/);
  log.accept(set({ n1: 2, n2: 1, n3: null }));
  const { dataAddresses } = StateLog.restarted(log).state;
  expect(["n1", "n2", "n3"].map((node) => dataAddresses.get(node)?.address)).toEqual([at(2), at(1), undefined]);
});

test("a late report brings no former address back", () => {
  const log = started();
  log.accept(set({ n1: null, n2: 9 }));
  for (const last of [1, 2]) log.accept(report(last, { isUnbound: true }));
  expect(["n1", "n2"].map((node) => log.state.dataAddresses.get(node))).toEqual([undefined, { address: at(9) }]);
});

test("if the link of one node fails, only that node has the trouble", () => {
  const log = started();
  for (const last of [1, 2]) log.accept(report(last, { detours: ["n3"] }));
  const detours = () => ["n1", "n2", "n3"].map((node) => ownDetours(log.state, node));
  expect(detours()).toEqual([["n3"], ["n3"], []]);
  log.accept(report(3, { detours: ["n1", "n2"] }));
  expect(detours()).toEqual([[], [], ["n1", "n2"]]);
});

test("guests are refused at a data address also during the trial of an upgraded cluster", () => {
  const nodes = [{ id: "n1", name: "n1", addresses: ["192.0.2.1", "198.51.100.1"], dataHost: "198.51.100.1" }];
  const plan = { ...wallPlan(started().state, nodes, 0), isEnforced: false };
  const parts = { groups: "1", linkMark: "2", resolverRules: [], admitsCeph: false, exemptUsers: [] };
  const { script } = wallRules("inet wall", plan, parts);
  expect(script).toMatch(/daddr \{ 198.51.100.1 \} reject\s+goto passed/);
});
