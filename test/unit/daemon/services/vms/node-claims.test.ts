/** No VM gets a port or an address of a node (row W11). */

import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { bridgeAddressLevel, poolLevel } from "../../../../../src/core/state-machine/model/level.ts";
import type { PublishedPort, SpecPatch } from "../../../../../src/core/state-machine/model/records.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import {
  type KnownNodes,
  refuseNodeClaims,
  refuseNodeInPool,
} from "../../../../../src/daemon/services/vms/node-claims.ts";
import { networkPlans, withoutDaemonPorts } from "../../../../../src/core/worker/networks.ts";
import { create, StateLog, name, worker } from "../../../core/state-machine/state-log.ts";

/** Returns a cluster with a private network, and a pool that contains its worker and its name server. */
function clusterAt(level: number): StateLog {
  const log = StateLog.started(level);
  log.accept({ ...worker("n1", { drivers: ["qemu"] }), bridges: ["br0"], overlay: { address: "10.0.0.5" } } as Command);
  const pool = { range: "10.0.0.0/24", pool: { first: "10.0.0.5", last: "10.0.0.9" }, dns: ["10.0.0.6"] };
  log.accept({ kind: "network-create", name: name("office"), bridge: "br0", ...pool });
  log.accept({ kind: "network-create", name: name("lan"), range: "10.1.0.0/24" });
  return log;
}

const nodes: KnownNodes = {
  state: clusterAt(poolLevel).state,
  members: [
    { name: "n1", address: "one.example:7001" },
    { name: "n2", address: "10.1.0.2:7002" },
    { name: "n3", address: "[fd00::3]:7003" },
  ],
  config: { listen: "0.0.0.0:7000", metrics: "127.0.0.1:9100", diskPorts: { first: 7200, last: 7299 } },
};
const published = (port: number, more: Partial<PublishedPort> = {}): PublishedPort => ({
  protocol: "tcp",
  address: "127.0.0.1",
  port,
  guestPort: 80,
  ...more,
});
const give = (settings: SpecPatch) => () => refuseNodeClaims(nodes, "web", settings);

test.for([
  ["tcp", 7001, "the daemon of node n1"],
  ["tcp", 7003, "the daemon of node n3"],
  ["tcp", 7000, "this daemon"],
  ["tcp", 9100, "this daemon"],
  ["tcp", 7200, "--disk-ports"],
  ["tcp", 7299, "--disk-ports"],
  ["udp", 7100, "private networks"],
  ["udp", 7101, "private networks"],
] as const)("%s port %i is refused, but not with the other protocol", ([protocol, port, why]) => {
  expect(give({ publish: [published(8080), published(port, { protocol })] })).toThrow(why);
  expect(give({ publish: [published(port, { protocol: protocol === "tcp" ? "udp" : "tcp" })] })).not.toThrow();
});

test("the address of a node is refused on a bridge in every form, but not in a private network", () => {
  expect(give({ network: { bridge: "br0", address: "10.1.0.2/24" } })).toThrow("node n2 has it");
  expect(give({ nics: [{ bridge: "br0", addresses: ["fd00:0::3/64"] }] })).toThrow("node n3 has it");
  expect(give({ nics: [{ network: name("office"), addresses: ["10.0.0.5"] }] })).toThrow("node n1 has it");
  expect(give({ nics: [{ network: name("lan"), addresses: ["10.1.0.2"] }], publish: null })).not.toThrow();
  expect(give({ nics: [{ bridge: "br0", addresses: ["10.0.0.7/24"] }] })).not.toThrow();
});

test("a new pool cannot contain a node", () => {
  expect(() => refuseNodeInPool(nodes, "10.1.0.2", "10.1.0.9")).toThrow("10.1.0.2, the address of node n2");
  expect(() => refuseNodeInPool(nodes, "10.1.0.3", "10.1.0.9")).not.toThrow();
});

test.for([
  [poolLevel - 1, "10.0.0.5/24"],
  [poolLevel, "10.0.0.7/24"],
] as const)("at level %i, a pool that begins with a worker and a name server gives %s", ([level, address]) => {
  const log = clusterAt(level);
  log.accept(create("web", { driver: "qemu", nics: [{ network: name("office") }] }));
  expect(getVm(log.state, "web")?.spec.nics?.[0]?.addresses).toEqual([address]);
});

test("a network does not get a port that a VM has already, if the daemon listens there", () => {
  const log = clusterAt(poolLevel);
  const publish = [published(7000), published(7000, { protocol: "udp" }), published(8080)];
  log.accept(create("web", { driver: "qemu", nics: [{ network: name("lan") }], publish }));
  const counts = (host: string): readonly number[] => {
    const { plan, withheld } = withoutDaemonPorts(networkPlans(log.state, "n1")[0]!, [{ host, port: 7000 }]);
    return [plan.ports.length, withheld.length];
  };
  for (const host of ["127.0.0.1", "0.0.0.0", "::", "one.example"]) expect(counts(host)).toEqual([2, 1]);
  expect(counts("10.0.0.5")).toEqual([3, 0]);
});

test("no VM gets an address that a worker has on its bridge, until the worker gives it up", () => {
  const log = clusterAt(bridgeAddressLevel);
  const bridgeAddresses = [
    { bridge: "br0", address: "10.0.0.7" },
    { bridge: "br1", address: "10.0.0.8" },
  ];
  const report = { kind: "worker-report", node: "n1", bridgeAddresses } as const;
  expect(clusterAt(bridgeAddressLevel - 1).refuse(report)).toContain("bridgeAddresses");
  log.accept(report);
  log.accept({ ...worker("n1", { drivers: ["qemu"] }), bridges: ["br0", "br1"] } as Command);
  log.accept(create("web", { driver: "qemu", nics: [{ network: name("office") }] }));
  expect(getVm(log.state, "web")?.spec.nics?.[0]?.addresses).toEqual(["10.0.0.8/24"]);

  const giveOn = (bridge: string) => () =>
    refuseNodeClaims({ ...nodes, state: log.state }, "db", { nics: [{ bridge, addresses: ["10.0.0.7/24"] }] });
  expect(giveOn("br0")).toThrow("node n1 has it");
  expect(giveOn("br1")).not.toThrow();
  log.accept({ ...report, bridgeAddresses: [] });
  expect(giveOn("br0")).not.toThrow();
});
