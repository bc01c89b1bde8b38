/** The missing last lines of a node excuse only what follows its last line. A closing line leaves no gap (row T4). */

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { TraceLine } from "../../../../src/trace/event.ts";
import { writeTracePeriod } from "../../../../src/trace/transfer/trace-period.ts";
import { verifyTraces } from "../../../../src/checker/verify/check.ts";
import { followTraces } from "../../../../src/checker/verify/follow/follow.ts";
import { ownSpecDirectory } from "../../../../src/checker/verify/load-specification.ts";
import type { Verdict } from "../../../../src/checker/verify/verdict.ts";
import { samplePath } from "../../../samples/sample-path.ts";
import { linesOf } from "../../audit/page/sample-traces.ts";
import { blixard } from "../../cli/captured.ts";
import { writeRun } from "./lost-ends.ts";

const specDirectory = ownSpecDirectory();
const { signal } = new AbortController();

let run: string;
beforeEach(() => void (run = mkdtempSync(join(tmpdir(), "blixard-ends-"))));
afterEach(() => rmSync(run, { recursive: true, force: true }));

const idOf = (lines: readonly TraceLine[], name: string): string =>
  lines.find((line) => line.event === "Header" && line.name === name)!.node;

/** Writes the lines without those of `node` after `lastSeq`. */
function writeUpTo(lines: readonly TraceLine[], node: string, lastSeq: number): void {
  writeRun(
    run,
    lines.filter((line) => line.node !== node || line.seq <= lastSeq),
  );
}

/** Checks the run against a cluster that has removed `former`. */
async function followedWithout(lines: readonly TraceLine[], former: string): Promise<Verdict> {
  const all = [...new Set(lines.map(({ node }) => node))].map((node) => ({
    node,
    name: node,
    state: "complete" as const,
  }));
  let round = 0;
  const fetch = async () => (++round === 1 ? all : all.filter(({ node }) => node !== former));
  const source = { roundMs: 0, fetch };
  return (await followTraces({ paths: [run], specDirectory, once: true, source, silenceTimeoutMs: 0, signal })).verdict;
}

describe("n2 acknowledges an entry before it is durable", () => {
  const lines = linesOf("rejected/acknowledged-before-durable");
  const n2 = idOf(lines, "n2");
  const checks: Readonly<Record<string, (lastSeq: number) => Promise<Verdict>>> = {
    "a period names the gap": (lastSeq) => {
      writeTracePeriod(run, { gaps: [{ node: n2, fromSeq: lastSeq + 1, toSeq: null, reason: "it was removed" }] });
      return verifyTraces({ paths: [run], specDirectory });
    },
    "`--lost` names the node": () => verifyTraces({ paths: [run], specDirectory, lost: ["n2"] }),
    "`--follow --lost` names the node": async () =>
      (await followTraces({ paths: [run], specDirectory, lost: ["n2"], once: true, signal })).verdict,
    "the cluster has removed the node": () => followedWithout(lines, n2),
  };

  test.each(Object.entries(checks))("that is a violation before the gap, and not in it, if %s", async (_, check) => {
    writeUpTo(lines, n2, 150);
    expect(await check(150)).toMatchObject({ code: "TRACE_REFUSED", event: { from: n2, seq: 41 } });
    writeUpTo(lines, n2, 3);
    expect(await check(3)).toMatchObject({ kind: "accepted", warnings: [expect.stringContaining("not checked")] });
  });
});

test.each(["before", "after"])(
  "the export of a real cluster has the violation %s the removal of its node",
  async (name) => {
    execFileSync("tar", ["-C", run, "-xzf", samplePath("gaps/violation-of-a-removed-node.tar.gz")]);
    const { exit, stdout } = await blixard(
      "trace",
      "check-export",
      join(run, `${name}.jsonl`),
      "--html",
      join(run, "page"),
    );
    expect({ exit, stdout }).toEqual({ exit: 8, stdout: expect.stringContaining("Violation found") });
  },
);

describe("the closing line", () => {
  const lines = linesOf("accepted/members-removed");
  const { node } = lines.find(({ event }) => event === "Removed")!;
  const after = ({ incarnation, seq, clock }: TraceLine, event: object): TraceLine =>
    ({ group: "meta", node, incarnation, seq: seq + 1, clock: clock + 1, ...event }) as TraceLine;
  const closed = (all: readonly TraceLine[]): readonly TraceLine[] => [
    ...all,
    after(
      all.findLast((line) => line.node === node)!,
      { event: "CloseTrace" },
    ),
  ];

  test("makes the verdict on a former member clean, and without it the gap stays", async () => {
    writeRun(run, closed(lines));
    expect(await followedWithout(lines, node)).toMatchObject({ kind: "accepted", warnings: [] });
    writeRun(run, lines);
    expect(await followedWithout(lines, node)).toMatchObject({ warnings: [expect.stringContaining("is lost")] });
  });

  test("leaves no excuse for a message that the node has not sent", async () => {
    writeRun(run, closed(lines.filter((line) => line.node !== node || line.seq <= 20)));
    expect(await followedWithout(lines, node)).toMatchObject({ code: "TRACE_REFUSED" });
    expect(await verifyTraces({ paths: [run], specDirectory })).toMatchObject({ code: "TRACE_REFUSED" });
  });

  test("is the last line of its node, in all groups", async () => {
    const all = closed(lines);
    writeRun(run, [...all, after(all.at(-1)!, { group: "shard-1-9", event: "Trim", index: 1 })]);
    const what = expect.stringContaining("follows the closing line");
    expect(await verifyTraces({ paths: [run], specDirectory })).toMatchObject({ kind: "rejected", what });
  });
});
