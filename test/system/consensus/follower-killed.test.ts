/** kill -9 of followers and of a joining node at random moments of a stream of writes (rows R2, M8, P1). */

import { beforeAll, expect, test } from "vitest";
import { seededRandom } from "../../../src/core/raft/random.ts";
import { openSession } from "../../../src/transport/session.ts";
import { seed } from "../../seeds.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { traceLines } from "../support/evidence.ts";
import { eventually } from "../support/eventually.ts";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { WriteStream } from "../support/write-stream.ts";

const run = useRun();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(3, steadyVms);
});

test(`followers that are killed at random moments lose no acknowledged write and catch up (BLIXARD_SEED=${seed})`, async () => {
  const chance = seededRandom(seed);
  const random = (below: number): number => Math.floor(chance.next() * below);
  const stream = new WriteStream("stream", cluster.nodes);
  for (let round = 0; round < 5; round++) {
    const followers = await cluster.followers();
    const victim = followers[random(followers.length)]!;
    await stream.more(1 + random(80));
    await victim.kill9();
    await stream.more(1 + random(80));
    await victim.start();
  }
  await stream.more(20);
  await stream.stop();
  await cluster.converged();
  for (const node of cluster.nodes) await stream.check(node);
});

test("a node that is killed while it joins can continue with the same token", async () => {
  const [n1] = cluster.nodes;
  const n4 = await cluster.make("n4");
  n4.launchOptions = steadyVms;
  await n4.start();
  const { token } = await n1!.json(["cluster", "token", "n4"]);
  const join = () => n4.cli(["cluster", "join", n1!.address, "--token", token]);
  const first = join();
  await eventually(
    async () => (await n1!.groupStatus()).members.some(({ id }) => id === n4.id),
    90_000,
    "the joiner is a member",
  );
  await n4.kill9();
  // The command may have succeeded in the last moment, or failed because the connection broke.
  expect([0, 5, 6, 7]).toContain((await first).status);
  await n4.start();
  const again = await join();
  if (again.status !== 6) succeeded(again);
  await n1!.json(["cluster", "wait", "--formed", "4", "--caught-up"]);
  await cluster.converged();
});

test("a node that joins after the leader has trimmed its log gets a snapshot, and keeps its state after a restart", async () => {
  const session = openSession(
    cluster.nodes.map(({ address }) => address),
    { timeoutMs: 60_000 },
  );
  await Promise.all(
    Array.from({ length: 1_400 }, (_, at) => session.put(`/many/${at % 700}`, String(at).padEnd(16_384))),
  );
  session.close();
  await eventually(
    async () => (await (await cluster.leader()).groupStatus()).firstLogIndex > 1,
    90_000,
    "the leader has trimmed its log",
  );
  const n5 = await cluster.make("n5");
  n5.launchOptions = steadyVms;
  await n5.start();
  await cluster.join(n5);
  const before = await cluster.converged();
  expect(traceLines(n5.traces).map(({ event }) => event)).toContain("ApplySnapshot");
  expect((await n5.groupStatus()).firstLogIndex).toBeGreaterThan(1);
  await n5.kill9();
  await n5.start();
  const after = await cluster.converged();
  // `converged` has compared the nodes. The state must not change over time either, except for the event of an
  // election.
  if (after.term === before.term) expect(after.digest).toBe(before.digest);
  expect(after.members).toHaveLength(cluster.nodes.length);
});
