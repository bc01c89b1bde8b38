/**
 * The trace lines of a node about reads must agree with its earlier lines, even if no answer depends on them. These
 * tests change real runs in ways that the numbers of the lines do not reveal.
 */

import { join, resolve } from "node:path";
import { describe, expect, test } from "vitest";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { damagedFiles, planned } from "../../unit/checker/verify/damage.ts";
import { Replay } from "../../unit/checker/verify/replay.ts";
import type { Line } from "../../unit/checker/verify/line-change.ts";
import { type Files, filesOf } from "../../unit/checker/verify/run-files.ts";

const accepted = resolve(import.meta.dirname, "../../samples/accepted");

/** Yields pairs of consecutive lines with this event on one node, in the same term. */
function* neighbours(
  files: Files,
  event: string,
): Generator<{ readonly path: string; readonly before: Line; readonly after: Line }> {
  for (const { path, lines } of files) {
    const found = lines.filter((line) => line.event === event);
    for (const [at, after] of found.entries()) {
      const before = found[at - 1];
      if (before !== undefined && before["term"] === after["term"]) yield { path, before, after };
    }
  }
}

describe.each(["reads", "joint-change"])("sample %s", async (sample) => {
  const files = filesOf(join(accepted, sample));
  const replay = await Replay.of(files, { specDirectory: ownSpecDirectory() });
  const changed = (path: string, line: Line, change: object): Files =>
    files.map((file) =>
      file.path === path
        ? { ...file, lines: file.lines.map((one) => (one === line ? { ...one, ...change } : one)) }
        : file,
    );

  test.each(["hidden duplicate AcknowledgeRound", "field AcknowledgeRound.promiseMs", "field AskReadIndex.to"])(
    "a change of the kind '%s' is rejected",
    (name) => {
      const plans = [...planned(files)].filter(({ damage }) => damage.name === name);
      expect(plans.length).toBeGreaterThan(3);
      const believed = plans.filter((plan) => replay.verdictOf(damagedFiles(files, plan)).kind !== "rejected");
      expect(believed.map(({ damage }) => damage.what)).toEqual([]);
    },
  );

  test("a round that began before its predecessor is rejected", () => {
    const rounds = [...neighbours(files, "ReadIndex")];
    expect(rounds.length).toBeGreaterThan(3);
    for (const { path, before, after } of rounds) {
      const sentMs = Number(before["sentMs"]) - 1;
      expect([after.clock, replay.verdictOf(changed(path, after, { sentMs })).kind]).toEqual([after.clock, "rejected"]);
    }
  });

  test("a round is rejected while its predecessor is in progress", () => {
    const confirmed = new Set([...neighbours(files, "ServeRead")].map(({ before }) => before));
    expect(confirmed.size).toBeGreaterThan(3);
    const plans = [...planned(files)].filter(({ damage }) => damage.name === "hidden drop ServeRead");
    const lineOf = ({ damage }: (typeof plans)[number]): Line =>
      files.find(({ path }) => path === damage.file)!.lines[damage.line - 1]!;
    const believed = plans.filter(
      (plan) => confirmed.has(lineOf(plan)) && replay.verdictOf(damagedFiles(files, plan)).kind !== "rejected",
    );
    expect(believed.map(({ damage }) => damage.what)).toEqual([]);
  });
});
