/**
 * A seeded sample of the small edits: for each event and each field, one edit of each kind. The check must reject it,
 * or `harmless.ts` must have a reason. `report.ts` makes all edits.
 */

import { expect, test } from "vitest";
import { readSchema } from "../../../../src/trace/schema-file.ts";
import { ownSpecDirectory } from "../../../../src/checker/verify/load-specification.ts";
import { reasonFor } from "../harmless.ts";
import { honestRuns } from "./honest-runs.ts";
import { missingFields, type Schema } from "./schema-fields.ts";
import { type Result, search, type SearchOptions } from "./search.ts";

const runs = honestRuns();

/** What no honest run has, and why. */
const withoutRun: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    ["event", "vm", "uuid", "asserted"].map((field) => [`EndSurvivor.${field}`, "the line breaks AssertionsWereTrue"]),
  ),
  ...Object.fromEntries(
    ["event", "index", "call", "workload", "newName", "workers", "start", "cpus", "memoryMib", "namesPool"].map(
      (field) => [`ServeCall.${field}`, "only a daemon writes it: see test/system/traces/call-lines.test.ts"],
    ),
  ),
  "CloseTrace.event": "only a daemon writes it: see test/system/traces/closed-traces.test.ts",
  ...Object.fromEntries(
    [
      "event",
      "vm",
      "uuid",
      "differentMs",
      "networks",
      "networks[].network",
      "networks[].wanted",
      "networks[].found",
    ].map((field) => [
      `ObserveFirewall.${field}`,
      "only a daemon writes it, and no step rests on it: see test/system/planted/observations.test.ts",
    ]),
  ),
  "DestroyData.leaves": "simulated hosts have no pools: see ../observations.test.ts",
  "Header.afterLoss": "only a daemon writes it: see test/system/machines/power-cut.test.ts",
  "Header.bootId": "only a daemon writes it: see test/system/machines/power-cut.test.ts",
  "Header.formerBootId": "only a daemon writes it: see test/system/machines/power-cut.test.ts",
  "Recover.share.locks[].batch": "a shard has locks only if it is lost during a batch; its first state is believed",
  "Recover.share.locks[].slots": "a shard has locks only if it is lost during a batch; its first state is believed",
};

async function resultsOf(options: Partial<SearchOptions>): Promise<readonly Result[]> {
  const results: Result[] = [];
  for await (const result of search({ runs, specDirectory: ownSpecDirectory(), ...options })) results.push(result);
  return results;
}

test("the honest runs have every event and every field of the schema", () => {
  expect(missingFields(runs.values()).toSorted()).toEqual(Object.keys(withoutRun).sort());
});

test("a new event and a new field have no result", () => {
  const schema = readSchema() as Schema;
  const { Trim: trim } = schema.$defs!;
  const properties = { ...trim!.properties, event: { enum: ["Trim", "Compact"] }, bytes: {} };
  const missing = missingFields(runs.values(), { ...schema, $defs: { ...schema.$defs, Trim: { properties } } });
  expect(missing).toEqual(expect.arrayContaining(["Trim.bytes", "Compact.event", "Compact.index"]));
});

test("each edit is rejected, or has a reason", { timeout: 1_200_000 }, async () => {
  const results = await resultsOf({ sample: { seed: 1, places: 1 } });
  const accepted = results.filter(({ kind }) => kind !== "rejected");
  const unexplained = accepted.filter((result) => result.kind === "undecided" || reasonFor(result) === undefined);
  expect(unexplained.map(({ what }) => what)).toEqual([]);
  expect(new Set(results.map(({ name }) => name)).size).toBeGreaterThan(2_000);
});

// The sample may draw a place below level 7, where most of these edits have a reason.
test.each([
  ["requests", /^field PauseVm\.event$/],
  ["recovery", /^omit Apply\.causesSince$/],
  ["assertion", /^all field ClientRequest\.entries\[\]\.command\.failover$/],
  ["requests", /^(all )?omit LaunchVm\.once$/],
  ["requests", /^(hidden|all) drop StopVm$/],
  ["requests", /^all omit ClientRequest\.entries\[\]\.command\.size$/],
  ["live-migrations", /^all omit Apply\.diskChanges\[\]\.after\.synced(\[\])?$/],
  ["long-lease", /^(all )?field ExpireLease\.(leaseMs|killBudgetMs)$/],
])("at level 7, in the story %s, every edit %s is rejected", async (story, only) => {
  const results = await resultsOf({ runs: new Map([[story, runs.get(story)!]]), only });
  expect(results.length).toBeGreaterThan(0);
  expect(results.filter(({ kind }) => kind !== "rejected").map(({ what }) => what)).toEqual([]);
});
