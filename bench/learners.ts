/**
 * Measures what learners cost the leader: `npm run bench -- learners`. Two leaders, one with learners and one without,
 * write alternately (`learners-leader.ts`). All other members share one process, have no disk, and only receive entries
 * and acknowledge them, or relay them to learners (`learner.ts`). They are connected by TLS, as in a cluster.
 */

import type { ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { Configuration } from "../src/core/raft/configuration.ts";
import { bundleForNode } from "./bundle.ts";
import { run, startChild, temporaryDirectory } from "./children.ts";
import type { LogEnd } from "./learner.ts";
import type { LeaderAnswer, LeaderOrder } from "./learners-leader.ts";
import type { MembersOrder } from "./learners-work.ts";
import { median, medians } from "./medians.ts";

const { values } = parseArgs({
  options: {
    learners: { type: "string", default: "300" },
    voters: { type: "string", default: "5" },
    rounds: { type: "string", default: "15" },
    writes: { type: "string", default: "1000" },
    /** Speed at which time passes for the leaders: that of a single client. */
    "writes-per-second": { type: "string", default: "800" },
  },
});
const directory = temporaryDirectory();
/** Options of Node with which `bin/blixard.js` starts a daemon. */
const daemonOptions = ["--v8-pool-size=1"];

async function startProgram(name: string): Promise<ChildProcess> {
  const program = await bundleForNode(`bench/${name}.ts`);
  const log = join(directory, `${name}.log`);
  const child = startChild(process.execPath, [...daemonOptions, program, directory], log, { ipc: true });
  child.once("exit", () => {
    process.stderr.write(run("tail", ["-n", "20", log]));
    process.exit(1);
  });
  return child;
}

async function ask<Answer>(child: ChildProcess, order: LeaderOrder | MembersOrder): Promise<Answer> {
  const answered = once(child, "message");
  child.send(order);
  return ((await answered) as [Answer])[0];
}

const members = await startProgram("learners-work");

interface Leader {
  readonly id: string;
  readonly child: ChildProcess;
}

async function startLeader(learners: number): Promise<Leader> {
  const id = randomUUID();
  const child = await startProgram("learners-leader");
  const voters = Number(values.voters);
  const configuration = await ask<Configuration>(members, { kind: "start", leader: id, voters, learners });
  await ask(child, { kind: "start", configuration, writesPerSecond: Number(values["writes-per-second"]) });
  return { id, child };
}

const write = async ({ child }: Leader): Promise<LeaderAnswer> =>
  (await ask<{ readonly answer: LeaderAnswer }>(child, { kind: "write", count: Number(values.writes) })).answer;

/** Throws if a member does not have the entries of its leader. */
async function compareLogs({ id, child }: Leader): Promise<void> {
  const { answer: end } = await ask<{ readonly answer: LogEnd }>(child, { kind: "end" });
  const different = await ask<number>(members, { kind: "compare", leader: id, end });
  if (different > 0) throw new Error(`${different} members do not have the entries of their leader`);
}

const leaders = [await startLeader(0), await startLeader(Number(values.learners))] as const;
// V8 compiles the code in the first rounds, which do not count.
for (let round = 0; round < 3; round++) for (const leader of leaders) await write(leader);
const rounds: (readonly [LeaderAnswer, LeaderAnswer])[] = [];
for (let round = 0; round < Number(values.rounds); round++)
  rounds.push([await write(leaders[0]), await write(leaders[1])]);

for (const leader of leaders) await compareLogs(leader);

const print = (...cells: readonly string[]): void =>
  void process.stdout.write(`${cells.map((cell) => cell.padStart(22)).join("")}\n`);
print("learners", "processor time, µs", "p50, ms");
for (const [at, count] of ["0", values.learners].entries()) {
  const { us, p50Ms } = medians(rounds.map((round) => round[at] as LeaderAnswer));
  print(count, us.toFixed(0), p50Ms.toFixed(2));
}
const ratio = (name: keyof LeaderAnswer): string =>
  `× ${median(rounds.map(([alone, crowded]) => crowded[name] / alone[name])).toFixed(2)}`;
print("ratio", ratio("us"), ratio("p50Ms"));
process.exit(0);
