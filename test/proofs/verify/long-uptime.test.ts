/** The check and its exports work after a year of uptime, and beyond 2^31 lines, entries and milliseconds (row T4). */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { parseConfiguration } from "../../../src/tla/parse/configuration.ts";
import { checkModel } from "../../../src/tla/search/model.ts";
import { loadSpecification } from "../../../src/tla/specification.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { recordRemoval } from "../../../src/trace/removed-files.ts";
import { verifyTraces } from "../../../src/verify/check.ts";
import { loadGrammar } from "../../../src/verify/grammar.ts";
import { ownSpecDirectory } from "../../../src/verify/load-specification.ts";
import { readModel } from "../../../src/verify/model-source.ts";
import { parsedModules } from "../../../src/verify/parsed-modules.ts";
import { verdictText } from "../../../src/verify/report/report.ts";
import { exportTla } from "../../../src/verify/tla-export.ts";
import { write } from "../../conformance/make-samples.ts";
import { type Files, find, isEvent, type Line, load } from "../../conformance/sample-files.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { LongTrace } from "../../unit/verify/long-trace.ts";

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

/** Returns the files of three nodes. Each number is a write with that many entries. */
function filesWith(writes: readonly number[]): Files {
  const files: Files = new Map();
  const trace = new LongTrace((node, line) => {
    const path = `${node}/trace-000001-0001.jsonl`;
    files.set(path, [...(files.get(path) ?? []), { ...line, clock: line.clock * 4 } as unknown as Line]);
  });
  for (const count of writes) trace.write(count);
  return files;
}

describe("beyond 2^32 entries", () => {
  const writes = [1e9, 2, 2e9, 2e9, 1, 3];

  test("the check continues at its checkpoint", async () => {
    const checkpoints = join(scratch, "checkpoints");
    const check = async (files: Files): Promise<unknown> =>
      JSON.parse((await blixard("verify", "--json", "--checkpoint", checkpoints, written(files))).stdout);
    expect(await check(filesWith(writes.slice(0, -1)))).toMatchObject({ ok: true, checkpoint: { number: 1 } });
    expect(await check(filesWith(writes))).toMatchObject({ ok: true, from: { number: 1 }, steps: 17 });
  });

  test("a rejection has its report", async () => {
    const files = filesWith(writes);
    const commits = [...files.values()].flat().filter(({ event }) => event === "AdvanceCommitIndex");
    const last = commits.at(-1)!;
    last["commitIndex"] = Number(last["commitIndex"]) + 1;
    expect(verdictText(await verify(written(files)))).toMatch(/CommittedAgrees: \w+ commits entry 50000000\d\d,/);
  });

  /** Removes all lines before the last two writes. Each node has written 2^32 lines, and states what it has. */
  function resumed(change: (files: Files) => void = () => {}): string {
    const earlier = filesWith(writes.slice(0, -2));
    const files = filesWith(writes);
    const all = [...earlier.values()].flat();
    const configuration = all.flatMap((line) => (line["configurations"] as object[] | undefined) ?? []).at(-1);
    const leader = all.findLast(({ role }) => role === "Leader")!.node;
    for (const [path, before] of earlier) {
      const { group, node, incarnation, seq, clock, term, role, lastLogIndex, commitIndex } = before.findLast(
        (line) => "role" in line,
      )!;
      const { digests } = before.findLast(({ event }) => event === "Apply") as unknown as TraceLine & {
        event: "Apply";
      };
      const stamp = { group, node, incarnation, seq, clock: clock + 2, term, role, lastLogIndex, commitIndex };
      const state = { votedFor: leader, leader, commitTerm: term, entries: [], configuration, vms: [], round: 2 ** 33 };
      const times = { electionTimeoutMs: 1000, heardMs: yearMs, promisedMs: 0 };
      const resume = { ...stamp, event: "Resume", ...state, ...times, digest: digests.at(-1)!.digest };
      const lines = [{ ...before[0]!, clock }, resume, ...files.get(path)!.slice(before.length)];
      files.set(
        path,
        lines.map((line, at) => ({ ...line, seq: 2 ** 32 + 1 + at })),
      );
    }
    change(files);
    const directory = written(files);
    for (const [path, [header]] of files) {
      const removal = { file: "", node: header!.node, lastSeq: 2 ** 32, sha256: "", removedAt: "" };
      recordRemoval(join(directory, path, ".."), removal);
    }
    return directory;
  }

  test("nodes that have removed their earlier lines are checked from their state on, also by TLC", async () => {
    const directory = resumed();
    const what = expect.stringContaining("after them are accepted");
    expect(await verify(directory)).toMatchObject({ kind: "undecided", what, steps: 37 });
    expect(await linesLeftByTlc(directory)).toBe(0);
  });

  test("an entry that is applied before its commit is found there, also by TLC", async () => {
    const directory = resumed((files) => {
      const { line } = find(files, isEvent("Apply"));
      line["index"] = Number(line["index"]) + 1;
      (line["digests"] as { index: unknown }[])[0]!.index = line["index"];
    });
    expect(await verify(directory)).toMatchObject({
      kind: "rejected",
      explanation: { law: "NoVmChangeWithoutCommit" },
    });
    expect(await linesLeftByTlc(directory)).toBeGreaterThan(0);
  });
});
