/** The runs that are edited. Together they have every event and every field of the schema. */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { samplePath } from "../../../samples/sample-path.ts";
import { type Files, filesOf } from "../../../unit/checker/verify/run-files.ts";

/** Of `test/samples/accepted`: the runs with what no story has. */
const samples = ["every-node-restarted", "joint-change", "second-copy", "shards"];

/** `test/conformance/story-samples.ts` records the stories. */
export const recordedStories = join(import.meta.dirname, "../../../samples/stories");

export function honestRuns(): ReadonlyMap<string, Files> {
  const stories = readdirSync(recordedStories).sort();
  return new Map([
    ...stories.map((name) => [name, filesOf(join(recordedStories, name))] as const),
    ...samples.map((name) => [name, filesOf(samplePath("accepted", name))] as const),
  ]);
}
