/**
 * Lines that a node has removed to stay within its budget make a run undecided. They are no violation, and the check
 * begins again after them (row T4).
 */

import { cpSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { removeOldFiles } from "../../../src/trace/writing/removal.ts";
import { errorOf, verifyTraces } from "../../../src/checker/verify/check.ts";
import { latestCheckpoint, writeCheckpoint } from "../../../src/checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../../src/checker/verify/checkpoints/continuation.ts";
import { type FollowState, followTraces } from "../../../src/checker/verify/follow/follow.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { samplePath } from "../../samples/sample-path.ts";

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-removed-"));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const specDirectory = ownSpecDirectory();
const options = (): { paths: string[]; specDirectory: string } => ({ paths: [root], specDirectory });

/** Copies a sample in which these nodes have removed their first files. */
function cut(sample: string, nodes: readonly string[] = ["n1"]): void {
  cpSync(samplePath(sample), root, { recursive: true });
  for (const node of nodes)
    removeOldFiles(join(root, node), { incarnation: 2, part: 1 }, { mostBytes: 0, checkedSeq: 0 });
}

test("if a node has removed its first lines, the others are checked, and the report names the lines", async () => {
  cut("accepted/leader-killed");
  const verdict = await verifyTraces(options());
  expect(verdict.kind).toBe("undecided");
  expect(verdict.steps).toBeGreaterThan(400);
  expect(errorOf(verdict)).toMatchObject({ code: "UNDECIDED", exit: 8 });
  // This trace is older than the lines with the state of the node.
  expect(verdictText(verdict)).toMatch(/lines 1 to \d+ of n1 were removed.* lines of n1 cannot be checked until/);
  const stop = new AbortController();
  const onState = ({ steps }: FollowState): void => void (steps === verdict.steps && stop.abort());
  const followed = await followTraces({ ...options(), signal: stop.signal, onState });
  expect(followed.verdict).toMatchObject({ kind: "undecided", steps: verdict.steps });
});

test("a mistake of another node is found", async () => {
  cut("rejected/vote-while-a-leader-is-heard");
  const verdict = await verifyTraces(options());
  expect(verdict).toMatchObject({ kind: "rejected", event: { event: "HandleRequestVoteRequest" } });
});

test("if traces of a third node are missing, nobody is accused", async () => {
  cut("rejected/traces-of-a-node-missing");
  const verdict = await verifyTraces(options());
  expect(verdict).toMatchObject({ kind: "rejected", code: "TRACE_GAP" });
});

test("if all nodes have removed lines, the check begins again after them, and the next one is complete", async () => {
  cut("accepted/every-node-restarted", ["n1", "n2", "n3"]);
  const checkpoints = join(root, "checked");
  const paths = ["n1", "n2", "n3"].map((node) => join(root, node));
  const first = await blixard("verify", "--checkpoint", checkpoints, ...paths);
  expect(first).toMatchObject({ exit: 8, stdout: expect.stringMatching(/^Undecided.*all lines that could/s) });
  expect(first.stderr).toContain("checkpoint 1 is written: the next check continues there");
  expect(latestCheckpoint(checkpoints)).toMatchObject({ number: 1 });
  const next = await blixard("verify", "--checkpoint", checkpoints, ...paths);
  expect(next).toMatchObject({ exit: 0, stdout: expect.stringContaining("after checkpoint 1") });

  const stop = new AbortController();
  const continuation = new Continuation();
  const followed = await followTraces({
    paths,
    specDirectory,
    continuation,
    signal: stop.signal,
    onState: ({ behindMs, steps }) => void (steps > 0 && behindMs < 1 && stop.abort()),
    onCheckpoint: () => continuation.wrote(writeCheckpoint(join(root, "followed"), continuation.next!)),
  });
  expect(followed.verdict).toMatchObject({ kind: "undecided" });
  expect(readdirSync(join(root, "followed"))).toHaveLength(1);
});
