/**
 * Damages the lines of all accepted sample traces, and of the run from which the samples about leases are made, in
 * every way that `damage.ts` knows. If the verifier accepts a damaged trace, `harmless.ts` must have a reason why the
 * damage is harmless. `damage-report.ts` prints all results.
 */

import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, expect, test } from "vitest";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import {
  damagedFiles,
  damageReport,
  type DamageReport,
  damageText,
  joined,
  planned,
  sampleOf,
} from "../../unit/checker/verify/damage.ts";
import { Replay } from "../../unit/checker/verify/replay.ts";
import { filesOf, writeFiles } from "../../unit/checker/verify/run-files.ts";
import { argumentFor } from "./harmless.ts";

const accepted = resolve(import.meta.dirname, "../../samples/accepted");
const samples = [...readdirSync(accepted).sort(), "../worker-paused"];
const specDirectory = ownSpecDirectory();
/** The number of damages for each sample, which takes a few seconds. `damage-report.ts` checks all. */
const mostDamages = 3_333;

const reports: DamageReport[] = [];
const scratch = mkdtempSync(join(tmpdir(), "blixard-damage-"));
afterAll(() => {
  rmSync(scratch, { recursive: true, force: true });
  if (reports.length > 0) console.log(damageText(joined(reports)).split("\n").slice(0, 8).join("\n"));
});

test.each(samples)("%s: the check accepts only harmless damages", async (sample) => {
  const report = await damageReport({ run: join(accepted, sample), specDirectory, most: mostDamages });
  reports.push(report);
  expect(report.undecided).toEqual([]);
  const unargued = report.accepted.filter((damage) => argumentFor(damage) === undefined);
  expect(unargued.map(({ what }) => what)).toEqual([]);
  expect(report.rejected / report.total).toBeGreaterThan(0.94);
  // Errors in the sequence of line numbers are always detected, except in the last line of a file.
  for (const [kind, { made, rejected }] of Object.entries(report.byKind)) {
    if (kind === "duplicate" || kind === "swap") expect([kind, rejected]).toEqual([kind, made]);
  }
});

test("files with the same damage get the same verdict", async () => {
  const files = filesOf(join(accepted, samples[0]!));
  const replay = await Replay.of(files, { specDirectory });
  for (const plan of sampleOf([...planned(files)], 40)) {
    const damaged = damagedFiles(files, plan);
    writeFiles(scratch, damaged);
    const verdict = await verifyTraces({ paths: [scratch], specDirectory });
    // Only files can have lost lines in a power cut. A line that needs such lines is never accepted.
    const needsGap = verdict.kind === "undecided" && verdict.what.includes("has lost lines before its restart");
    const kind = needsGap ? "rejected" : verdict.kind;
    expect([plan.damage.what, kind]).toEqual([plan.damage.what, replay.verdictOf(damaged).kind]);
  }
});
