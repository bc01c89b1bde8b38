/** Continues the copy of the trace of a former member with what the members hold of it. */

import { join } from "node:path";
import { extentOf } from "../trace/archive/file-extent.ts";
import type { Copies, HeldTrace } from "../trace/archive/held-file.ts";
import type { HeldSurvey } from "../trace/archive/held-survey.ts";
import type { TraceCopy } from "../trace/transfer/trace-copy.ts";

/**
 * `files` are those of one node, the oldest first. The copy ends at the first gap, because a former member may have no
 * line with its state after it. The check then counts the rest as lost.
 */
export async function continueCopy(
  copy: TraceCopy,
  files: readonly Copies<HeldTrace>[],
  survey: HeldSurvey,
): Promise<void> {
  const begin = copy.resume();
  let lastSeq = begin.file === "" ? begin.afterSeq : extentOf(join(copy.directory, begin.file)).lastSeq;
  for (const copies of files) {
    const [best] = copies;
    if (best.lastSeq <= lastSeq) continue;
    if (best.firstSeq > lastSeq + 1) return;
    const fetched = await survey.fetch(copies, async (held) => {
      const { file, offset } = copy.resume();
      for await (const piece of survey.read(held, file === held.file ? offset : 0)) copy.add(piece);
      return held;
    });
    if (fetched?.lastSeq !== best.lastSeq) return;
    lastSeq = best.lastSeq;
  }
}
