/** The lines that a power cut takes are a gap: no node is accused for them, and they excuse nothing else (row T4). */

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { seededRandom } from "../../../src/core/raft/random.ts";
import { simulate, type SimulationOptions } from "../../../src/sim/simulate.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { openRun } from "../../../src/trace/reading/merge.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { Continuation } from "../../../src/checker/verify/checkpoints/continuation.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { linesOf } from "../../unit/audit/page/sample-traces.ts";
import { sampleHead, sampleText } from "../../unit/audit/sample-export.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { withBoots, withLostEnds, writeRun } from "../../unit/checker/verify/lost-ends.ts";
import { specDirectory } from "../simulation/specification.ts";
import { follow, seeds } from "./simulated-source.ts";

let root: string;
let run: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-power-cut-"));
  run = join(root, "run");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

function verified(lines: readonly TraceLine[], more = {}): Promise<Verdict> {
  writeRun(run, lines);
  return verifyTraces({ paths: [run], specDirectory, ...more });
}

/** The permanent check gets all lines at once, as after a power cut of its own machine. */
async function followed(lines: readonly TraceLine[]): Promise<Verdict> {
  const own = (node: string) => lines.filter((line) => line.node === node).map((line) => ({ line, round: 0 }));
  return (
    await follow(new Map(lines.map(({ node }) => node).map((node) => [node, own(node)])), () => "answers", {
      once: true,
    })
  ).verdict;
}

const idOf = (lines: readonly TraceLine[], name: string): string =>
  lines.find((line) => line.event === "Header" && line.name === name)!.node;

describe("a real cluster of which two nodes have lost lines", () => {
  let lines: readonly TraceLine[];
  let gaps: readonly object[];
  beforeEach(() => {
    execFileSync("tar", ["-C", root, "-xzf", samplePath("gaps/power-cut.tar.gz")]);
    lines = [...openRun(findRuns([root])[0]!, { schema: true, allowTorn: false, warn: () => {} }).lines].map(
      ({ line }) => line,
    );
    gaps = [
      { node: idOf(lines, "n1"), fromSeq: 167, reason: expect.stringContaining("seems to have lost") },
      { node: idOf(lines, "n3"), fromSeq: 67, reason: expect.stringContaining("has lost") },
    ];
  });

  test("`verify` and the permanent check name the same gaps, and are undecided", async () => {
    const verdict = await verified(lines);
    expect(verdict).toMatchObject({ kind: "undecided", gaps, lines: lines.length });
    const { kind, warnings } = await followed(lines);
    expect([kind, warnings.toSorted()]).toEqual([verdict.kind, verdict.warnings.toSorted()]);
  });

  test("if the headers show the reboots, both accept the rest, and name the same gaps", async () => {
    const known = { kind: "accepted", gaps: [{ fromSeq: 167 }, { fromSeq: 67 }], lines: lines.length };
    const verdict = await verified(withBoots(lines, true));
    expect(verdict).toMatchObject(known);
    expect(verdict.warnings.join()).not.toContain("seems");
    const { kind, warnings } = await followed(withBoots(lines, true));
    expect([kind, warnings.toSorted()]).toEqual([verdict.kind, verdict.warnings.toSorted()]);
  });

  test("if the headers show that no machine has rebooted, no gap is assumed", async () => {
    const same = withBoots(lines, false);
    expect([await verified(same), await followed(same)]).toMatchObject([{ kind: "rejected" }, { kind: "rejected" }]);
  });

  test.each([true, false])(
    "the page of an export has each gap once, whether the export names it (%s)",
    async (isNamed) => {
      const found = isNamed ? ((await verified(lines)).gaps ?? []) : [];
      const members = ["n1", "n2", "n3"].map((name) => ({ node: idOf(lines, name), name, role: "voter" as const }));
      const text = sampleText({
        head: { ...sampleHead, members, signed: false },
        gaps: found.map((gap) => ({ of: "lines", ...gap })),
        acknowledgements: [],
        events: [],
        lines: lines.map((line) => ({ line })),
      });
      writeFileSync(join(root, "export"), text);
      const { stdout } = await blixard("trace", "check-export", join(root, "export"), "--html", join(root, "page"));
      expect(stdout).toMatch(/^Only partly checked[^]*The traces have 2 gaps/m);
      expect(readFileSync(join(root, "page"), "utf8").match(/<\/b> before its restart at line/g)).toHaveLength(2);
    },
  );

  test.each([202, 204, 207, 212, 230, 243])(
    "a checkpoint at clock %i loses neither a gap nor a line",
    async (clock) => {
      const first = new Continuation();
      await verified(
        lines.filter((line) => line.clock <= clock),
        { continuation: first },
      );
      const continuation = new Continuation(first.next && { ...first.next, number: 1, hash: "1" });
      const verdict = await verified(lines, { continuation });
      expect(verdict.kind, verdictText(verdict)).not.toBe("rejected");
      expect(continuation.next?.lines).toBe(lines.length);
    },
  );

  test.each([204, 212, 230])("a checkpoint at clock %i keeps that a machine has rebooted", async (clock) => {
    const all = withBoots(lines, true);
    const first = new Continuation();
    await verified(
      all.filter((line) => line.clock <= clock),
      { continuation: first },
    );
    const continuation = new Continuation(first.next && { ...first.next, number: 1, hash: "1" });
    expect(await verified(all, { continuation })).toMatchObject({ kind: "accepted" });
  });
});

describe("n1 leads, loses its last entries with its last lines, and restarts", () => {
  const whole = linesOf("accepted/every-node-restarted");
  const [n1 = "", n2 = ""] = ["n1", "n2"].map((name) => idOf(whole, name));
  const lostOf = ([first]: readonly TraceLine[]): number => (first!.node === n1 && first!.incarnation === 5 ? 30 : 0);
  const lines = withLostEnds(whole, lostOf);
  const restart = lines.find(
    ({ node, incarnation, event }) => node === n1 && incarnation === 6 && event === "Restart",
  )!;
  const changed = (wanted: TraceLine, fields: object): readonly TraceLine[] =>
    lines.map((line) => (line === wanted ? { ...line, ...fields } : line));

  test("its own restart shows the gap, so the rest is accepted", async () => {
    const expected = { kind: "accepted", gaps: [{ node: n1, fromSeq: restart.seq - 1 }] };
    expect([await verified(lines), await followed(lines)]).toMatchObject([expected, expected]);
  });

  test.each([10, 30])("so does a copy that has kept %i of the lost lines", async (count) => {
    const copied = withLostEnds(whole, lostOf, ({ seq }) => seq < restart.seq - 1 + count);
    const expected = { kind: "accepted", gaps: [{ node: n1, fromSeq: restart.seq - 1 }], lines: lines.length + count };
    expect([await verified(copied), await followed(copied)]).toMatchObject([expected, expected]);
  });

  const stepsOf = (node: string) =>
    lines.filter((line) => line.node === node && "term" in line && line.event !== "Resume");
  test.each([
    ["its last line before the gap", stepsOf(n1).findLast(({ incarnation }) => incarnation === 5)!],
    ["its first line after the restart", stepsOf(n1).find(({ seq }) => seq > restart.seq)!],
    ["its last line", stepsOf(n1).at(-1)!],
    ["a line of another node during the gap", stepsOf(n2).find(({ clock }) => clock > restart.clock + 10)!],
    ["its restart, which its next state disproves", restart],
  ])("a lie in %s is a violation", async (_, line) => {
    const expected = { code: "TRACE_REFUSED", event: { node: line.node, seq: line.seq } };
    const lie = changed(line, { term: 99 });
    for (const all of [lie, withBoots(lie, true)])
      expect([await verified(all), await followed(all)]).toMatchObject([expected, expected]);
  });

  test("a reboot that has taken no lines is no gap", async () => {
    const verdict = await verified(withBoots(whole, true));
    expect([verdict.kind, verdict.gaps, verdict.warnings]).toEqual(["accepted", undefined, []]);
  });

  /** Returns the run with a further line of n1 about a VM that it has never had. */
  function withStrangeGuest(all: readonly TraceLine[]): readonly TraceLine[] {
    const { incarnation, seq, clock } = all.findLast(({ node }) => node === n1)!;
    const stamps = { group: "meta", node: n1, incarnation, seq: seq + 1, clock: clock + 1 };
    return [...all, { ...stamps, event: "ReportVm", vm: "other", uuid: "other", generation: 1, observed: "paused" }];
  }

  test("the gap does not explain a guest that the node cannot have started in it", async () => {
    const header = whole.findLast(({ node, event }) => node === n1 && event === "Header");
    const onlyShown = whole.map((line) => (line === header ? { ...line, afterLoss: true as const } : line));
    const expected = { code: "TRACE_REFUSED", event: { vm: "other" } };
    for (const lie of [lines, onlyShown, withBoots(lines, true)].map(withStrangeGuest))
      expect([await verified(lie), await followed(lie)]).toMatchObject([expected, expected]);
  });

  test("nor does it after a checkpoint of level 7, which has no variable for gaps", async () => {
    const first = new Continuation();
    await verified(lines, { continuation: first });
    const { variables, groups } = first.next!;
    const at = variables.indexOf("unseen");
    const former = {
      ...first.next!,
      variables: variables.toSpliced(at, 1),
      groups: { meta: groups["meta"]!.map((state) => state.toSpliced(at, 1)) },
    };
    const continuation = new Continuation({ ...former, number: 1, hash: "1" });
    const verdict = await verified(withStrangeGuest(lines), { continuation });
    expect(verdict).toMatchObject({ code: "TRACE_REFUSED", event: { vm: "other" } });
  });

  test.each([{ term: 6 }, { votedFor: "" }, { lastLogIndex: 20, commitIndex: 20 }])(
    "the gap does not explain a restart without what was durable: %j",
    async (fields) => {
      const header = lines[lines.findLastIndex(({ node, seq }) => node === n1 && seq === restart.seq - 1)]!;
      const all = changed(restart, fields).map((line) =>
        line === header ? { ...line, afterLoss: true as const } : line,
      );
      expect(await verified(all)).toMatchObject({ code: "TRACE_REFUSED", event: { node: n1, seq: restart.seq } });
    },
  );
});

test.each([5, 40])(
  "no gap of %i lines explains an acknowledgement of more than the disk has afterwards",
  async (count) => {
    const whole = linesOf("accepted/every-node-restarted");
    const n1 = idOf(whole, "n1");
    const lines = withLostEnds(whole, ([first]) => (first!.node === n1 && first!.incarnation === 4 ? count : 0));
    const restart = lines.find(
      ({ node, incarnation, event }) => node === n1 && incarnation === 5 && event === "Restart",
    )!;
    const acknowledgement = lines.findLast(
      (line) => line.event === "HandleAppendEntriesResponse" && line.from === n1 && line.matchIndex === 27,
    )!;
    const moved = { ...acknowledgement, matchIndex: 28 } as TraceLine;
    expect(restart).toMatchObject({ lastLogIndex: 27 });
    expect((await verified(lines)).kind).not.toBe("rejected");
    const lie = lines.map((line) => (line === acknowledgement ? moved : line));
    for (const all of [lie, withBoots(lie, true)])
      expect(await verified(all)).toMatchObject({ code: "TRACE_REFUSED", event: moved });
  },
);

function simulatedLines(seed: number, faults: SimulationOptions["faults"]): readonly TraceLine[] {
  const load = { leases: true, clients: seed % 3 === 0 ? 0 : 1, thinkMs: 400, vmShare: 0.6 };
  return simulate({ seed, nodes: 3, seconds: 20, faults, upgrade: false, ...load }).lines.flatMap(({ lines }) => lines);
}

/** Lets most incarnations lose up to `most` lines, and expects that no node is accused. Returns the warnings. */
async function checkWithCuts(whole: readonly TraceLine[], seed: number, most: number): Promise<readonly string[]> {
  const random = seededRandom(seed);
  const lines = withLostEnds(whole, () => (random.next() < 0.7 ? Math.floor(random.next() * most) : 0));
  const verdicts = [await verified(lines), await followed(lines)];
  for (const verdict of verdicts) {
    const about = `seed ${seed}\n${verdictText(verdict)}`;
    expect.soft([verdict.kind === "rejected", verdict.lines], about).toEqual([false, lines.length]);
  }
  return verdicts.flatMap(({ warnings }) => warnings);
}

// With seed 19, a worker loses the line with which it has made a disk.
test.each([...seeds(2), 19])("no simulated node is accused, wherever its lines end (seed %i)", async (seed) => {
  const whole = simulatedLines(
    seed,
    seed % 2 === 1 ? "swarm" : ["crash", "crash-at-write", "launch-crash", "partition"],
  );
  const warnings: string[] = [];
  for (const [at, most] of [3, 10, 40, 200].entries())
    warnings.push(...(await checkWithCuts(whole, seed * 100 + at, most)));
  expect(warnings.length > 0).toBe(whole.some(({ incarnation }) => incarnation > 1));
});

test.each([1, 2])("with boot ids, no simulated power cut is undecided (seed %i)", async (seed) => {
  const whole = simulatedLines(seed, ["crash"]);
  const gaps: unknown[] = [];
  for (const lost of [2, 6, 15]) {
    const lines = withLostEnds(whole, () => lost);
    const verdict = await verified(withBoots(lines, true));
    expect.soft(verdict.kind, `${lost} lines\n${verdictText(verdict)}`).toBe("accepted");
    gaps.push(...(verdict.gaps ?? []));
  }
  expect(gaps.length).toBeGreaterThan(0);
});

test("nor if a quorum loses so many lines that its new term overtakes the lines of the third node", async () => {
  const warnings: string[] = [];
  for (const [seed, cuts, most] of [
    [1, 107, 200],
    [3, 302, 100],
    [10, 1009, 60],
    [17, 1703, 200],
  ] as const)
    warnings.push(...(await checkWithCuts(simulatedLines(seed, ["crash"]), cuts, most)));
  expect(warnings).toContainEqual(expect.stringContaining("has hidden the order"));
});
