/** From which entry on lines must have the fields of a level (`spec/Levels.tla`). */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { type Files, find, type Line } from "../../conformance/sample-files.ts";
import { play, recordedFiles, stories } from "../simulation/stories.ts";
import { invariantBrokenBy } from "./changed-run.ts";
import { RecordedRun } from "./recorded-run.ts";

/** Stories of former levels, from 7 on as their releases have recorded them. Never record them again. */
const storiesOf = (level: number): string => join(import.meta.dirname, `../../samples/stories-of-level-${level}`);
const formerStories = [6, 7, 8, 9, 10].flatMap((level) =>
  readdirSync(storiesOf(level)).map((name) => [name, level] as const),
);

const raised = play(stories["long-lease"]);
const linesOf = (files: Files): Line[] => [...files.values()].flat();

test.each(formerStories)("the story %s of level %i is accepted", async (name, level) => {
  expect(await invariantBrokenBy(recordedFiles(join(storiesOf(level), name)))).toBe("accepted");
});

test.each(["requests", "live-migrations", "copies", "freezes", "ceph-writers", "members", "overdue"] as const)(
  "at level 9, the story %s has no line or field of level 10",
  async (name) => {
    const story = stories[name];
    const files = play({ ...story, options: { ...("options" in story && story.options), level: 9 } });
    expect(JSON.stringify(linesOf(files))).not.toMatch(/"Observe|DestroyFile|argumentsSince|"stays"|"asked"|mayRunMs/);
    const requests = linesOf(files).filter(({ event }) => event === "AskDriver" || event === "DriverDone");
    expect(JSON.stringify(requests)).not.toMatch(/"(force|to|since|linkedSince|epoch|hasRun|addresses)"/);
    expect(await invariantBrokenBy(files)).toBe("accepted");
  },
);

test.each([
  ["members", "ChangeConfiguration", "asked"],
  ["members", "EnterJoint", "asked"],
  ["overdue", "FindOverdueVm", "mayRunMs"],
  ["requests", "AskDriver", "force"],
  ["freezes", "AskDriver", "epoch"],
  ["copies", "AskDriver", "hasRun"],
  ["copies", "AskDriver", "linkedSince"],
  ["copies", "AskDriver", "to"],
  ["copies", "DriverDone", "since"],
  ["ceph-writers", "AskDriver", "addresses"],
  ["ceph-writers", "DriverDone", "addresses"],
  ["stamps", "DestroyData", "stays"],
])("at level 10, the story %s is rejected if %s lacks %s", async (story, event, field) => {
  const run = new RecordedRun(story);
  delete run.last((line) => line.event === event && field in line)[field];
  expect(await run.outcome()).toMatchObject({ kind: "rejected", event });
});

test.each<[string, string, (line: Line) => void]>([
  ["passes the raise and says nothing", "evidenceSince", (line) => delete line["evidenceSince"]],
  ["names another entry for the raise", "evidenceSince", (line) => (line["evidenceSince"] = 1)],
  ["passes the raise to level 9 and says nothing", "actionsSince", (line) => delete line["actionsSince"]],
  ["names another entry for the raise to level 9", "actionsSince", (line) => (line["actionsSince"] = 1)],
  ["states a lower level than it has", "level", (line) => (line["level"] = 8)],
  ["leaves the level out of its state", "level", (line) => delete line["level"]],
])("a node that %s is rejected", async (_what, field, change) => {
  const files = structuredClone(raised);
  change(find(files, (line) => field in line).line);
  expect(await invariantBrokenBy(files)).not.toBe("accepted");
});

describe("a cluster that is raised to level 10 under a running guest", () => {
  const honest = play({
    options: { level: 9 },
    *steps(it) {
      yield* it.start({ diskMib: 64, replicas: 2 });
      yield* it.order({ kind: "cluster-level", level: 10 });
      yield 2_000;
      yield* it.restart(it.owner);
      yield 2_000;
    },
  });

  test("is accepted", async () => {
    expect(linesOf(honest).filter(({ event }) => event === "ObserveGuest")).not.toEqual([]);
    expect(await invariantBrokenBy(structuredClone(honest))).toBe("accepted");
  });

  test.each<[string, (line: Line) => boolean, (line: Line) => void]>([
    ["says nothing of the raise", (line) => "argumentsSince" in line, (line) => delete line["argumentsSince"]],
    ["names another entry for it", (line) => "argumentsSince" in line, (line) => (line["argumentsSince"] = 1)],
    ["states level 9 afterwards", (line) => line["level"] === 10, (line) => (line["level"] = 9)],
  ])("is rejected if a node %s", async (_what, isWanted, change) => {
    const files = structuredClone(honest);
    change(find(files, isWanted).line);
    expect(await invariantBrokenBy(files)).not.toBe("accepted");
  });
});
