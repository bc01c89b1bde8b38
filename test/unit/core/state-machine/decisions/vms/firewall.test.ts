/** Which VMs can have firewall rules, and on which workers (row A10). */

import { expect, test } from "vitest";
import { takeoverProblem } from "../../../../../../src/core/state-machine/decisions/failover/takeover.ts";
import { firewallLevel } from "../../../../../../src/core/state-machine/model/networks/firewall.ts";
import type { SpecPatch } from "../../../../../../src/core/state-machine/model/records.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { textOf } from "../../../../../../src/core/state-machine/texts/wording.ts";
import { create, StateLog, name, report, worker } from "../../state-log.ts";

const qemu = {
  version: "10.0.0",
  accelerator: "kvm",
  machines: ["microvm"],
  uefiBytes: 0,
  vendor: "v",
  processor: "p",
  models: ["qemu64-v1"],
  features: ["lm"],
} as const;
const able = { firewall: {} };
const unable = { firewall: { problem: "nftables is not installed" } };
const silent = {};
const lack = "cannot enforce firewall rules: nftables is not installed";
const bridged = { driver: "qemu", nics: [{ bridge: "br0" }] } as const;
const port = { protocol: "tcp", address: "0.0.0.0", port: 8080, guestPort: 80 } as const;

/** Workers with a lower number have more free memory. */
function clusterOf(workers: readonly object[], level = firewallLevel): StateLog {
  const log = StateLog.started(level);
  for (const [index, fields] of workers.entries()) {
    const register = worker(`n${index + 1}`, { drivers: ["qemu", "process"], diskMib: 999, memoryMib: 9_000 - index });
    log.accept({ ...register, bridges: ["br0"], qemu: { ...qemu, ...fields } } as never);
  }
  return log;
}

const change = (settings: SpecPatch) => ({ kind: "vm-set", name: name("db"), settings }) as const;
const dbIn = ({ state }: StateLog) => getVm(state, "db")!;

test("a VM with rules on a bridge, and its replica, go only to workers that have said that they can filter", () => {
  const log = clusterOf([unable, silent, able, able]);
  const spec = { ...bridged, allow: ["ping"], diskMib: 1, replicas: 2 };
  expect(log.refuse(create("db", { ...spec, node: "n1" }))).toContain(lack);
  expect(log.refuse(create("db", { ...spec, node: "n2" }))).toContain("has not reported that it can");
  expect(log.accept(create("db", spec))).toMatchObject({ node: "n3" });
  expect(log.state.replicaHolders.get(dbIn(log).uuid)).toBe("n4");
  expect(log.accept(create("open", { ...bridged, allow: ["all"], node: "n1" }))).toMatchObject({ node: "n1" });
  expect(log.accept(create("user", { driver: "qemu", allow: ["ping"], node: "n1" }))).toMatchObject({ node: "n1" });
});

test("new rules are refused while the replica is on a worker that cannot filter, but their removal is not", () => {
  const log = clusterOf([able, able]);
  log.accept(create("db", { ...bridged, allow: ["ping"], diskMib: 1, replicas: 2, node: "n1" }));
  expect(takeoverProblem(log.state, dbIn(log))).toBeNull();
  log.accept({ kind: "worker-report", node: "n2", qemu: { ...qemu, ...unable } });
  expect(textOf(takeoverProblem(log.state, dbIn(log))!)).toBe(lack);
  expect(log.refuse(change({ allow: ["none"] }))).toContain(`the replica of VM db is on n2, which ${lack}`);
  log.accept(change({ allow: null }));
  expect(log.refuse(change({ allow: ["ping"] }))).toContain(lack);
});

test("the networks of the present process count, and those of the next one", () => {
  const log = clusterOf([unable]);
  log.accept(create("db", bridged));
  log.accept(report("db", "running", 1));
  log.accept(change({ nics: null }));
  expect(log.refuse(change({ allow: ["ping"] }))).toContain(`VM db is on n1, which ${lack}`);
  log.accept({ kind: "vm-stop", name: name("db"), force: false });
  log.accept(report("db", "stopped", 2));
  log.accept(change({ allow: ["ping"] }));
  expect(log.refuse(change({ nics: bridged.nics }))).toContain(lack);
});

test("rules apply at once, also while the guest starts, and their order is no change", () => {
  const log = clusterOf([able]);
  log.accept(create("db", bridged));
  log.accept(change({ allow: ["tcp:80", "ping", "tcp:80"] }));
  expect(dbIn(log)).toMatchObject({ spec: { allow: ["ping", "tcp:80"] } });
  expect(dbIn(log).next).toBeUndefined();
  expect(log.accept(change({ allow: ["tcp:80", "ping"] }))).toMatchObject({ changed: false });
});

test("from= is refused for a published port, unless another rule opens that for all", () => {
  const log = clusterOf([able]);
  const limited = "tcp:70-90,from=10.0.0.0/8";
  expect(log.refuse(create("db", { driver: "qemu", publish: [port], allow: [limited] }))).toContain("hides the client");
  log.accept(create("db", { driver: "qemu", allow: [limited] }));
  log.accept(report("db", "running", 1));
  expect(log.refuse(change({ publish: [port] }))).toContain("cannot limit tcp:80 with from=");
  log.accept(change({ publish: [{ ...port, protocol: "udp" }] }));
  log.accept(change({ publish: [port], allow: [limited, "tcp:80"] }));
});

test("other drivers and former levels refuse rules", () => {
  expect(clusterOf([able]).refuse(create("db", { driver: "process", allow: ["ping"] }))).toContain("driver process");
  const former = clusterOf([silent], firewallLevel - 1);
  expect(former.refuse(create("db", { driver: "qemu", allow: ["ping"] }))).toContain("allow");
  former.accept(create("db", { driver: "qemu" }));
  expect(former.refuse(change({ allow: ["ping"] }))).toContain("allow");
  expect(former.refuse({ kind: "worker-report", node: "n1", qemu: { ...qemu, ...able } })).toContain("firewall");
});
