import { describe, expect, test } from "vitest";
import { networkFields, parseNic } from "../../../../../../src/client/settings/network.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { getVm, getWorker } from "../../../../../../src/core/state-machine/state/query.ts";
import type { Name, Nic, VmNetwork } from "../../../../../../src/core/state-machine/model/records.ts";
import { networkLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { addressesOf } from "../../../../../../src/core/state-machine/model/networks/vm-network.ts";
import { create, StateLog, worker } from "../../state-log.ts";

const register = (node: string, bridges?: readonly string[]): Command =>
  ({ ...worker(node, { drivers: ["process", "qemu"] }), ...(bridges === undefined ? {} : { bridges }) }) as Command;
const on = (bridge: string, more: Partial<VmNetwork> = {}) => ({
  driver: "qemu" as const,
  network: { bridge, ...more },
});

describe("a VM on a bridge", () => {
  test("is placed only on workers that have the bridge by their latest report", () => {
    const log = StateLog.started();
    log.accept(register("n1"));
    expect(log.refuse(create("a", on("br0")))).toMatch(/^NO_CAPACITY .*n1 .*has no bridge br0/);
    log.accept(register("n2", ["lan", "br0"]));
    expect(getWorker(log.state, "n2")?.worker.bridges).toEqual(["br0", "lan"]);
    log.accept(create("a", on("br0", { gateway: "10.0.0.1", address: "10.0.0.5/24" })));
    expect(getVm(log.state, "a")).toMatchObject({
      owner: "n2",
      spec: { network: { bridge: "br0", address: "10.0.0.5/24", gateway: "10.0.0.1" } },
    });
    expect(log.refuse(create("b", { ...on("br0"), node: "n1" }))).toMatch(/has no bridge br0/);
    log.accept(register("n2"));
    expect(log.refuse(create("b", on("br0")))).toMatch(/^NO_CAPACITY/);
  });

  test.each<[object, RegExp]>([
    [{ ...on("br0"), driver: "process" }, /driver process on a bridge/],
    [{ ...on("br0"), publish: [{ protocol: "tcp", address: "127.0.0.1", port: 1, guestPort: 1 }] }, /publish/],
    [on(""), /network device/],
    [on("sixteenletters16"), /network device/],
    [on("br0,script=x"), /network device/],
    [on("../br0"), /network device/],
    [on("br0", { address: "10.0.0.5" }), /prefix length/],
    [on("br0", { address: "10.0.0.5/33" }), /prefix length/],
    [on("br0", { address: "10.0.0.5/24/1" }), /prefix length/],
    [on("br0", { gateway: "10.0.0" }), /IPv4/],
    [{ driver: "qemu", network: { bridge: "br0", mac: "x" } }, /unknown/],
  ])("%j is refused", (options, why) => {
    const log = StateLog.started();
    log.accept(register("n1", ["br0"]));
    expect(log.refuse(create("a", options))).toMatch(why);
  });
});

describe("the network interfaces of a VM", () => {
  const n1 = register("n1", ["br0", "br1"]);
  const qemu = (...nics: readonly Nic[]) => ({ driver: "qemu" as const, nics });
  const started = (): StateLog => {
    const log = StateLog.started(networkLevel);
    log.accept(n1);
    return log;
  };

  test("are stored, and need all their bridges", () => {
    const log = started();
    const nics = [
      {},
      {
        bridge: "br0",
        vlan: 7,
        mac: "52:54:00:aa:bb:cc",
        addresses: ["10.0.0.5/24", "fd00::5/64"],
        gateways: ["fd00::1"],
      },
    ];
    log.accept(create("a", qemu(...nics)));
    expect(getVm(log.state, "a")?.spec.nics).toEqual(nics);
    expect(addressesOf(getVm(log.state, "a")!)).toEqual(["10.0.2.15", "10.0.0.5", "fd00::5"]);
    expect(log.refuse(create("b", qemu({ bridge: "br0" }, { bridge: "br9" })))).toMatch(/has no bridge br9/);
  });

  test.each<[readonly Nic[], RegExp]>([
    [[{}, {}], /user network twice/],
    [[{ bridge: "br0", vlan: 4095 }], /4094/],
    [[{ bridge: "br0", mac: "01:00:5e:00:00:01" }], /MAC/],
    [[{ bridge: "br0", mac: "52:54:00:AA:BB:CC" }], /MAC/],
    [[{ bridge: "br0", addresses: ["10.0.0.0/24"] }], /address of a host/],
    [[{ bridge: "br0", addresses: ["10.0.0.255/24"] }], /address of a host/],
    [[{ bridge: "br0", addresses: ["fd00::5"] }], /prefix length/],
    [[{ bridge: "br0", addresses: ["10.0.0.5/24"], gateways: ["fd00::1"] }], /without an address of its kind/],
    [[{ bridge: "br0", dns: ["10.0.0.1"] }], /without an address/],
    [[{ addresses: ["10.0.0.5/24"] }], /needs a bridge/],
    [
      [
        { bridge: "br0", addresses: ["10.0.0.5/24"] },
        { bridge: "br0", addresses: ["10.0.0.5/16"] },
      ],
      /twice/,
    ],
    [[], /not empty/],
  ])("%j are refused", (nics, why) => {
    expect(started().refuse(create("a", qemu(...nics)))).toMatch(why);
  });

  test("keep a VM on workers with its bridges, also when it moves", () => {
    const log = started();
    log.accept(register("n2", ["br0"]));
    log.accept(create("a", { ...qemu({ bridge: "br0" }, { bridge: "br1" }), node: "n1" }));
    const { uuid } = getVm(log.state, "a")!;
    const running = { generation: 1, observed: "running", exit: null, failure: null } as const;
    log.accept({ kind: "vm-report", name: "a" as Name, uuid, node: "n1", ...running });
    for (const kind of ["vm-migrate", "vm-carry"] as const) {
      expect(log.refuse({ kind, name: "a" as Name })).toMatch(/^NO_CAPACITY .*n2 .*has no bridge br1/);
      expect(log.refuse({ kind, name: "a" as Name, to: "n2" })).toMatch(/n2 .*has no bridge br1/);
    }
    log.accept(register("n2", ["br0", "br1"]));
    log.accept({ kind: "vm-carry", name: "a" as Name, to: "n2" });
  });

  test("have addresses that no other VM on the bridge has", () => {
    const log = started();
    log.accept(create("a", on("br0", { address: "10.0.0.5/24" })));
    log.accept(create("b", qemu({ bridge: "br0", mac: "52:54:00:aa:bb:cc", addresses: ["fd00::5/64"] })));
    const taken = /^ALREADY_EXISTS .*address 10\.0\.0\.5: VM a has it on the bridge br0/;
    expect(log.refuse(create("c", on("br0", { address: "10.0.0.5/16" })))).toMatch(taken);
    // The same address in another spelling.
    expect(log.refuse(create("c", qemu({ bridge: "br0", addresses: ["FD00:0::0:5/64"] })))).toMatch(/VM b has it/);
    expect(log.refuse(create("c", qemu({ bridge: "br0", mac: "52:54:00:aa:bb:cc" })))).toMatch(/VM b has it/);
    expect(StateLog.restarted(log).refuse(create("c", on("br0", { address: "10.0.0.5/24" })))).toMatch(taken);
    // Another bridge or VLAN is another network.
    log.accept(create("c", on("br1", { address: "10.0.0.5/24" })));
    log.accept(create("d", qemu({ bridge: "br0", vlan: 7, addresses: ["10.0.0.5/24"] })));
    log.accept({ kind: "vm-delete", name: "a" as Name });
    expect(log.refuse(create("e", on("br0", { address: "10.0.0.5/24" })))).toMatch(taken);
    const { uuid, owner: node } = getVm(log.state, "a")!;
    const gone = { generation: 2, observed: "gone", exit: null, failure: null } as const;
    log.accept({ kind: "vm-report", name: "a" as Name, uuid, node, ...gone });
    log.accept(create("e", on("br0", { address: "10.0.0.5/24" })));
  });

  test("show the addresses that the guest reports while it runs", () => {
    const log = started();
    log.accept(create("a", on("br0")));
    const { uuid, owner: node } = getVm(log.state, "a")!;
    const about = { name: "a" as Name, uuid, node, generation: 1 };
    const report = { kind: "address-report", ...about, addresses: ["10.0.0.77"] } as const;
    const observe = (observed: "running" | "stopped"): void =>
      void log.accept({ kind: "vm-report", ...about, observed, exit: null, failure: null });
    expect(log.refuse(report)).toMatch(/^WRONG_STATE/);
    observe("running");
    expect(log.accept(report)).toMatchObject({ changed: true });
    expect(log.accept(report)).toMatchObject({ changed: false });
    expect(addressesOf(getVm(log.state, "a")!)).toEqual(["10.0.0.77"]);
    observe("stopped");
    expect(addressesOf(getVm(log.state, "a")!)).toEqual([]);
  });
});

describe("the network option", () => {
  test("has the form of the first release if that is enough", () => {
    const fields = (...texts: readonly string[]) => networkFields(texts.map(parseNic));
    expect(fields()).toEqual({ network: null, nics: [] });
    expect(fields("user")).toEqual({ network: null, nics: [] });
    expect(fields("bridge=br0")).toEqual({ network: { bridge: "br0" }, nics: [] });
    const plain = { bridge: "br0", address: "10.0.0.5/24", gateway: "10.0.0.1" };
    expect(fields("bridge=br0,address=10.0.0.5/24,gateway=10.0.0.1")).toEqual({ network: plain, nics: [] });
    expect(fields("user,mac=52-54-00-AA-BB-CC", "bridge=br0,vlan=7,address=10.0.0.5/24,address=fd00::5/64")).toEqual({
      network: null,
      nics: [{ mac: "52:54:00:aa:bb:cc" }, { bridge: "br0", vlan: 7, addresses: ["10.0.0.5/24", "fd00::5/64"] }],
    });
  });

  test("a word by itself names a network", () => {
    expect(networkFields([parseNic("lan")])).toEqual({ network: null, nics: [{ network: "lan" }] });
    expect(parseNic("lan,address=10.100.0.9")).toEqual({ network: "lan", addresses: ["10.100.0.9"] });
  });

  test.each([
    "",
    "Lan",
    "bridge=",
    "bridge=a,bridge=b",
    "bridge=a,mtu=9000",
    "bridge=a,vlan=x",
    "address=10.0.0.1/24",
    "bridge=a,",
    "user,bridge=a",
    "lan,bridge=a",
    "lan,vlan=7",
    "lan,gateway=10.0.0.1",
    "lan,address=10.0.0.2,address=10.0.0.3",
    "lan,constructor=x",
  ])("%j is refused", (wrong) => {
    expect(() => parseNic(wrong)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
  });
});
