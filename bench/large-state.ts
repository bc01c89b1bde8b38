/**
 * Measures a cluster with a large state: `npm run bench -- large --keys 1000000`. It fills three daemons. Then it
 * measures the longest time without an answered write while rows are written, the log is compacted, a follower
 * restarts, and a node joins by snapshot; the duration of the restart; and the speed of the join. For comparison, it
 * first measures the longest write of the disk alone. `--node-options=--cpu-prof` passes options to Node for the
 * daemons.
 */

import { parseArgs } from "node:util";
import { type Connection, connectClient } from "../src/transport/client.ts";
import { openSession } from "../src/transport/session.ts";
import { temporaryDirectory } from "./children.ts";
import { startBlixard, startJoiner } from "./clusters.ts";
import { longestDiskWrite } from "./disk-pause.ts";
import { SteadyWriter, longestGap, pause } from "./steady-writer.ts";

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    "value-bytes": { type: "string", default: "100" },
    "steady-seconds": { type: "string", default: "20" },
    "node-options": { type: "string", default: "" },
    json: { type: "boolean", default: false },
  },
});
const nodeOptions = values["node-options"].split(" ").filter(Boolean);
const keys = Number(values.keys);
const value = "v".repeat(Number(values["value-bytes"]));
const steadySeconds = Number(values["steady-seconds"]);
const stateBytes = keys * (value.length + 15);
const found: Record<string, number> = { keys, megabytes: Math.round(stateBytes / 1e6) };

function report(what: string, name: string, figure: number, unit: string): void {
  found[name] = Number(figure.toFixed(1));
  process.stdout.write(`${what.padEnd(56)} ${figure.toFixed(1)} ${unit}\n`);
}

async function fill(port: number): Promise<void> {
  const session = openSession(`127.0.0.1:${port}`, { timeoutMs: 60_000 });
  let next = 0;
  const one = async (): Promise<void> => {
    while (next < keys) await session.put(`/large/${String(next++).padStart(8, "0")}`, value);
  };
  await Promise.all(Array.from({ length: 512 }, one));
  session.close();
}

const connect = (port: number): Connection => connectClient(`127.0.0.1:${port}`, { timeoutMs: 500 });

function appliedBy(daemon: Connection): Promise<number | undefined> {
  return daemon.cluster.nodeStatus({}).then(
    ({ groups }) => groups[0]?.appliedIndex,
    () => undefined,
  );
}

async function appliedAt(port: number): Promise<number | undefined> {
  const daemon = connect(port);
  return await appliedBy(daemon).finally(() => daemon.close());
}

/**
 * Returns the milliseconds until the node at `port` has applied `index`. It keeps its connection while the node
 * answers, because new connections take processor time from the node.
 */
async function caughtUp(port: number, index: number): Promise<number> {
  const began = performance.now();
  for (let daemon = connect(port); ; await pause(20)) {
    const applied = await appliedBy(daemon);
    const ms = performance.now() - began;
    if (applied !== undefined && applied < index && ms < 300_000) continue;
    daemon.close();
    if (applied !== undefined && applied >= index) return ms;
    if (ms > 300_000) throw new Error(`the node on port ${port} is at ${applied}, not at ${index}`);
    daemon = connect(port);
  }
}

/** Runs `work`. Returns the longest time without an answered write during it. */
async function during(port: number, work: () => Promise<void>): Promise<number> {
  const writer = new SteadyWriter("blixard", port);
  await pause(1_000);
  const since = performance.now();
  await work();
  const gap = longestGap(writer.answered, since);
  writer.close();
  return gap;
}

const directory = temporaryDirectory();
report(
  `longest write of the disk alone, ${steadySeconds} s`,
  "diskPauseMs",
  await longestDiskWrite(directory, steadySeconds),
  "ms",
);
const cluster = await startBlixard(directory, nodeOptions);
const leader = await cluster.leader();
const [follower] = cluster.ports.filter((port) => port !== leader);
const began = performance.now();
await fill(leader);
report(
  `${keys} keys, ${found.megabytes} MB, written at`,
  "fillPerSecond",
  keys / ((performance.now() - began) / 1000),
  "keys/s",
);
report(
  `longest time without a write, ${steadySeconds} s of writes`,
  "pauseMs",
  await during(leader, () => pause(steadySeconds * 1000)),
  "ms",
);

await cluster.end(follower as number, "SIGTERM");
const index = (await appliedAt(leader)) as number;
let restartMs = 0;
const gap = await during(leader, async () => {
  cluster.revive(follower as number);
  restartMs = await caughtUp(follower as number, index);
});
report("a follower restarts and has caught up after", "restartMs", restartMs, "ms");
report("  longest time without a write meanwhile", "restartPauseMs", gap, "ms");

/** Measures how an empty node joins. `as` is the prefix of the names of the figures. */
async function measureJoin(what: string, name: string, as: string): Promise<void> {
  const joiner = await startJoiner(directory, leader, name, nodeOptions);
  const target = (await appliedAt(leader)) as number;
  let joinMs = 0;
  let memberMs = 0;
  const pauseMs = await during(leader, async () => {
    const since = performance.now();
    const caught = caughtUp(joiner.port, target).then(() => (joinMs = performance.now() - since));
    await joiner.join();
    memberMs = performance.now() - since;
    await caught;
  });
  report(what, `${as}Ms`, joinMs, "ms");
  report("  that is", `${as}MegabytesPerSecond`, stateBytes / 1e6 / (joinMs / 1000), "MB/s");
  report("  is a voter, with all of it on its disk, after", `${as}MemberMs`, memberMs, "ms");
  report("  longest time without a write meanwhile", `${as}PauseMs`, pauseMs, "ms");
  await joiner.leave();
}

await measureJoin("an empty node joins and has caught up after", "n4", "join");
// The first join makes the machine use some hundred MB of memory for the first time, which takes a virtual machine up
// to a second.
await measureJoin("it leaves, another joins and has caught up after", "n5", "nextJoin");
await cluster.stop();
if (values.json) process.stdout.write(`${JSON.stringify(found)}\n`);
process.exit(0);
