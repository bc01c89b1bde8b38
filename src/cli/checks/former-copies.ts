/** Completes the copy of a former member's trace from the files that the current members store. */

import { join } from "node:path";
import { extentOf } from "../../trace/archive/file-extent.ts";
import type { Copies, StoredTrace } from "../../trace/archive/stored-file.ts";
import type { StoredFileSurvey } from "../../trace/archive/stored-file-survey.ts";
import type { TraceCopy } from "../../trace/transfer/trace-copy.ts";

/**
 * `files` are those of one node, the oldest first. The copy ends at the first gap, because a former member may have no
 * line with its state after it. The check then counts the rest as lost.
 */
export async function continueCopy(
  copy: TraceCopy,
  files: readonly Copies<StoredTrace>[],
  survey: StoredFileSurvey,
): Promise<void> {
  const begin = copy.resume();
  let lastSeq = begin.file === "" ? begin.afterSeq : extentOf(join(copy.directory, begin.file)).lastSeq;
  for (const copies of files) {
    const [best] = copies;
    if (best.lastSeq <= lastSeq) continue;
    if (best.firstSeq > lastSeq + 1) return;
    const fetched = await survey.fetch(copies, async (stored) => {
      const { file, offset } = copy.resume();
      for await (const piece of survey.read(stored, file === stored.file ? offset : 0)) copy.add(piece);
      return stored;
    });
    if (fetched?.lastSeq !== best.lastSeq) return;
    lastSeq = best.lastSeq;
  }
}
