/** `verify` follows the file of a period: a named gap is no violation, and never passes unnoticed (row T4). */

import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { periodFile, type TraceGap, writeTracePeriod } from "../../../../../src/trace/transfer/trace-period.ts";
import { verifyTraces } from "../../../../../src/checker/verify/check.ts";
import { writeCheckpoint } from "../../../../../src/checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../../../../src/checker/verify/checkpoints/continuation.ts";
import { ownSpecDirectory } from "../../../../../src/checker/verify/load-specification.ts";
import { exportTla } from "../../../../../src/checker/verify/tlc/tla-export.ts";
import type { Verdict } from "../../../../../src/checker/verify/verdict.ts";
import { type Files, load } from "../../../../conformance/sample-files.ts";
import { samplePath } from "../../../../samples/sample-path.ts";

const specDirectory = ownSpecDirectory();
let root: string;
let run: string;
let files: Files;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-gaps-"));
  run = join(root, "run");
  cpSync(samplePath("accepted/every-node-restarted"), run, { recursive: true });
  rmSync(join(run, "verdict.json"));
  files = load(run);
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const verdict = (more = {}): Promise<Verdict> => verifyTraces({ paths: [run], specDirectory, ...more });
const pathOf = (name: string, incarnation: number): string => `${name}/trace-00000${incarnation}-0001.jsonl`;
const textOf = (lines: readonly object[]): string => lines.map((line) => `${JSON.stringify(line)}\n`).join("");

/** Removes a file, and returns its gap. */
function remove(name: string, incarnation: number): TraceGap {
  const lines = files.get(pathOf(name, incarnation))!;
  rmSync(join(run, pathOf(name, incarnation)));
  return { node: lines[0]!.node, fromSeq: lines[0]!.seq, toSeq: lines.at(-1)!.seq, reason: "a reason" };
}

/** Returns the checkpoint of the lines up to `clock`, and removes the files that end before it. */
async function checkpointAt(clock: number): Promise<string> {
  const before = join(root, "before");
  for (const [path, lines] of files) {
    const checked = lines.filter((line) => line.clock <= clock);
    mkdirSync(join(before, path, ".."), { recursive: true });
    if (checked.length > 0) writeFileSync(join(before, path), textOf(checked));
    if (checked.length === lines.length) rmSync(join(run, path));
  }
  const continuation = new Continuation();
  await verifyTraces({ paths: [before], specDirectory, continuation });
  writeCheckpoint(root, continuation.next!);
  return readFileSync(join(root, "checkpoint-000001.json"), "utf8");
}

test.each([
  ["n1", 1],
  ["n1", 4],
  ["n2", 3],
  ["n3", 2],
])("without the file of %s in incarnation %i, the run is undecided if the gap is named", async (name, incarnation) => {
  const gap = remove(name, incarnation);
  writeTracePeriod(run, { gaps: [] });
  expect(await verdict()).toMatchObject({ kind: "rejected", code: "TRACE_GAP" });
  writeTracePeriod(run, { gaps: [gap] });
  const what = expect.stringContaining(`lines ${gap.fromSeq} to ${gap.toSeq} of ${name}`);
  expect(await verdict()).toMatchObject({ kind: "undecided", what, lines: 1044 - (gap.toSeq! - gap.fromSeq + 1) });
});

test("a gap explains no other missing lines than its own", async () => {
  const gap = remove("n1", 4);
  remove("n1", 3);
  writeTracePeriod(run, { gaps: [gap] });
  expect(await verdict()).toMatchObject({ kind: "rejected", code: "TRACE_GAP" });
});

test("missing last lines are a warning, also if a shell names the content of the directory", async () => {
  writeTracePeriod(run, { gaps: [{ ...remove("n2", 5), toSeq: null }] });
  const warned = {
    kind: "accepted",
    warnings: [expect.stringMatching(/^the lines of n2 from 313 on are missing \(a reason/)],
  };
  expect(await verdict()).toMatchObject(warned);
  expect(await verdict({ paths: readdirSync(run).map((name) => join(run, name)) })).toMatchObject(warned);
});

test("a violation after a gap is found", async () => {
  writeTracePeriod(run, { gaps: [remove("n1", 2)] });
  const [path, lines] = [...files].findLast(([, all]) => all.some(({ event }) => event === "AdvanceCommitIndex"))!;
  const line = lines.findLast(({ event }) => event === "AdvanceCommitIndex")!;
  line["commitIndex"] = Number(line["commitIndex"]) + 1;
  writeFileSync(join(run, path), textOf(lines));
  expect(await verdict()).toMatchObject({ kind: "rejected", event: { node: line.node, seq: line.seq } });
});

test("the check begins at the checkpoint of the period, and ends at its clock", async () => {
  const checkpoint = await checkpointAt(300);
  writeTracePeriod(run, { checkpoint, lastClock: 500, gaps: [] });
  const lines = [...files.values()].flat().filter(({ clock }) => clock > 300 && clock <= 500).length;
  expect(await verdict()).toMatchObject({ kind: "accepted", lines, from: { number: 1 }, warnings: [] });
  expect(await verdict({ fromStart: true })).toMatchObject({ kind: "rejected", code: "TRACE_GAP" });
});

test("after the checkpoint of a period, missing last lines that no gap names are not left for a next check", async () => {
  writeTracePeriod(run, { checkpoint: await checkpointAt(300), gaps: [] });
  remove("n2", 5);
  expect(await verdict()).toMatchObject({ kind: "rejected", code: "TRACE_GAP" });
});

test("a damaged file of the period is refused by name", async () => {
  const checkpoint = await checkpointAt(300);
  writeTracePeriod(run, { checkpoint, gaps: [] });
  const text = readFileSync(join(run, periodFile), "utf8");
  const badGap = text.replace('"gaps": []', '"gaps": [{"node": "a", "fromSeq": 5, "toSeq": 2, "reason": ""}]');
  for (const damaged of ["", "null", text.slice(0, -20), text.replace("previous", "previouz"), badGap]) {
    writeFileSync(join(run, periodFile), damaged);
    expect(await verdict()).toMatchObject({ kind: "rejected", code: "TRACE_INVALID", file: join(run, periodFile) });
  }
});

test("for TLC, a node begins after its last gap", async () => {
  const gap = remove("n1", 4);
  writeTracePeriod(run, { gaps: [gap] });
  const directory = join(root, "tlc");
  await exportTla({ paths: [run], directory, specDirectory, allowTorn: false, warn: () => {} });
  const lines = readFileSync(join(directory, "meta", "trace.ndjson"), "utf8")
    .trimEnd()
    .split("\n");
  const first = lines.map((text) => JSON.parse(text)).find(({ node }) => node === gap.node);
  expect(first.seq).toBe(gap.toSeq! + 2);
  expect(readFileSync(join(directory, "meta", "BlixardTraceFile.tla"), "utf8")).toContain(
    `CutNodes == {"${gap.node}"}`,
  );
});
