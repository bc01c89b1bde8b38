/** Every member of a group writes a line for a step of shards. None may contradict the others, whichever comes first. */

import { expect, test } from "vitest";
import { type Files, type Line, load } from "../../conformance/sample-files.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { invariantBrokenBy } from "./changed-run.ts";

/** Returns the sample as one file for each node. */
function sample(): Files {
  const files: Files = new Map();
  for (const lines of load(samplePath("accepted", "shards")).values())
    files.set(lines[0]!.node, [...(files.get(lines[0]!.node) ?? []), ...lines]);
  return files;
}

/** Returns the lines of all members about the first such step that has several, the earliest first. */
function linesAbout(files: Files, event: string): Line[] {
  const all = [...files.values()].flat().sort((a, b) => a.clock - b.clock);
  const steps = all.filter((line) => line.event === event);
  const same = (step: Line) => steps.filter((line) => line.group === step.group && line["index"] === step["index"]);
  return steps.map(same).find((lines) => lines.length > 1)!;
}

function remove(files: Files, line: Line): void {
  const lines = files.get(line.node)!;
  lines.splice(lines.indexOf(line), 1);
}

const lies: Readonly<Record<string, (files: Files) => void>> = {
  "a later member writes half of a batch": (files) => void (linesAbout(files, "FinishBatch")[1]!["slots"] = []),
  "a later member locks other keys": (files) => void (linesAbout(files, "LockKeys")[1]!["slots"] = [15]),
  "a later member aborts what is committed": (files) =>
    void (linesAbout(files, "CommitBatch")[1]!.event = "AbortBatch"),
  "a later member does not finish a batch": (files) => remove(files, linesAbout(files, "FinishBatch")[1]!),
  "the first member does not finish a batch": (files) => remove(files, linesAbout(files, "FinishBatch")[0]!),
};

test.each(Object.entries(lies))("%s", async (_what, lie) => {
  const files = sample();
  lie(files);
  expect(await invariantBrokenBy(files)).toBe("MembersAgree");
});
