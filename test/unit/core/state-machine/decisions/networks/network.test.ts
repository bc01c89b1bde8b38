/** Networks, addresses and ports of the whole cluster in the replicated state (row W11). */

import { beforeEach, describe, expect, test } from "vitest";
import { planMigration } from "../../../../../../src/core/state-machine/decisions/migrations/migration-plan.ts";
import { planVm } from "../../../../../../src/core/state-machine/decisions/placement/plan.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { workerAddress } from "../../../../../../src/core/state-machine/model/networks/network-record.ts";
import type {
  Nic,
  PublishedPort,
  SpecPatch,
  WorkerOverlay,
} from "../../../../../../src/core/state-machine/model/records.ts";
import { shownAddresses } from "../../../../../../src/core/state-machine/model/networks/vm-network.ts";
import { digest, rowsOf, stateFromRows } from "../../../../../../src/core/state-machine/state/state.ts";
import { macOf } from "../../../../../../src/core/state-machine/model/networks/nic.ts";
import { create, StateLog, name, report, spec, worker } from "../../state-log.ts";

let log: StateLog;
const network = (text: string, settings: object = {}): Command => ({
  kind: "network-create",
  name: name(text),
  ...settings,
});
const lan = (address?: string): Nic[] => [{ network: "lan", ...(address && { addresses: [address] }) }];
const vm = (text: string, more: Parameters<typeof create>[1] = {}): Command =>
  create(text, { driver: "qemu", memoryMib: 1, start: false, nics: lan(), ...more });
const plain = (text: string, more: Parameters<typeof create>[1]): Command => vm(text, { nics: [{}], ...more });
const set = (text: string, settings: SpecPatch): Command => ({ kind: "vm-set", name: name(text), settings });
const nicsOf = (text: string) => log.state.vms.get(text)?.spec.nics;
const addressOf = (text: string) => shownAddresses(log.state.vms.get(text)!).join();
const says = (node: string, overlay: WorkerOverlay): Command => ({ kind: "worker-report", node, overlay });
const port = (address: string, number = 8_080): PublishedPort[] => [
  { protocol: "tcp", address, port: number, guestPort: 80 },
];
const office = { bridge: "br0", range: "10.0.0.0/24", pool: { first: "10.0.0.100", last: "10.0.0.102" } };

function remove(text: string): void {
  log.accept({ kind: "vm-delete", name: name(text) });
  const left = log.state.vms.get(text);
  if (left !== undefined) log.accept(report(text, "gone", left.generation, { node: left.owner }));
}

function start(text: string, more: Parameters<typeof create>[1] = {}): void {
  log.accept(vm(text, { start: true, node: "n1", ...more }));
  log.accept(report(text, "running", 1, { node: "n1" }));
}

beforeEach(() => {
  log = StateLog.started(5);
  for (const [at, node] of ["n1", "n2"].entries()) {
    const more = { bridges: ["br0"], overlay: { address: `192.0.2.${at + 1}` } };
    log.accept({ ...worker(node, { drivers: ["process", "qemu"] }), ...more } as Command);
  }
  log.accept(network("lan", { range: "10.100.0.0/28" }));
});

describe("networks", () => {
  test("get a free range, and a number that is never used again", () => {
    log.accept(network("a"));
    expect(log.state.networks.get("a")).toEqual({ name: "a", number: 2, range: "10.101.0.0/16" });
    log.accept({ kind: "network-delete", name: name("a") });
    log.accept(network("b"));
    expect(log.state.networks.get("b")).toEqual({ name: "b", number: 3, range: "10.101.0.0/16" });
  });

  test.each([
    [{ range: "10.0.0.0/8" }, /^INVALID_ARGUMENT .*way out/],
    [{ range: "10.100.0.0/16" }, /^CONFLICT .*overlaps 10.100.0.0\/28 of network lan/],
    [{ range: "10.5.0.1/24" }, /range around it is 10.5.0.0\/24/],
    [{ range: "10.5.0.0/29" }, /from 8 to 28/],
    [{ range: "0.0.0.0/0" }, /from 8 to 28/],
    [{ range: "127.1.0.0/16" }, /hosts have no addresses/],
    [{ range: "240.0.0.0/8" }, /hosts have no addresses/],
    [{ range: "fd00::/64" }, /must be an IPv4 address with/],
    [{ gateway: "10.0.0.1" }, /--gateway is only for a pool/],
    [{ project: "typo" }, /^NOT_FOUND/],
    [{ bridge: "br0", range: "10.0.0.0/24" }, /needs --range, and in --pool/],
    [{ ...office, encrypted: true }, /--encrypted is only for private networks/],
    [{ ...office, pool: { first: "10.0.0.0", last: "10.0.0.9" } }, /10.0.0.0 is not the address of a host/],
    [{ ...office, pool: { first: "10.0.0.9", last: "10.0.0.255" } }, /10.0.0.255 is not the address of a host/],
    [{ ...office, pool: { first: "10.0.0.9", last: "10.0.0.8" } }, /ends before it begins/],
    [{ ...office, gateway: "10.0.1.1" }, /10.0.1.1 is not the address of a host/],
    [{ ...office, gateway: "10.0.0.102" }, /pool contains the gateway/],
    [{ name: "lan" }, /^ALREADY_EXISTS/],
    [{ name: "user" }, /QEMU's user network/],
  ])("%j is refused", (settings, text) => {
    expect(log.refuse(network("a", settings))).toMatch(text);
  });

  test("one with VMs is not deleted, also while only a running process is in it", () => {
    const deletion: Command = { kind: "network-delete", name: name("lan") };
    start("a");
    log.accept(set("a", { nics: null }));
    expect(log.refuse(deletion)).toMatch(/^WRONG_STATE network lan is in use by 1 VM \(a\)/);
    log.accept({ kind: "vm-stop", name: name("a"), force: false });
    log.accept(report("a", "stopped", 2, { node: "n1" }));
    log.accept(deletion);
    expect(log.refuse(deletion)).toMatch(/^NOT_FOUND/);
  });

  test("one of a project admits only its VMs, and keeps them and the project", () => {
    log.accept({ kind: "project-create", name: name("shop"), limits: {} });
    log.accept(network("own", { project: "shop" }));
    const nics = [{ network: "own" }];
    expect(log.refuse(vm("a", { nics }))).toMatch(/only for VMs of project shop/);
    expect(log.refuse({ kind: "project-delete", name: name("shop") })).toMatch(/has the network own/);
    start("a", { nics, project: "shop" });
    for (const settings of [{ project: null }, { project: null, nics: null }])
      expect(log.refuse(set("a", settings))).toMatch(/only for VMs of project shop/);
    log.accept(vm("b", { nics, project: "shop" }));
    log.accept(set("b", { project: null, nics: null }));
  });

  test("a lower level refuses all of it as its own program does", () => {
    log = StateLog.started(4);
    expect(log.refuse(network("lan"))).toMatch(/unknown kind/);
    expect(log.refuse(vm("a"))).toMatch(/spec.nics."network" is unknown/);
    expect(log.refuse({ ...worker("n1"), overlay: { address: "192.0.2.1" } } as Command)).toMatch(/overlay/);
  });
});

describe("addresses", () => {
  test("are given in turn, a released one last, until the network is full", () => {
    for (const text of ["a", "b"]) log.accept(vm(text));
    log.accept(vm("named", { nics: lan("10.100.0.5") }));
    remove("a");
    const later = ["c", "d", "e", "f"];
    for (const text of later) log.accept(vm(text));
    expect(later.map(addressOf)).toEqual(["10.100.0.4", "10.100.0.6", "10.100.0.7", "10.100.0.2"]);
    expect(log.refuse(vm("g"))).toMatch(/^NO_CAPACITY network lan is full: VMs have all of its 6 addresses/);
    const restarted = stateFromRows(rowsOf(log.state));
    expect(digest(restarted)).toBe(digest(log.state));
    expect([restarted.networkVms, restarted.connected]).toEqual([log.state.networkVms, log.state.connected]);
  });

  test("a VM has a way out unless it has one already, or all its networks are internal", () => {
    log.accept(network("back", { internal: true }));
    const back = { network: "back" };
    const cases = { a: lan(), b: [back], c: [back, ...lan()], d: [{}, ...lan()], e: [...lan(), { bridge: "br0" }] };
    for (const [text, nics] of Object.entries(cases)) log.accept(vm(text, { nics }));
    expect(Object.keys(cases).map((text) => nicsOf(text)?.map((nic) => nic.network ?? nic.bridge ?? "user"))).toEqual([
      ["lan", "user"],
      ["back"],
      ["back", "lan", "user"],
      ["user", "lan"],
      ["lan", "br0"],
    ]);
    expect(macOf(nicsOf("a")![0]!, 0, "any")).toBe("52:56:0a:64:00:02");
  });

  test.each([
    [lan("10.100.0.2"), /^ALREADY_EXISTS .*10.100.0.2: VM a has it in network lan/],
    [lan("10.100.0.1"), /choose one from 10.100.0.2 to 10.100.0.7/],
    [lan("10.100.0.8"), /choose one from/],
    [lan("10.100.0.3/24"), /choose one from/],
    [lan("fd00::1"), /must be an IPv4 address/],
    [[{ network: "typo" }], /^NOT_FOUND there is no network typo/],
    [[...lan(), ...lan()], /in a network twice/],
    [[{ network: "lan", mac: "52:56:0a:64:00:05" }], /52:56/],
  ])("%j is refused", (nics, text) => {
    log.accept(vm("a"));
    expect(log.refuse(vm("b", { nics }))).toMatch(text);
    expect(planVm(log.state, spec("b", { driver: "qemu", nics: lan("10.100.0.2") })).fits).toBe(false);
  });

  test("a VM keeps its address through changes of settings, of its name and of its worker", () => {
    log.accept(vm("a", { node: "n1" }));
    expect(log.accept(set("a", { nics: lan() }))).toMatchObject({ changed: false });
    log.accept(network("back"));
    log.accept(set("a", { nics: [{ network: "back" }, ...lan()] }));
    log.accept({ kind: "vm-rename", name: name("a"), newName: name("b") });
    log.accept({ kind: "vm-migrate", name: name("b"), to: "n2" });
    const { uuid, generation, owner } = log.state.vms.get("b")!;
    if (owner === "n1") log.accept({ kind: "vm-switch", name: name("b"), uuid, generation });
    expect([log.state.vms.get("b")?.owner, addressOf("b")]).toEqual(["n2", "10.101.0.2,10.100.0.2"]);
    expect([...log.state.networkVms.get("lan")!]).toEqual(["b"]);
    expect(log.state.networks.get("back")?.lastAddress).toBe("10.101.0.2");
  });

  test("a running VM that gets another address has both until its next start", () => {
    start("a");
    log.accept(set("a", { nics: lan("10.100.0.7") }));
    for (const address of ["10.100.0.2", "10.100.0.7"])
      expect(log.refuse(vm("b", { nics: lan(address) }))).toMatch(/VM a has it/);
    log.accept({ kind: "vm-stop", name: name("a"), force: false });
    log.accept(report("a", "stopped", 2, { node: "n1" }));
    log.accept(vm("b", { nics: lan("10.100.0.2") }));
    expect(addressOf("a")).toBe("10.100.0.7");
  });

  test("a pool gives the settings of its bridge, and passes over addresses that VMs have there", () => {
    log.accept(network("office", { ...office, gateway: "10.0.0.1", dns: ["10.0.0.2"] }));
    log.accept(vm("fixed", { nics: [{ bridge: "br0", addresses: ["10.0.0.100/24"] }] }));
    const nics = [{ network: "office" }];
    log.accept(vm("a", { nics }));
    expect(nicsOf("a")).toEqual([
      { network: "office", bridge: "br0", addresses: ["10.0.0.101/24"], gateways: ["10.0.0.1"], dns: ["10.0.0.2"] },
    ]);
    expect(log.refuse(vm("b", { nics: [{ bridge: "br0", addresses: ["10.0.0.101/24"] }] }))).toMatch(/VM a has it/);
    expect(log.refuse(vm("b", { nics, publish: port("0.0.0.0") }))).toMatch(/cannot publish ports of a VM on a bridge/);
    log.accept(network("far", { bridge: "br1", range: "10.0.1.0/30", pool: { first: "10.0.1.1", last: "10.0.1.1" } }));
    expect(log.refuse(vm("b", { nics: [{ network: "far" }] }))).toMatch(/n1 .*has no bridge br1/);
  });
});

describe("published ports", () => {
  test("of a VM in a network are taken on every node, and only these", () => {
    log.accept(vm("a", { node: "n1", publish: port("127.0.0.1") }));
    expect(log.refuse(vm("b", { node: "n2", publish: port("0.0.0.0") }))).toMatch(/^ALREADY_EXISTS .*VM a has this/);
    expect(log.refuse(plain("b", { node: "n2", publish: port("127.0.0.1") }))).toMatch(/publishes tcp .* for VM a/);
    log.accept(vm("b", { publish: port("127.0.0.2") }));
    remove("a");
    for (const node of ["n1", "n2"]) log.accept(plain(`on-${node}`, { node, publish: port("127.0.0.1") }));
  });

  test("of a VM in a network do not keep that VM from moving", () => {
    log.accept(vm("a", { node: "n1", publish: port("0.0.0.0") }));
    expect(planMigration(log.state, log.state.vms.get("a")!, undefined)).toMatchObject({
      refusal: "",
      targets: ["n2", "n1"].map((node) => ({ name: node, refusal: "" })),
    });
    log.accept({ kind: "vm-migrate", name: name("a"), to: "n2" });
  });

  test("a VM cannot bring a port into a network that another VM has on any node", () => {
    for (const node of ["n1", "n2"]) log.accept(plain(`on-${node}`, { node, publish: port("127.0.0.1") }));
    expect(log.refuse(set("on-n1", { nics: lan() }))).toMatch(/VM on-n2 has this one/);
    log.accept(set("on-n1", { nics: lan(), publish: port("127.0.0.1", 8_081) }));
    expect(log.refuse(vm("a", { node: "n1", publish: port("127.0.0.1") }))).toMatch(/VM on-n2 has this one/);
  });
});

describe("workers", () => {
  const numbers = () => log.state.workers.keys().map((node) => log.state.workers.get(node)?.number);

  test("get the lowest free number, also if they were registered below level 5, and keep it", () => {
    log = StateLog.started(4);
    for (const node of ["n1", "n2", "n3"]) log.accept(worker(node, { drivers: ["qemu"] }));
    log.accept({ kind: "cluster-level", level: 5 });
    log.accept(network("lan"));
    expect(log.refuse(vm("a"))).toMatch(/has not reported yet/);
    for (const node of ["n2", "n1", "n2"]) log.accept(says(node, { address: "192.0.2.1" }));
    log.accept(worker("n1", { cpus: 1 }));
    expect(numbers()).toEqual([2, 1, undefined]);
    expect(workerAddress(log.state.networks.get("lan")!, log.state.workers.get("n1")!)).toBe("10.100.255.253");
    log.accept({ kind: "worker-remove", node: "n2" });
    log.accept(says("n3", { address: "192.0.2.3" }));
    expect(numbers()).toEqual([2, 1]);
  });

  test("that cannot take part get no VM of a network, and the refusal says why", () => {
    log.accept(says("n1", { problem: "it does not run as root" }));
    for (const text of ["a", "b"]) expect(log.accept(vm(text))).toMatchObject({ node: "n2" });
    log.accept(plain("c", { node: "n1" }));
    const migration: Command = { kind: "vm-migrate", name: name("a"), to: "n1" };
    for (const command of [vm("d", { node: "n1" }), set("c", { nics: lan() }), migration])
      expect(log.refuse(command)).toMatch(/^NO_CAPACITY .*cannot take part in networks: it does not run as root/);
  });

  test("never get the address of a VM", () => {
    for (let at = 3; at <= 8; at += 1)
      log.accept({ ...worker(`n${at}`, { drivers: ["qemu"] }), overlay: { address: `192.0.2.${at}` } } as Command);
    log.accept(vm("a", { node: "n7" }));
    expect(workerAddress(log.state.networks.get("lan")!, log.state.workers.get("n7")!)).toBe("10.100.0.8");
    expect(log.refuse(vm("b", { node: "n8" }))).toMatch(/too small for so many workers/);
  });

  test("one that cannot encrypt prevents an encrypted network, and later gets none of its VMs", () => {
    log.accept(network("safe", { encrypted: true }));
    log.accept(says("n2", { address: "192.0.2.2", noEncryption: "its kernel has no ESP" }));
    expect(log.refuse(network("a", { encrypted: true }))).toMatch(/on worker n2, its kernel has no ESP/);
    expect(log.refuse(vm("a", { node: "n2", nics: [{ network: "safe" }] }))).toMatch(/has no ESP/);
    log.accept(vm("a", { node: "n2" }));
  });
});
