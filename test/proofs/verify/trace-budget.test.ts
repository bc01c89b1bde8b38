/**
 * A long run with file sizes, intervals and a budget that are a thousand times smaller than usual: a follower makes
 * checkpoints, the nodes remove files before the last but one, and the traces stay within the budget.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { traceSizes } from "../../../src/trace/writing/budget.ts";
import type { TraceEvent, TraceLine } from "../../../src/trace/event.ts";
import { removeOldFiles, storedBytes } from "../../../src/trace/writing/removal.ts";
import type { TraceFileName } from "../../../src/trace/trace-file-name.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { openTraceWriter, type TraceFiles } from "../../../src/trace/writing/writer.ts";
import { checkFiles } from "../../../src/checker/verify/check.ts";
import {
  type Checkpoint,
  latestCheckpoint,
  writeCheckpoint,
} from "../../../src/checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../../src/checker/verify/checkpoints/continuation.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { followTraces } from "../../../src/checker/verify/follow/follow.ts";
import { LongTrace } from "../../unit/checker/verify/long-trace.ts";

const budgetBytes = 640_000;
const { rotateBytes, mostBytes } = traceSizes(budgetBytes, 64_000);
const root = mkdtempSync(join(tmpdir(), "blixard-budget-"));
const checkpoints = join(root, "checkpoints");
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** The trace of a node, in files of its own. */
class NodeFiles {
  readonly directory: string;
  readonly #writer: TraceFiles;
  #open: TraceFileName = { incarnation: 1, part: 1 };

  constructor(node: string) {
    this.directory = join(root, "traces", node);
    const upkeep = { filesClosedBefore: (open: TraceFileName) => void (this.#open = open), stop: () => {} };
    const fixed = { cluster: "c-1", incarnation: 1, version: "0.1.0", timeMs: 5 };
    this.#writer = openTraceWriter({ directory: this.directory, node, name: node, rotateBytes, upkeep, ...fixed });
  }

  /** Writes a line after all lines up to `clock`. Returns its clock. */
  write(
    { group, node: _node, incarnation: _incarnation, seq: _seq, clock: _clock, ...event }: TraceLine,
    clock: number,
  ): number {
    this.#writer.observe(clock);
    this.#writer.append(group, event as TraceEvent);
    this.#writer.flush();
    return this.#writer.clock;
  }

  /** Removes old files like the upkeep of a daemon. Returns the number of files with unchecked lines. */
  removeOld(checkedSeq: number): number {
    return removeOldFiles(this.directory, this.#open, { mostBytes, checkedSeq }).unchecked;
  }
}

test("a long run stays within its budget while it is checked", async () => {
  const nodes = new Map<string, NodeFiles>();
  let clock = 0;
  const trace = new LongTrace((node, line) => {
    if (!nodes.has(node)) nodes.set(node, new NodeFiles(node));
    if (line.event !== "Header") clock = nodes.get(node)!.write(line, clock);
  });
  const specDirectory = ownSpecDirectory();
  const continuation = new Continuation();
  const stop = new AbortController();
  const recorded: Checkpoint[] = [];
  /** Does what happens in the cluster after a checkpoint was recorded, and writes the next lines. */
  const writeNextLines = (): void => {
    const former = recorded.at(-2);
    for (const [node, files] of nodes) {
      const checkedSeq = former?.nodes.find((one) => one.node === node)?.seq ?? 0;
      expect(files.removeOld(checkedSeq)).toBe(0);
      expect(storedBytes(files.directory)).toBeLessThan(budgetBytes);
    }
    for (let writes = 0; writes < 60; writes++) trace.write(5);
  };
  writeNextLines();
  const { verdict } = await followTraces({
    paths: [join(root, "traces")],
    specDirectory,
    continuation,
    signal: stop.signal,
    checkpointEveryMs: 600_000 / 1000,
    onCheckpoint: () => {
      const checkpoint = writeCheckpoint(checkpoints, continuation.next!);
      continuation.wrote(checkpoint);
      recorded.push(checkpoint);
      if (recorded.length < 8) writeNextLines();
      else stop.abort();
    },
  });
  expect(verdict).toMatchObject({ kind: "accepted" });
  expect(recorded.at(-1)!.lines).toBeGreaterThan(7_000);
  const verify = (from?: Checkpoint) =>
    checkFiles(findRuns([join(root, "traces")])[0]!, { specDirectory, continuation: new Continuation(from) });
  expect(await verify(latestCheckpoint(checkpoints))).toMatchObject({ kind: "accepted" });
  expect(await verify(recorded.at(-2))).toMatchObject({ kind: "accepted" });
  expect(await verify()).toMatchObject({ kind: "undecided" });
});
