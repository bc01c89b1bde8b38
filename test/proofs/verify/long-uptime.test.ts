/** The check and its exports work after a year of uptime, and beyond 2^31 lines, entries and milliseconds (row T4). */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { parseConfiguration } from "../../../src/checker/tla/parse/configuration.ts";
import { checkModel } from "../../../src/checker/tla/search/model.ts";
import { loadSpecification } from "../../../src/checker/tla/specification.ts";
import { recordRemoval } from "../../../src/trace/writing/removed-files.ts";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { latestCheckpoint, writeCheckpoint } from "../../../src/checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../../src/checker/verify/checkpoints/continuation.ts";
import { loadGrammar } from "../../../src/checker/verify/grammar.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { readModel } from "../../../src/checker/verify/model-source.ts";
import { parsedModules } from "../../../src/checker/verify/parsed-modules.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { exportTla } from "../../../src/checker/verify/tlc/tla-export.ts";
import { write } from "../../conformance/make-samples.ts";
import { type Files, find, type Line, load } from "../../conformance/sample-files.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { LongTrace } from "../../unit/checker/verify/long-trace.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-uptime-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const specDirectory = ownSpecDirectory();
const yearMs = 365 * 86_400_000;
let directories = 0;

function written(files: Files): string {
  const directory = join(scratch, String(++directories));
  write(directory, files);
  return directory;
}

const verify = (directory: string) => verifyTraces({ paths: [directory], specDirectory });

/** Explores the export of `meta` with the integers of TLC. Returns how many of its lines are no steps. */
async function linesLeftByTlc(traces: string): Promise<number> {
  const options = { directory: `${traces}-tla`, specDirectory, allowTorn: false, warn: () => {} };
  const [group] = await exportTla({ ...options, paths: [traces], group: "meta" });
  const file = (ending: string): string => join(group!.directory, `BlixardTraceFile.${ending}`);
  expect(readFileSync(join(group!.directory, "README.md"), "utf8")).toContain("original numbers");
  const source = readModel(file("tla"), file("cfg"));
  const configuration = parseConfiguration(source.configuration);
  const parts = { ...source, ...configuration, parse: await loadGrammar() };
  const specification = loadSpecification({ ...parts, parsed: (_, text) => parsedModules(text) });
  const search = checkModel(specification, configuration);
  for (;;) {
    const { done, value } = search.next();
    if (done === true) return group!.lines + 1 - value.depth;
  }
}

/** The machines have been on for a year, and their logical clocks are beyond 2^32. */
function aYearLater(sample: string): Files {
  const files = load(samplePath(sample));
  for (const line of [...files.values()].flat()) {
    line.clock += 2 ** 32;
    for (const field of ["localMs", "heardMs", "promisedMs", "sentMs", "atMs", "silentMs"])
      if (typeof line[field] === "number") line[field] += yearMs;
  }
  return files;
}

describe("after a year", () => {
  test.each(["accepted/reads", "accepted/tasks", "accepted/bound-vm"])("%s is accepted, also by TLC", async (name) => {
    const directory = written(aYearLater(name));
    expect(await verify(directory)).toMatchObject({ kind: "accepted" });
    expect(await linesLeftByTlc(directory)).toBe(0);
  });

  test("a task that is called late too early is still rejected by TLC", async () => {
    expect(await linesLeftByTlc(written(aYearLater("rejected/task-called-late-too-early")))).toBeGreaterThan(0);
  });

  test("a vote 1 ms before the end of the election timeout is rejected by TLC, and one at its end is not", async () => {
    const linesLeft = (earlyMs: number): Promise<number> => {
      const files = aYearLater("accepted/leader-killed");
      const { line, lines } = find(files, (one) => one.event === "HandlePreVoteRequest" && one["granted"] === true);
      delete line["leaderGone"];
      const timeoutMs = Number(lines.find(({ event }) => event === "Restart")!["electionTimeoutMs"]);
      line["localMs"] = Number(line["heardMs"]) + timeoutMs - earlyMs;
      return linesLeftByTlc(written(files));
    };
    expect([(await linesLeft(1)) > 0, await linesLeft(0)]).toEqual([true, 0]);
  });

  test("a trace that spans the year is exported, too", async () => {
    const files = load(samplePath("accepted/reads"));
    const lines = [...files.values()].flat();
    const middle = lines.filter(({ event }) => event === "ReadIndex").sort((a, b) => a.clock - b.clock)[3]!;
    for (const line of lines.filter(({ clock }) => clock >= middle.clock))
      for (const field of ["localMs", "heardMs", "sentMs"]) if (typeof line[field] === "number") line[field] += yearMs;
    const directory = written(files);
    expect(await verify(directory)).toMatchObject({ kind: "accepted" });
    expect(await linesLeftByTlc(directory)).toBe(0);
  });
});

const skipped = 5e9;
const indexFields = ["index", "prevLogIndex", "leaderCommit", "lastLogIndex", "commitIndex", "matchIndex"];

/** Returns the line as it would be after `skipped` further entries. */
function later<T extends Record<string, unknown>>(line: T): T {
  const indices = indexFields.filter((field) => field in line).map((field) => [field, Number(line[field]) + skipped]);
  const digests = line["digests"] as Record<string, unknown>[] | undefined;
  return { ...line, ...Object.fromEntries(indices), ...(digests && { digests: digests.map(later) }) };
}

/** Returns the line with the state of a node after its lines `before`. */
function resumeAfter(before: readonly Line[], leader: string): Line {
  const last = before.findLast((line) => "role" in line)!;
  const { group, node, incarnation, seq, term, role, lastLogIndex, commitIndex } = last;
  const listed = (field: string) => before.flatMap((line) => (line[field] ?? []) as Record<string, unknown>[]);
  const stamp = { group, node, incarnation, seq, clock: before.at(-1)!.clock + 1, event: "Resume" };
  const consensus = { term, role, lastLogIndex, commitIndex, votedFor: leader, leader, commitTerm: term, entries: [] };
  const state = {
    configuration: listed("configurations").at(-1),
    digest: listed("digests").at(-1)!["digest"],
    vms: [],
  };
  return { ...stamp, ...consensus, ...state, electionTimeoutMs: 1000, heardMs: yearMs, promisedMs: 0, round: 2 ** 33 };
}

describe("beyond 2^32 lines and entries", () => {
  const lines: Line[] = [];
  const trace = new LongTrace((_, line) => lines.push({ ...line, clock: line.clock * 2 } as unknown as Line));
  trace.write(1);
  const removed = lines.splice(0);
  for (const count of [2, 3]) trace.write(count);
  const linesOfWrite = lines.length / 2;
  const leader = removed.findLast(({ role }) => role === "Leader")!.node;

  /** Writes the traces of nodes that have removed 2^32 lines, state what they have, and go on with `rest`. */
  function resumed(rest: readonly Line[]): string {
    const files: Files = new Map();
    for (const node of trace.nodes) {
      const before = removed.filter((line) => line.node === node);
      const own = [before[0]!, resumeAfter(before, leader), ...rest.filter((line) => line.node === node)];
      files.set(
        `${node}/trace-000001-10000.jsonl`,
        own.map((line, at) => ({ ...later(line), seq: 2 ** 32 + 1 + at })),
      );
    }
    const directory = written(files);
    for (const node of trace.nodes)
      recordRemoval(join(directory, node), { file: "", node, lastSeq: 2 ** 32, sha256: "", removedAt: "" });
    return directory;
  }

  test("the nodes are checked from their state on, and the check continues at its checkpoint", async () => {
    const checkpoints = join(scratch, "checkpoints");
    const first = new Continuation();
    const paths = [resumed(lines.slice(0, linesOfWrite))];
    const what = expect.stringContaining("after them are accepted");
    expect(await verifyTraces({ paths, specDirectory, continuation: first })).toMatchObject({
      kind: "undecided",
      what,
    });
    writeCheckpoint(checkpoints, first.next!);
    const continuation = new Continuation(latestCheckpoint(checkpoints));
    expect(await verifyTraces({ paths: [resumed(lines)], specDirectory, continuation })).toMatchObject({
      kind: "accepted",
      steps: linesOfWrite,
    });
  });

  const commit = lines.findLast(({ event }) => event === "AdvanceCommitIndex")!;
  const lie = lines.with(lines.indexOf(commit), { ...commit, commitIndex: Number(commit["commitIndex"]) + 1 });

  test("a rejection has its report", async () => {
    expect(verdictText(await verify(resumed(lie)))).toMatch(/CommittedAgrees: \w+ commits entry 50000000\d\d,/);
  });

  test("TLC accepts the honest lines, and rejects the lie", async () => {
    expect(await linesLeftByTlc(resumed(lines))).toBe(0);
    expect(await linesLeftByTlc(resumed(lie))).toBeGreaterThan(0);
  });
});
