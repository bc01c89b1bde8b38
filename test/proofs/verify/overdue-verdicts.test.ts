/** What each form of a verdict says after a guest has outlived its kill budget. */

import { expect, test } from "vitest";
import type { TraceLine } from "../../../src/trace/event.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { OverdueGuests, overdueTexts } from "../../../src/checker/verify/overdue-guests.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { linesOf } from "../../unit/audit/page/sample-traces.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { follow, type Run, withCheckpoints } from "./simulated-source.ts";

const invariant = "AtMostOneOwnerRunning";
const sample = samplePath("stories/overdue");
const formerSample = samplePath("stories-of-level-9/overdue");
const lines = linesOf("stories/overdue");
const found = lines.filter((line) => line.event === "FindOverdueVm");
const overdueMs = Math.max(...found.map((line) => line.overdueMs));
const { node, killBudgetMs } = found[0]!;
const sentence = new RegExp(`VM web was still alive on n\\d ${overdueMs / 1000} s after its deadline`);

const byNode = (all: readonly TraceLine[]): readonly (readonly TraceLine[])[] =>
  [...new Set(all.map((line) => line.node))].map((id) => all.filter((line) => line.node === id));

/** Returns the verdict for the sample, with these fields in each line about the deadline. */
function verdictWith(fields: Partial<(typeof found)[number]>) {
  const edited = lines.map((line) => (line.event === "FindOverdueVm" ? { ...line, ...fields } : line));
  return verifyLines(byNode(edited), { specDirectory: ownSpecDirectory() });
}

test.each([[[]], [["--details"]]])("the text %j names the VM and the time, and not the law as held", async (flags) => {
  const { exit, stdout } = await blixard("verify", sample, ...flags);
  expect(exit).toBe(8);
  expect(stdout).toMatch(sentence);
  expect(stdout.match(/no VM runs on two nodes: .*/g)).toEqual([expect.stringContaining("not confirmed")]);
});

test("JSON has the guest and the law, also beside a run without one", async () => {
  const { stdout } = await blixard("verify", sample, samplePath("accepted/vm-priority"), "--json");
  expect(JSON.parse(stdout)).toMatchObject({
    kind: "accepted",
    runs: 2,
    unconfirmed: [invariant],
    overdue: [{ node, vm: "web", overdueMs, killBudgetMs }],
  });
});

test.each(["junit", "github"])("the format %s has the reservation", async (format) => {
  expect((await blixard("verify", sample, "--format", format)).stdout).toMatch(sentence);
});

test("--require exits with 8 for an invariant that is not confirmed, and no format shows it as passed", async () => {
  const args = ["verify", sample, "--require", `OneLeaderPerTerm,${invariant}`];
  const message = `the traces do not confirm ${invariant}, which --require names`;
  expect(await blixard(...args)).toMatchObject({
    exit: 8,
    stdout: expect.stringContaining(`Not confirmed (UNDECIDED): ${message}.`),
  });
  const json = await blixard(...args, "--json");
  expect([json.exit, JSON.parse(json.stdout)]).toMatchObject([
    8,
    { ok: false, kind: "accepted", unconfirmed: [invariant], error: { code: "UNDECIDED", message } },
  ]);
  const junit = await blixard(...args, "--format", "junit");
  expect(junit.exit).toBe(8);
  expect(junit.stdout).toMatch(/name="AtMostOneOwnerRunning" time="[\d.]+"><failure type="UNDECIDED"/);
  expect(junit.stdout).toMatch(/name="OneLeaderPerTerm" time="[\d.]+"\/>/);
  expect(await blixard(...args, "--format", "github")).toMatchObject({
    exit: 8,
    stdout: expect.stringContaining(`::error title=UNDECIDED::${message}`),
  });
});

test("a run that confirms the invariant does not make up for one that does not", async () => {
  const both = await blixard("verify", samplePath("accepted/vm-priority"), sample, "--require", invariant);
  expect(both.exit).toBe(8);
});

test("without --require, an invariant that is not confirmed fails in every format", async () => {
  const message = `the traces do not confirm ${invariant}`;
  const json = await blixard("verify", sample, "--json");
  expect([json.exit, JSON.parse(json.stdout)]).toMatchObject([8, { ok: false, error: { code: "UNDECIDED", message } }]);
  const junit = await blixard("verify", sample, "--format", "junit", "--require", "OneLeaderPerTerm");
  expect(junit.exit).toBe(8);
  expect(junit.stdout).toMatch(/name="AtMostOneOwnerRunning" time="[\d.]+"><failure type="UNDECIDED"/);
  expect(junit.stdout).toMatch(/name="OneLeaderPerTerm" time="[\d.]+"\/>/);
  expect((await blixard("verify", sample, "--format", "github")).stdout).toContain(
    `::error title=UNDECIDED::${message}`,
  );
});

test("the lines of level 9 fail only with --require, and hide no later failure", async () => {
  expect(await blixard("verify", formerSample)).toMatchObject({
    exit: 0,
    stdout: expect.stringContaining("not confirmed"),
  });
  expect((await blixard("verify", formerSample, "--require", invariant)).exit).toBe(8);
  const former = { node, name: "n1", vm: "web", uuid: "", overdueMs: 9_000, killBudgetMs };
  const later = { ...former, overdueMs: 6_000, mayRunMs: 6_000 };
  for (const guests of [
    [former, later],
    [later, former],
  ])
    expect(new OverdueGuests(guests).field.overdue).toEqual([later]);
});

test("a report names the unconfirmed invariant and the one that never came up", async () => {
  const { stdout } = await blixard("verify", sample, "--require", `AddressesAreUnique,${invariant}`);
  expect(stdout).toMatch(/Not confirmed \(UNDECIDED\)[^]*Not exercised \(NOT_EXERCISED\)/);
});

test("the reservation begins just beyond the kill budget", async () => {
  expect(await verdictWith({ overdueMs, mayRunMs: killBudgetMs })).not.toHaveProperty("overdue");
  expect((await verdictWith({ overdueMs, mayRunMs: killBudgetMs + 1 })).overdue).toHaveLength(1);
});

test("a guest cannot have run for longer than it was alive", async () => {
  expect(await verdictWith({ mayRunMs: overdueMs + 1 })).toMatchObject({
    kind: "rejected",
    event: { event: "FindOverdueVm" },
  });
});

test("a line cannot name a larger kill budget than the lease has", async () => {
  expect(await verdictWith({ killBudgetMs: overdueMs })).toMatchObject({
    kind: "rejected",
    event: { event: "FindOverdueVm" },
  });
});

test("the check of a running cluster has the reservation, and keeps it after a checkpoint", async () => {
  const run: Run = new Map(byNode(lines).map((own) => [own[0]!.node, own.map((line) => ({ line, round: 0 }))]));
  const { options, written } = withCheckpoints();
  const first = await follow(run, () => "answers", options);
  const later = await follow(run, () => "answers", withCheckpoints(written.at(-1)).options);
  expect(later.state.steps).toBe(0);
  for (const { state } of [first, later]) {
    expect(state).toMatchObject({ overdue: [{ vm: "web", overdueMs }], gaps: [] });
    expect(state.reservations).toEqual([expect.stringContaining("VM web was still alive")]);
  }
});

test("a text names five guests, and counts the others", () => {
  const guest = { node, name: "n1", vm: "task/job", uuid: "", overdueMs: 6_000, killBudgetMs: 5_000 };
  const texts = overdueTexts({ overdue: Array.from({ length: 7 }, () => guest) });
  expect([texts.length, texts[0], texts[5]]).toEqual([
    6,
    expect.stringMatching(/^task job was still alive on n1 6 s after its deadline, beyond the kill budget of 5 s/),
    "the same applies to 2 other guests",
  ]);
});
