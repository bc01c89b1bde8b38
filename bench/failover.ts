/**
 * Measures how long writes are interrupted when the leader fails, compared with etcd: `npm run bench -- failover`.
 *
 * A writer that is connected to a follower sends a write every two milliseconds without waiting for answers. Then the
 * leader is killed or stopped in order. The output has the longest time without an answered write after that; the same
 * for the half second before, which shows the delays of the machine itself; and, for each round, the difference between
 * the half second after and the one before. Both systems run with their default settings, and with equal ones
 * (heartbeat 50 ms, election timeout 500 ms).
 */

import { parseArgs } from "node:util";
import { temporaryDirectory } from "./children.ts";
import { type Cluster, startBlixard, startEtcd } from "./clusters.ts";
import { SteadyWriter, type System, longestGap, pause } from "./steady-writer.ts";

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "5" },
    systems: { type: "string", default: "etcd,blixard" },
    json: { type: "boolean", default: false },
  },
});

interface Setting {
  readonly name: string;
  readonly options: Readonly<Record<System, readonly string[]>>;
}

const settings: readonly Setting[] = [
  { name: "default", options: { etcd: [], blixard: [] } },
  {
    name: "heartbeat 50, election 500",
    options: {
      etcd: ["--heartbeat-interval", "50", "--election-timeout", "500"],
      blixard: ["--heartbeat", "50ms", "--election-timeout", "500ms"],
    },
  },
];

/**
 * How long to watch after the signal. It is longer than the longest election timeout of both systems. A leader that is
 * stopped in order is replaced at once.
 */
const watchMs = { SIGKILL: 3_500, SIGTERM: 1_500 } as const;
const besideMs = 500;
const settleMs = 2_500;

interface Gaps {
  readonly before: number;
  readonly after: number;
  readonly added: number;
}

/** Ends the leader, measures the interruption, and restarts the node. */
async function round(system: System, cluster: Cluster, signal: keyof typeof watchMs): Promise<Gaps> {
  const leader = await cluster.leader();
  const writer = new SteadyWriter(system, cluster.ports.find((port) => port !== leader) as number);
  await pause(1_000);
  if (writer.answered.length < 50) throw new Error("too few writes were answered before the leader went");
  const since = performance.now();
  const gone = cluster.end(leader, signal);
  await pause(watchMs[signal]);
  await gone;
  const before = longestGap(
    writer.answered.filter((time) => time <= since),
    since - besideMs,
  );
  const after = longestGap(writer.answered, since);
  const added = longestGap(writer.answered, since, since + besideMs) - before;
  writer.close();
  cluster.revive(leader);
  await pause(settleMs);
  return { before, after, added };
}

function median(figures: readonly number[]): number {
  return [...figures].sort((one, other) => one - other)[Math.floor(figures.length / 2)] as number;
}

const found: Record<
  string,
  { readonly median: number; readonly longest: number; readonly before: number; readonly added: number }
> = {};
for (const { name, options } of settings) {
  for (const system of values.systems.split(",") as System[]) {
    const directory = temporaryDirectory();
    const start =
      system === "etcd"
        ? startEtcd(directory, options.etcd)
        : startBlixard(directory, [], { options: options.blixard });
    const cluster = await start;
    for (const [what, signal] of [
      ["killed", "SIGKILL"],
      ["stopped", "SIGTERM"],
    ] as const) {
      const rounds: Gaps[] = [];
      for (let at = 0; at < Number(values.rounds); at++) rounds.push(await round(system, cluster, signal));
      const gaps = rounds.map(({ after }) => after);
      const before = Math.round(median(rounds.map((one) => one.before)));
      const added = Math.round(median(rounds.map((one) => one.added)));
      const figures = { median: Math.round(median(gaps)), longest: Math.round(Math.max(...gaps)), before, added };
      found[`${system}, ${name}, ${what}`] = figures;
      process.stdout.write(
        `${system.padEnd(8)} ${name.padEnd(28)} leader ${what.padEnd(8)} ${figures.median} ms without a write (longest of ${values.rounds}: ${figures.longest} ms; before: ${before} ms; added in a round: ${added} ms)\n`,
      );
    }
    await cluster.stop();
  }
}
if (values.json) process.stdout.write(`${JSON.stringify(found)}\n`);
process.exit(0);
