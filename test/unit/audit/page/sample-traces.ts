import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TraceLine } from "../../../../src/trace/event.ts";
import { openRun } from "../../../../src/trace/reading/merge.ts";
import { findRuns } from "../../../../src/trace/reading/trace-files.ts";
import { verifyLines } from "../../../../src/checker/verify/check.ts";
import { writeCheckpoint } from "../../../../src/checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../../../src/checker/verify/checkpoints/continuation.ts";
import { samplePath } from "../../../samples/sample-path.ts";

/** Returns the merged lines of a sample run. */
export function linesOf(sample: string): TraceLine[] {
  const { lines } = openRun(findRuns([samplePath(sample)])[0]!, { schema: true, allowTorn: false, warn: () => {} });
  return [...lines].map(({ line }) => line);
}

/** Returns the file that a check of these merged lines writes. */
export async function checkpointAfter(lines: readonly TraceLine[]): Promise<{ text: string; hash: string }> {
  const nodes = [...new Set(lines.map(({ node }) => node))];
  const continuation = new Continuation();
  const specDirectory = join(import.meta.dirname, "../../../../spec");
  const traces = nodes.map((id) => lines.filter(({ node }) => node === id));
  await verifyLines(traces, { specDirectory, continuation });
  const directory = mkdtempSync(join(tmpdir(), "blixard-checkpoint-"));
  try {
    const { hash } = writeCheckpoint(directory, continuation.next!);
    return { text: readFileSync(join(directory, readdirSync(directory)[0]!), "utf8"), hash };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
