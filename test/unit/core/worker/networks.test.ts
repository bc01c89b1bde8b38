import { beforeEach, expect, test } from "vitest";

import type { Command } from "../../../../src/core/state-machine/model/commands.ts";
import type { VmSpec } from "../../../../src/core/state-machine/model/records.ts";
import { networkPlans } from "../../../../src/core/worker/networks.ts";
import { create, StateLog, name, report, worker } from "../state-machine/state-log.ts";

let log: StateLog;
const publish = [{ protocol: "tcp", address: "0.0.0.0", port: 8_080, guestPort: 80 }] as const;

function start(vm: string, node: string, more: Partial<VmSpec> = {}): void {
  log.accept(create(vm, { driver: "qemu", node, nics: [{ network: "lan" }], ...more }));
  log.accept(report(vm, "running", 1, { node }));
}

/** Returns for each worker its networks, each with the peers and the guests. */
function overview(): readonly string[] {
  return ["n1", "n2", "n3", "n4"].map((node) =>
    networkPlans(log.state, node)
      .map((plan) => `${plan.name}: ${plan.peers.map((peer) => peer.node)}; ${plan.guests.map((guest) => guest.name)}`)
      .join(" | "),
  );
}

beforeEach(() => {
  log = StateLog.started(5);
  for (const number of [1, 2, 3, 4]) {
    const overlay = number === 4 ? { problem: "nftables is not installed" } : { address: `192.0.2.${number}` };
    log.accept({ ...worker(`n${number}`, { drivers: ["qemu"] }), overlay } as Command);
  }
  log.accept({ kind: "network-create", name: name("lan") });
  log.accept({ kind: "network-create", name: name("back"), internal: true });
});

test("a network is on the workers of its VMs, and with a published port on all that can take part", () => {
  expect(overview()).toEqual(["", "", "", ""]);
  start("db", "n1");
  start("web", "n3");
  expect(overview()).toEqual(["lan: n3; db", "", "lan: n1; web", ""]);
  start("www", "n3", { publish });
  expect(overview()).toEqual(["lan: n2,n3; db", "lan: n1,n3; ", "lan: n1,n2; web,www", ""]);
  expect(networkPlans(log.state, "n2")[0]).toMatchObject({
    serviceAddress: "10.100.0.1",
    workerRange: "10.100.128.0/17",
    self: { host: "192.0.2.2", address: "10.100.255.253" },
    ports: [{ ...publish[0], vm: "www", guestAddress: "10.100.0.4" }],
  });
});

test("the target of a live migration joins before the guest arrives, whose place changes only with its owner", () => {
  start("db", "n1");
  log.accept({ kind: "vm-carry", name: name("db"), to: "n2" });
  expect(overview()).toEqual(["lan: n2; db", "lan: n1; db", "", ""]);
  expect(networkPlans(log.state, "n2")[0]?.places).toEqual({ "52:56:0a:64:00:02": "192.0.2.1" });
});

test("a worker has the names of all networks of its guests, and ports lead to the first one", () => {
  start("store", "n2", { nics: [{ network: "back" }] });
  start("web", "n1", { nics: [{ network: "lan" }, { network: "back" }], publish });
  const [back, lan] = networkPlans(log.state, "n1");
  expect(lan?.names).toEqual({ lan: { web: "10.100.0.2" }, back: { store: "10.101.0.2", web: "10.101.0.3" } });
  expect([back?.ports.length, lan?.ports.length]).toEqual([0, 1]);
  expect(networkPlans(log.state, "n2")[0]?.guests).toMatchObject([{ name: "store", hasWayOut: false }]);
});

test("the network of the next start is ready before that start", () => {
  start("db", "n1");
  log.accept({ kind: "vm-set", name: name("db"), settings: { nics: [{ network: "back" }] } });
  expect(overview()[0]).toBe("back: ; db | lan: ; db");
});

test("a network without ports is on no worker while all its VMs are stopped", () => {
  log.accept(create("db", { driver: "qemu", node: "n1", nics: [{ network: "lan" }], start: false }));
  expect(overview()).toEqual(["", "", "", ""]);
  log.accept({ kind: "vm-start", name: name("db") });
  expect(overview()[0]).toBe("lan: ; db");
  log.accept({ kind: "vm-stop", name: name("db"), force: false });
  expect(overview()[0]).toBe("lan: ; db");
  const exit = { how: "host-stop", code: 0, signal: null } as const;
  log.accept(report("db", "stopped", log.state.vms.get("db")!.generation, { exit }));
  expect(overview()[0]).toBe("");
});
