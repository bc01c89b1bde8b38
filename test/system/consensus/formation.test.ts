/** A cluster is formed and nodes join. All nodes must agree on its members (rows M7 to M10, P2, P8). */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { traceLines } from "../support/evidence.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;

// The tests that share this cluster do not change its members.
beforeAll(async () => {
  cluster = await run.cluster(3, steadyLeader);
});

test("all nodes report the same voters, leader and configuration", async () => {
  const seen = [];
  for (const node of cluster.nodes) {
    const { members, configurationIndex, clusterId } = await node.json(["cluster", "members"]);
    const roles = members.map(({ id, name, address, role }: Json) => ({ id, name, address, role }));
    const { group } = await node.json(["cluster", "status"]);
    const { groups } = await node.json(["raft", "status"]);
    expect(groups[0]).toMatchObject({ group: "meta", leaderId: group.leaderId, configurationIndex });
    seen.push({ roles, configurationIndex, clusterId, leaderId: group.leaderId, term: group.term });
  }
  expect(seen[0]?.roles).toHaveLength(3);
  expect(seen[0]?.roles.map(({ role }: Json) => role)).toEqual(["voter", "voter", "voter"]);
  expect(seen[0]?.roles.map(({ address }: Json) => address).sort()).toEqual(
    cluster.nodes.map(({ address }) => address).sort(),
  );
  expect(seen[1]).toEqual(seen[0]);
  expect(seen[2]).toEqual(seen[0]);
  await cluster.converged();
});

test("a node that joins gets the whole log, and is a learner before it becomes a voter", async () => {
  const { id } = cluster.node("n3");
  await cluster.converged();
  const { groups } = await cluster.node("n3").json(["node", "status"]);
  expect(groups[0].firstLogIndex).toBe(1);
  const applied = traceLines(cluster.node("n3").traces).filter(({ event }) => event === "Apply");
  const configurations = applied.flatMap(({ configurations: of }: Json) => of);
  expect(configurations[0]).toMatchObject({ index: 1, voters: [cluster.node("n1").id], learners: [] });
  const learner = configurations.findIndex(({ learners }: Json) => learners.includes(id));
  const voter = configurations.findIndex(({ voters }: Json) => voters.includes(id));
  expect(learner).toBeGreaterThan(0);
  expect(voter).toBeGreaterThan(learner);
});

test("a daemon runs with the option of bin/blixard.js, and needs less than 100 MB", () => {
  for (const { pid } of cluster.nodes) {
    const processFile = (file: string): string => readFileSync(`/proc/${pid}/${file}`, "utf8");
    expect(processFile("cmdline").split("\0")).toContain("--v8-pool-size=1");
    // In MB, without the program itself. It is 40 to 65, depending on how far V8 has grown its heap.
    expect(Number(/^RssAnon:\s+(\d+) kB/m.exec(processFile("status"))?.[1]) / 1024).toBeLessThan(100);
  }
});

test("`cluster wait --formed` reports each peer and group, and times out if there are too few voters", async () => {
  for (const node of cluster.nodes) {
    const { peers } = await node.json(["cluster", "wait", "--formed", "3", "--leader", "--caught-up"]);
    expect(peers.map(({ state, group }: Json) => `${group} ${state}`)).toEqual([
      "meta formed",
      "meta formed",
      "meta formed",
    ]);
  }
  const { health, peers } = await cluster.any.json(["cluster", "health"]);
  expect([health, peers.length]).toEqual(["healthy", 3]);
  const late = await cluster.any.cli(["cluster", "wait", "--formed", "4", "--timeout", "3s"]);
  expectRefusal(late, 5, "TIMEOUT", /3 of 4 voters/);
});

/** Returns the record of a worker without the values that the leader computes, which change continuously. */
function registered(worker: Json): Json {
  const { health, silentMs, ...rest } = worker;
  expect([typeof health, typeof silentMs]).toEqual(["string", "number"]);
  return rest;
}

test("every node lists the same registered workers", async () => {
  await cluster.work("--cpus", "2", "--memory", "1024", "--disk", "1024");
  await cluster.workersAreHealthy();
  const lists = await Promise.all(
    cluster.nodes.map(async (node) => (await node.json(["worker", "list"])).workers.map(registered)),
  );
  expect(lists[0]).toHaveLength(3);
  expect(lists[1]).toEqual(lists[0]);
  expect(lists[2]).toEqual(lists[0]);
  expect(await cluster.any.json(["worker", "status", "n2"])).toMatchObject({
    name: "n2",
    cpus: 2,
    memoryMib: 1024,
    admin: "active",
  });
  expectRefusal(await cluster.any.cli(["worker", "status", "n9"]), 3, "NOT_FOUND");
  // Any node passes the registration on to the node that it concerns.
  const sizes = ["--cpus", "2", "--memory", "1024", "--disk", "1024"];
  for (const node of cluster.nodes)
    expect(await node.json(["worker", "register", "--node", "n2", ...sizes])).toMatchObject({ worker: { name: "n2" } });
  expectRefusal(await cluster.any.cli(["worker", "register", "--node", "n9"]), 3, "NOT_FOUND");
});

test("`cluster init` is refused by every member of a cluster", async () => {
  for (const node of cluster.nodes) expectRefusal(await node.cli(["cluster", "init", "--json"]), 6, "ALREADY_EXISTS");
});

test("a token can be used once, by the named node, before it expires, and a refused join has no effect", async () => {
  const cluster = await run.cluster(3, steadyLeader);
  const [n1] = cluster.nodes;
  const { configurationIndex } = await n1!.json(["cluster", "members"]);
  const n4 = await (await cluster.make("n4")).start();
  expectRefusal(await n4.cli(["cluster", "members"]), 4, "NOT_INITIALIZED");
  expectRefusal(await n4.cli(["kv", "put", "/a", "b", "--timeout", "5s"]), 4, "NOT_INITIALIZED");

  const joinWith = (token: string) => n4.cli(["cluster", "join", n1!.address, "--token", token]);
  const { token: others } = await n1!.json(["cluster", "token", "n5"]);
  const { token } = await n1!.json(["cluster", "token", "n4"]);
  const entries = (): number =>
    cluster.nodes.flatMap(({ traces }) => traceLines(traces)).filter(({ event }) => event === "ClientRequest").length;
  await cluster.converged(90_000, cluster.nodes.slice(0, 3));
  const before = entries();
  expectRefusal(await joinWith(others), 6, "CONFLICT", /is for a node named n5/);
  expectRefusal(await joinWith("nonsense"), 2, "INVALID_ARGUMENT", /malformed/);
  expectRefusal(await joinWith("0123456789ab.secret"), 3, "NOT_FOUND");
  const [id, secret, pin] = token.split(".");
  expectRefusal(await joinWith(`${id}.${secret}x.${pin}`), 6, "CONFLICT", /secret/);
  const otherPin = pin.startsWith("A") ? `B${pin.slice(1)}` : `A${pin.slice(1)}`;
  expectRefusal(await joinWith(`${id}.${secret}.${otherPin}`), 6, "CONFLICT", /nothing was sent/);
  expect(entries(), "a wrong token writes nothing into the log").toBe(before);

  const { token: brief, expiresAt } = await n1!.json(["cluster", "token", "n4", "--ttl", "1s"]);
  await eventually(() => Date.now() > Date.parse(expiresAt), 90_000, "the token expires");
  expectRefusal(await joinWith(brief), 6, "WRONG_STATE", /expired/);
  expect((await n1!.json(["cluster", "members"])).configurationIndex).toBe(configurationIndex);

  succeeded(await joinWith(token));
  expectRefusal(await joinWith(token), 6, "ALREADY_EXISTS");
  const n4again = await (await cluster.make("n4", join(run.directory, "n4-again"))).start();
  expectRefusal(
    await n4again.cli(["cluster", "join", n1!.address, "--token", token]),
    6,
    "WRONG_STATE",
    /used already/,
  );
  await n4again.stop();
  await n1!.json(["cluster", "wait", "--formed", "4"]);
  await cluster.converged(90_000, cluster.live);
});

test("a join with a wrong address, or of a node with a wrong advertised address, has no effect", async () => {
  const cluster = await run.cluster(1, steadyLeader);
  const [n1] = cluster.nodes;
  const { token } = await n1!.json(["cluster", "token", "n6"]);
  const n6 = await (await cluster.make("n6")).start();
  const nobody = await freeAddress();
  expectRefusal(
    await n6.cli(["cluster", "join", nobody, "--token", token, "--timeout", "5s"]),
    7,
    "UNREACHABLE",
    /Join at another member/,
  );
  expectRefusal(await n6.cli(["cluster", "join", "nowhere", "--token", token]), 2, "INVALID_ARGUMENT");
  expectRefusal(await n6.cli(["cluster", "join", n6.address, "--token", token]), 4, "NOT_INITIALIZED");
  await n6.stop();
  // It advertises the address of another node.
  const args = [
    "node",
    "start",
    "--id",
    "n6",
    "--listen",
    n6.address,
    "--data-dir",
    n6.dataDir,
    "--advertise",
    n1!.address,
    "--daemon",
  ];
  succeeded(await run.cli(args));
  expectRefusal(
    await n6.cli(["cluster", "join", n1!.address, "--token", token]),
    6,
    "CONFLICT",
    /not the joining node/,
  );
  succeeded(await n6.cli(["node", "stop"]));
  const { members } = await n1!.json(["cluster", "members"]);
  expect(members.map(({ name }: Json) => name)).not.toContain("n6");
});
