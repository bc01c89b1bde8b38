/** The current daemon must answer the basic gRPC calls, sent by the .proto file of 0.6.0, as 0.6.0 does. */

import { createHash, randomUUID } from "node:crypto";
import { join } from "node:path";
import { expect, test } from "vitest";
import { formerBuild } from "../../upgrade/former-build.ts";
import { missingFields } from "../../upgrade/json-fields.ts";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { FormerClient } from "../support/former-client.ts";
import type { Json } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const { directory: former = "", missing } = await formerBuild();
const waitMs = 90_000;
const consistent = { read: { consistent: true } };

/** The id of a request, with which it is applied only once. */
const request = () => ({ request: { client: randomUUID(), sequence: 1, acknowledged: 1 } });

class Caller {
  readonly client = new FormerClient(join(former, "src/transport/blixard.proto"));
  readonly #node: TestNode;

  constructor(node: TestNode) {
    this.#node = node;
  }

  /** Returns the first message of the answer. */
  async call(method: string, ...requests: readonly Json[]): Promise<Json> {
    return (await this.client.call(this.#node.address, method, ...requests)).messages[0];
  }

  /** Waits until a VM, a service or a task is in this state. */
  async until(service: string, name: string, state: string): Promise<void> {
    const isThere = async () => {
      const { vm } = await this.call(`${service}.Get`, { name, ...consistent });
      return vm.observed === state;
    };
    await eventually(isThere, waitMs, `${service} ${name} is ${state}`);
  }

  /** Waits until the record of a deleted object is gone. */
  async untilGone(service: string, name: string): Promise<void> {
    const isGone = async () =>
      (await this.client.call(this.#node.address, `${service}.Get`, { name, ...consistent })).code === "NOT_FOUND";
    await eventually(isGone, waitMs, `${service} ${name} is gone`);
  }
}

async function callCluster(caller: Caller, n1: TestNode, n2: TestNode): Promise<void> {
  await caller.call("Cluster.Identify", {});
  const { clusterId } = await caller.call("Cluster.Initialize", {});
  const { token } = await caller.call("Cluster.CreateToken", { ...request(), name: "n2" });
  const member = { nodeId: n2.id, name: "n2", address: n2.address, token, standby: true };
  await caller.call("Cluster.AddMember", member);
  await caller.client.call(n2.address, "Cluster.JoinCluster", { seedAddress: n1.address, token, standby: true });
  await caller.call("Cluster.NodeStatus", {});
  await caller.call("Cluster.PromoteMember", { node: "n2" });
  for (const node of ["n2", "n1"]) await caller.call("Cluster.TransferLeadership", { node });
  await caller.call("Cluster.PreferLeader", { node: "n1" });
  await caller.call("Cluster.PreferLeader", {});
  await caller.call("Cluster.ClusterStatus", consistent);
  await caller.call("Cluster.Backup", consistent);
  await caller.call("Peer.PullSnapshot", { group: "meta", nodeId: n2.id, clusterId, epoch: 1 });
  await caller.call("Peer.Connect", {
    hello: { clusterId: randomUUID(), nodeId: randomUUID(), address: n2.address, incarnation: 1, epoch: 1 },
  });
}

async function callKv(caller: Caller): Promise<void> {
  await caller.call("Kv.Put", { ...request(), key: "/a", value: "1" });
  await caller.call("Kv.PutIfAbsent", { ...request(), key: "/a", value: "1" });
  await caller.call("Kv.PutIfAbsent", { ...request(), key: "/b", value: "1" });
  await caller.call("Kv.CompareAndSwap", { ...request(), key: "/a", value: "2", ifVersion: 1 });
  await caller.call("Kv.Get", { key: "/a", ...consistent });
  await caller.call("Kv.List", { prefix: "/", ...consistent });
  await caller.call("Kv.Batch", {
    ...request(),
    operations: [{ put: { key: "/c", value: "1" } }, { delete: { key: "/b" } }],
  });
  await caller.call("Kv.Delete", { ...request(), key: "/c" });
  await caller.call("Kv.Watch", { prefix: "/", since: 1 });
  await caller.call(
    "Kv.Session",
    { open: randomUUID() },
    { sequence: 1, put: { key: "/d", value: "1" } },
    // A read may overtake the write, so it takes another key.
    { sequence: 2, get: { key: "/a", ...consistent } },
  );
}

async function callImage(caller: Caller): Promise<void> {
  const data = Buffer.from("an initrd");
  const sha256 = createHash("sha256").update(data).digest("hex");
  const blob = { sha256, bytes: data.length };
  await caller.call("Image.Upload", { ...blob, offset: 0, data });
  await caller.call("Image.Add", {
    ...request(),
    name: "made",
    manifest: JSON.stringify({ kernel: blob, initrd: blob }),
  });
  await caller.call("Image.List", consistent);
  await caller.call("Image.Fetch", { sha256, offset: 0 });
  await caller.call("Image.Pull", { name: "made" });
  await caller.call("Image.Remove", { ...request(), name: "made" });
}

async function callVm(caller: Caller): Promise<void> {
  const options = { name: "web", driver: "process", memoryMib: 64, start: true };
  const change = async (verb: string, state: string, more: Json = {}): Promise<void> => {
    await caller.call(`Vm.${verb}`, { ...request(), name: "web", ...more });
    await caller.until("Vm", "web", state);
  };
  await caller.call("Vm.Plan", options);
  await change("Create", "running", options);
  await caller.call("Vm.List", consistent);
  await caller.call("Worker.Reservations", consistent);
  await caller.call("Vm.Logs", { name: "web", tail: 1 });
  await caller.call("Vm.Type", { name: "web", data: Buffer.from("\n") });
  await caller.call("Vm.Inspect", { name: "web" });
  await caller.call("Vm.Exec", { name: "web", argv: ["sh", "-c", "echo said; echo told >&2; exit 3"] });
  await caller.call("Vm.Feed", { session: randomUUID(), data: Buffer.from("x") });
  await caller.call("Vm.Carry", { name: "web", uuid: randomUUID(), move: 1, clock: 1 });
  await change("Pause", "paused");
  await change("Resume", "running");
  await change("Restart", "running");
  await change("Migrate", "running", { to: "n1" });
  await change("Stop", "stopped", { force: true });
  await change("Start", "running");
  await caller.call("Vm.Delete", { ...request(), name: "web" });
  await caller.untilGone("Vm", "web");
}

async function callPrograms(caller: Caller): Promise<void> {
  const options = { name: "api", run: { argv: ["sleep", "100000"] }, start: true, memoryMib: 64 };
  for (const [service, first, end] of [
    ["Service", "Start", "Stop"],
    ["Task", "Submit", "Cancel"],
  ] as const) {
    await caller.call(`${service}.${first}`, { ...request(), ...options });
    await caller.until(service, "api", "running");
    await caller.call(`${service}.List`, consistent);
    await caller.call(`${service}.Logs`, { name: "api", tail: 1 });
    if (service === "Service") {
      await caller.call("Service.Migrate", { ...request(), name: "api", to: "n1" });
      await caller.call("Service.Restart", { ...request(), name: "api", force: true });
      await caller.until(service, "api", "running");
    }
    await caller.call(`${service}.${end}`, { ...request(), name: "api", force: true });
    await caller.until(service, "api", "stopped");
    await caller.call(`${service}.Remove`, { ...request(), name: "api" });
    await caller.untilGone(service, "api");
  }
}

/** Makes every call to two daemons of the program in the directory `program`, by default of the current one. */
async function callAll(program?: string): Promise<FormerClient> {
  const cluster = await run.cluster(0);
  const n1 = await cluster.make("n1");
  const n2 = await cluster.make("n2");
  for (const node of [n1, n2]) node.launchOptions = program === undefined ? steadyLeader : { ...steadyLeader, program };
  await Promise.all([n1.start(), n2.start()]);
  const caller = new Caller(n1);
  await callCluster(caller, n1, n2);
  await caller.call("Worker.Register", { ...request(), cpus: 4, memoryMib: 1024, diskMib: 1024 });
  await caller.call("Worker.List", consistent);
  await Promise.all([callKv(caller), callImage(caller), callVm(caller).then(() => callPrograms(caller))]);
  for (const admin of ["active", "draining"]) await caller.call("Worker.SetAdmin", { ...request(), node: "n1", admin });
  await caller.call("Cluster.Events", { since: 0 });
  await caller.call("Worker.Remove", { ...request(), node: "n1" });
  await caller.call("Cluster.ReplaceMembers", { leaving: ["n2"], entering: [] });
  await caller.call("Cluster.RemoveMember", { node: "n2" });
  await caller.call("Cluster.StopNode", {});
  await n1.ended;
  return caller.client;
}

test.skipIf(missing !== undefined)(
  `calls are answered as by 0.6.0${missing === undefined ? "" : `: skipped, ${missing}`}`,
  async () => {
    const [present, before] = await Promise.all([callAll(), callAll(former)]);
    expect(Object.keys(before.answers).length).toBeGreaterThan(60);
    for (const [method, { codes, fields }] of Object.entries(before.answers)) {
      const answer = present.answers[method]!;
      // The number of calls that wait for a state depends on the speed of the machine.
      expect([method, new Set(answer.codes)]).toEqual([method, new Set(codes)]);
      expect([method, missingFields(fields, answer.fields)]).toEqual([method, []]);
    }
  },
);
