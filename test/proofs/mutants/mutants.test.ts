/** Bugs that a machine plants into the code for guests, leases and disks. `npm run mutants` tries more of them. */

import { readFileSync } from "node:fs";
import { beforeAll, expect, test } from "vitest";
import { runWithMutant } from "./mutant-runs.ts";
import { runsOf, trials } from "./mutant-sample.ts";
import { MutantSearch } from "./mutant-search.ts";
import type { Mutant } from "./mutation.ts";
import { type Trial, trialText } from "./trial.ts";
import { unseenKinds } from "./unseen-kinds.ts";

const timeout = 600_000;
let search: MutantSearch;

beforeAll(async () => {
  search = await MutantSearch.build();
}, timeout);

test("while no switch is on, the code with the mutants writes the same traces as the product", () => {
  for (const run of ["replicas 6", "ceph 6"]) expect(search.playHonestly(run)).toEqual(runWithMutant(run, null).lines);
});

test("each rule makes mutants, and each mutant has a name of its own", () => {
  const { mutants } = search;
  expect(new Set(mutants.map(({ rule }) => rule)).size).toBe(6);
  expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
});

/**
 * One mutant of each kind that only a condition of level 9 rejects: a part of its name, its harm, and the invariant.
 */
const knownMutants = [
  ['transfer: swap-request `kind: "send-memory"`', "runs twice", "AtMostOneOwnerRunning"],
  ["fill: negate `migration.disk === undefined", "loses data", "InSyncMeansAll"],
  ["step.ts receive: swap-constant `ok: false`", "loses data", "InSyncHasFlushed"],
  ["prepareVolume: negate `!hasVolume(vm.spec) || isMade`", "loses data", "NoStaleStart"],
  ["fence: drop-statement `if (addresses.length + others.length > 0)", "runs twice", "OneWriter"],
  ["conclude: drop-condition `failure === null`", "changed without an entry", "NoVmChangeWithoutCommit"],
  ["renewProcess: negate `hasNoDeadline`", "runs twice", "AtMostOneOwnerRunning"],
] as const;

test.each(knownMutants)("%s: %s, and verify names %s", { timeout }, async (part, kind, by) => {
  const mutant = mutantNamed(part);
  const runs = search.reaching(mutant, runsOf(search, 1));
  const run = runs.find((one) => search.play(mutant, one).symptom?.kind === kind);
  const trial = await search.judge(mutant, run === undefined ? [] : [run]);
  expect(trial).toMatchObject({ outcome: "rejected", finding: { kind, rejectedBy: by } });
});

function mutantNamed(part: string): Mutant {
  const mutant = search.mutants.find(({ name }) => name.includes(part));
  if (mutant === undefined) throw new Error("the code has changed: name another mutant of this kind");
  return mutant;
}

test.each([
  ["kills every frozen guest", "checkFrozen: negate `!mayContinue", "needless kill"],
  ["abolishes every thaw", "checkFrozen: drop-statement `watchOnce", "stays down"],
  ["withdraws the permission that it should give", 'swap-request `kind: "permit-freeze"`', "needless kill"],
])("a mutant that %s does harm", { timeout }, async (_title, part, kind) => {
  const { outcome, finding } = await search.judge(mutantNamed(part), ["calm 6"]);
  expect(finding?.kind).toBe(kind);
  expect(["listed", "rejected"]).toContain(outcome);
});

test("verify gets the run of a guest that stays frozen", { timeout }, async () => {
  const trial = await search.judge(mutantNamed('swap-request `kind: "thaw"`'), ["calm 6"]);
  expect(trial).toMatchObject({ outcome: "rejected", finding: { kind: "stays down" } });
});

test("each request of the freezer is swapped", () => {
  for (const kind of ["permit-freeze", "forbid-freeze", "freeze", "thaw"])
    expect(mutantNamed(`swap-request \`kind: "${kind}"\``).file).toBe("core/worker/vms/freezer.ts");
});

test("a changed argument does harm: a launch with another generation", { timeout }, async () => {
  const isIt = ({ name }: Mutant): boolean => /change-argument `\{ kind: "launch".* at `generation`/.test(name);
  const trial = await search.judge(search.mutants.find(isIt)!, ["calm 6"]);
  expect(trial).toMatchObject({ outcome: "rejected", finding: { kind: "changed without an entry" } });
});

test("a crash has an outcome of its own", { timeout }, async () => {
  const trial = await search.judge(mutantNamed("#isAcquiring: drop-condition `this.#acquiring !== null"), ["calm 6"]);
  expect(trial).toMatchObject({ outcome: "crashed" });
});

test("of a sample of mutants, none does harm that verify accepts without a reason", { timeout }, async () => {
  const all: Trial[] = [];
  for await (const trial of trials(search, { seed: 1, count: 100, runs: 3 })) all.push(trial);
  expect(all.filter(({ outcome }) => outcome === "survived").map(trialText)).toEqual([]);
  expect(all.map(({ outcome }) => outcome)).toContain("rejected");
});

test("the README of the specification has a row for each kind that no line shows", () => {
  const text = readFileSync(new URL("../../../spec/README.md", import.meta.url), "utf8");
  expect(unseenKinds.filter(({ row }) => !text.includes(`\n| ${row}`))).toEqual([]);
});
