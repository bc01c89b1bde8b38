/** The check of a run with shards: groups that begin later, end, and are on few nodes (rows G1 to G4, T4). */

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { seededRandom } from "../../../src/core/raft/random.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { removeOldFiles } from "../../../src/trace/writing/removal.ts";
import { shardEvents } from "../../../src/trace/lines/traced-shard.ts";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import {
  type Checkpoint,
  latestCheckpoint,
  writeCheckpoint,
} from "../../../src/checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../../src/checker/verify/checkpoints/continuation.ts";
import { Examination } from "../../../src/checker/verify/explanations/examination.ts";
import { followTraces } from "../../../src/checker/verify/follow/follow.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { ShardCheck } from "../../../src/checker/verify/shard-check.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import { write } from "../../conformance/make-samples.ts";
import { type Files, type Line, load, renumber, sizeOf } from "../../conformance/sample-files.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { writeSlowly } from "../../unit/checker/verify/follow/running-nodes.ts";

const specDirectory = ownSpecDirectory();
const sample = samplePath("accepted/shards");
const rejected = (name: string): string => samplePath("rejected", name);
let scratch: string;
let run: string;
beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), "blixard-shards-"));
  run = join(scratch, "run");
});
afterEach(() => rmSync(scratch, { recursive: true, force: true }));

const merged = (files: Files): Line[] => [...files.values()].flat().sort((one, other) => one.clock - other.clock);
const groupOf = (line: Line): string => String(line["group"]);
const isStep = (line: Line): boolean => shardEvents.has(line.event) || line.event === "Recover";
const lines = merged(load(sample));
const shardSteps = new Set(lines.filter(isStep).map((line) => `${groupOf(line)} ${String(line["index"])}`)).size;

function upTo(files: Files, clock: number): Files {
  const left = [...files].map(([path, all]) => [path, all.filter((line) => line.clock <= clock)] as const);
  return new Map(left.filter(([, some]) => some.length > 0));
}

/** Checks the files from the last checkpoint on, and writes the next one. */
async function continueWith(files: Files): Promise<{ verdict: Verdict; checkpoint: Checkpoint | undefined }> {
  const directory = join(scratch, "checked");
  write(run, files);
  const continuation = new Continuation(latestCheckpoint(directory));
  const verdict = await verifyTraces({ paths: [run], specDirectory, continuation });
  return { verdict, checkpoint: continuation.next && writeCheckpoint(directory, continuation.next) };
}

test("each step counts once, however many members tell it, also if threads share the groups", async () => {
  expect(new Set(lines.map(({ event }) => event).filter((event) => shardEvents.has(event)))).toEqual(shardEvents);
  expect(lines.filter(isStep).length).toBeGreaterThan(2 * shardSteps);
  expect(lines.some((line) => Number(line["commitIndex"]) > 10 ** 9)).toBe(true);
  for (const share of [1, 2].map((of) => ({ part: 0, of }))) {
    const verdict = await verifyTraces({ paths: [sample], specDirectory, share });
    expect(verdict).toMatchObject({ kind: "accepted", shardSteps, warnings: [] });
    expect(verdict.invariants).toContain("NobodySeesHalf");
  }
  const verdict = await verifyTraces({
    paths: [rejected("locked-keys-leave")],
    specDirectory,
    share: { part: 0, of: 2 },
  });
  expect(verdict).toMatchObject({ kind: "rejected", event: { event: "PartKeys" } });
});

test("a run without shards does not use their specification", async () => {
  const verdict = await verifyTraces({ paths: [samplePath("accepted/reads")], specDirectory });
  expect([verdict.shardSteps, verdict.invariants.includes("OneHome")]).toEqual([undefined, false]);
});

test("the name of a shard selects all of its foundings", async () => {
  const { groups } = await verifyTraces({ paths: [sample], specDirectory, group: "shard-2" });
  expect(Object.keys(groups)).toEqual([expect.stringMatching(/^shard-2-/), expect.stringMatching(/^shard-2-/)]);
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])("steps may come before their causes in other groups, seed %i", async (seed) => {
  const random = seededRandom(seed);
  const examination = new Examination();
  const check = new ShardCheck({ specDirectory }, examination);
  await check.load();
  const delays = new Map([...new Set(lines.map(groupOf))].map((group) => [group, (random.next() - 0.5) * 600]));
  const [first, ...later] = lines.slice(lines.findIndex(isStep)) as [Line, ...Line[]];
  // A drop always follows the opening.
  const told = later.filter(({ event }) => event !== "DropKeys");
  const late = (line: Line): number => line.clock + (delays.get(groupOf(line)) ?? 0);
  let waited = 0;
  for (const line of [first, ...told.sort((one, other) => late(one) - late(other))]) {
    check.add({ line: line as unknown as TraceLine, file: "", number: 0 });
    if (check.oldest !== undefined) waited += 1;
  }
  expect(waited).toBeGreaterThan(0);
  expect([check.oldest, examination.warnings]).toEqual([undefined, []]);
  expect(examination.shardSteps).toBe(shardSteps - 2);
});

test("a check continues at any checkpoint, which stays small", async () => {
  let steps = 0;
  for (let clock = 100; clock < lines.at(-1)!.clock + 100; clock += 100) {
    const { verdict, checkpoint } = await continueWith(upTo(load(sample), clock));
    expect(verdict.kind).toBe("accepted");
    expect(JSON.stringify(checkpoint).length).toBeLessThan(200_000);
    steps += verdict.shardSteps ?? 0;
  }
  expect(steps).toBe(shardSteps);
});

test("a step that waits is kept in the checkpoint, and the next check rejects it", async () => {
  const files = load(rejected("locked-keys-leave"));
  const first = await continueWith(upTo(files, merged(files).find(isPartOfShard)!.clock));
  expect(first.verdict).toMatchObject({
    kind: "accepted",
    warnings: [expect.stringContaining("wait for later lines")],
  });
  expect((await continueWith(files)).verdict).toMatchObject({ kind: "rejected", event: { event: "PartKeys" } });
});

const isPartOfShard = (line: Line): boolean => line.event === "PartKeys" && groupOf(line) !== "meta";

test("a node that has left a shard does not keep its history, and may return with its old rows", async () => {
  const files = load(sample);
  for (const line of merged(files)) line.clock *= 2;
  const restarts = merged(files).filter((line) => line.event === "Restart" && groupOf(line).startsWith("shard-"));
  const back = restarts.find((line) => restarts.some((one) => isSameReplica(one, line) && one.clock < line.clock))!;
  const before = (event: string, { clock }: Line): Line =>
    merged(files).findLast((line) => line.event === event && line["group"] === back["group"] && line.clock < clock)!;
  const applied = before("Apply", before("ChangeConfiguration", back));
  expect(applied["index"]).toBeGreaterThan(Number(back["commitIndex"]));
  const { group, node, incarnation, clock, index } = applied;
  const inFile = [...files.values()].find((all) => all.includes(applied))!;
  const trim = { group, node, incarnation, seq: 0, clock: clock + 1, event: "Trim", index } as Line;
  inFile.splice(inFile.indexOf(applied) + 1, 0, trim);
  renumber(files);

  const { checkpoint } = await continueWith(upTo(files, trim.clock));
  const founded = merged(files).find((line) => line.event === "Recover" && line["group"] === group)!;
  // The specification counts the founding as entry 2.
  const dropped = Number(index) - Number(founded["commitIndex"]) + 2;
  expect(JSON.stringify(checkpoint?.records)).toContain(`["upTo",${dropped}]`);
  expect((await continueWith(files)).verdict).toMatchObject({ kind: "accepted", warnings: [] });
});

const isSameReplica = (one: Line, other: Line): boolean => one.node === other.node && one["group"] === other["group"];

test("a checkpoint keeps the last three foundings of a shard", async () => {
  const files = load(sample);
  const last = [...files.values()].find((all) => all.at(-1)?.clock === lines.at(-1)?.clock)!;
  const { node, incarnation, clock } = last.at(-1)!;
  const empty = lines.find((line) => line.event === "Restart" && line["term"] === 0)!;
  for (const [at, index] of [901, 902, 903, 904].entries())
    last.push({ ...empty, group: `shard-3-${index}`, node, incarnation, clock: clock + 1 + at });
  renumber(files);
  const groups = Object.keys((await continueWith(files)).checkpoint?.groups ?? {});
  expect(groups.filter((group) => group.startsWith("shard-3"))).toEqual(["shard-3-902", "shard-3-903", "shard-3-904"]);
});

test("the lines of a running cluster are checked while they are written", async () => {
  const stop = new AbortController();
  const { steps } = sizeOf(sample);
  const onState = (state: { steps: number }): void => void (state.steps === steps && stop.abort());
  const followed = followTraces({ paths: [run], specDirectory, signal: stop.signal, onState });
  await writeSlowly(sample, run, { seed: 1 });
  expect((await followed).verdict).toMatchObject({ kind: "accepted", steps, shardSteps, warnings: [] });
});

test("a check that follows rejects a step for which no cause comes", async () => {
  const paths = [rejected("batch-committed-without-a-lock")];
  const { verdict } = await followTraces({
    paths,
    specDirectory,
    signal: new AbortController().signal,
    silenceTimeoutMs: 1,
  });
  expect(verdict).toMatchObject({ kind: "rejected", code: "TRACE_REFUSED", event: { event: "CommitBatch" } });
});

test("a step whose cause a silent member may have gets no verdict, and the check names this member", async () => {
  const directory = rejected("batch-committed-without-a-lock");
  const members = merged(load(directory)).filter((line) => line.seq === 1);
  const copies = members.map(({ node, name }) => ({
    node,
    name: String(name),
    state: name === "n3" ? ("silent" as const) : ("complete" as const),
  }));
  const source = { roundMs: 1, fetch: async () => copies };
  const { signal } = new AbortController();
  const options = { paths: [directory], specDirectory, signal, source, once: true, silenceTimeoutMs: 1 };
  const { verdict, state } = await followTraces(options);
  expect(verdict).toMatchObject({ kind: "accepted", warnings: [expect.stringContaining("wait for later lines")] });
  expect(state.waitingFor).toEqual(["n3"]);
  expect(state.behindMs).toBeGreaterThan(1);
});

test.each(["n1", "n2", "n3"])("if the trace of %s is lost, nobody is accused", async (name) => {
  const files = load(sample);
  const lost = [...files].find(([path]) => path.startsWith(name))![1][0]!.node;
  write(run, new Map([...files].filter(([path]) => !path.startsWith(name))));
  const verdict = await verifyTraces({ paths: [run], specDirectory, lost: [lost] });
  expect(verdict.kind).toBe("accepted");
  // Either all steps have a verdict, or a warning says that they have none.
  const isWarned = verdict.warnings.some((text) => text.includes("not their steps together"));
  expect(isWarned).toBe(verdict.shardSteps !== shardSteps);
});

test("a lost node excuses a missing lock only if it was a member, and its lines end before the commit", async () => {
  const files = load(rejected("batch-committed-without-a-lock"));
  const member = lines[0]!.node;
  const former = "00000000-0000-4000-8000-000000000000";
  const claim = merged(files).find((line) => line.event === "ClaimShard" && line["shard"] === 2)!;
  // A line names the members of `meta` before the batch.
  const resumed = merged(files).findLast((line) => line.event === "Resume" && line["group"] === "meta")!;
  const configuration = { index: claim["index"], voters: [...new Set(lines.map(({ node }) => node))], learners: [] };
  const told = [...merged(files), { ...resumed, commitIndex: claim["index"], configuration }];
  const commit = told.find(({ node, event }) => node === member && event === "CommitBatch")!;
  const settle = async (lost: string, lastSeq = Infinity) => {
    const examination = new Examination();
    const check = new ShardCheck({ specDirectory }, examination);
    await check.load();
    for (const line of told.filter((one) => one === told.at(-1) || one.node !== lost || one.seq <= lastSeq))
      check.add({ line: line as unknown as TraceLine, file: "", number: 0 });
    return [(await check.settle(new Set([lost])))?.event?.event, examination.warnings];
  };
  expect(await settle(member, commit.seq - 1)).toEqual([
    undefined,
    [expect.stringContaining("not their steps together")],
  ]);
  expect(await settle(member)).toEqual(["CommitBatch", []]);
  expect(await settle(former)).toEqual(["CommitBatch", []]);
});

test("a node that has removed lines holds no checkpoint back, although it is not in every shard", async () => {
  cpSync(sample, run, { recursive: true });
  for (const name of ["n1", "n2", "n3"])
    removeOldFiles(join(run, name), { incarnation: 1, part: 2 }, { mostBytes: 0, checkedSeq: 0 });
  const continuation = new Continuation();
  const verdict = await verifyTraces({ paths: [run], specDirectory, continuation });
  expect(verdict).toMatchObject({
    kind: "undecided",
    shardSteps,
    what: expect.stringContaining("all lines that could"),
  });
  expect(continuation.next?.shards).toBeDefined();
});

test("a redacted export is accepted, and the lines have no keys", async () => {
  const file = join(scratch, "evidence.jsonl");
  expect(await blixard("trace", "export", "--audit", file, "--redact", sample)).toMatchObject({ exit: 0 });
  expect(await blixard("trace", "check-export", file, "--unpack", run)).toMatchObject({ exit: 0 });
  expect(await verifyTraces({ paths: [run], specDirectory })).toMatchObject({ kind: "accepted", shardSteps });
  expect(JSON.stringify(lines)).not.toContain("/");
});
