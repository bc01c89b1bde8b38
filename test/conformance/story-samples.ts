/**
 * Records the stories in `test/samples/stories`, where the search for blind spots edits them. Run it when an event or a
 * field is added: `npx tsx test/conformance/story-samples.ts [STORY…]`.
 */

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { traceFileName } from "../../src/trace/trace-file-name.ts";
import { play, stories } from "../proofs/simulation/stories.ts";
import { recordedStories } from "../proofs/verify/blind-spots/honest-runs.ts";

const chosen = process.argv.slice(2);
for (const [name, story] of Object.entries(stories)) {
  if ("recorded" in story || (chosen.length > 0 && !chosen.includes(name))) continue;
  rmSync(join(recordedStories, name), { recursive: true, force: true });
  for (const [node, lines] of play(story)) {
    const directory = join(recordedStories, name, node);
    mkdirSync(directory, { recursive: true });
    for (const incarnation of new Set(lines.map((line) => Number(line["incarnation"])))) {
      const texts = lines
        .filter((line) => line["incarnation"] === incarnation)
        .map((line) => `${JSON.stringify(line)}\n`);
      writeFileSync(join(directory, `${traceFileName({ incarnation, part: 1 })}.gz`), gzipSync(texts.join("")));
    }
  }
}
