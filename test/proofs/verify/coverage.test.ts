/** An accepted verdict says which laws the traces have exercised, and `--require` demands some (row T4). */

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { follow } from "../../../src/cli/checks/following.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { Coverage } from "../../../src/checker/verify/coverage.ts";
import { actionNames } from "../../../src/checker/verify/unexercised.ts";
import { invariantTable } from "../../../src/checker/verify/invariant-table.ts";
import {
  loadTraceSpecification,
  ownSpecDirectory,
  readModules,
} from "../../../src/checker/verify/load-specification.ts";
import { withUnknown } from "../../../src/checker/verify/gaps/removed-lines.ts";
import { constantsFor } from "../../../src/checker/verify/run-check.ts";
import { type Line, load } from "../../conformance/sample-files.ts";
import { textOf } from "../../manual.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { blixard } from "../../unit/cli/captured.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-coverage-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const specDirectory = ownSpecDirectory();
const sample = (name: string): string => samplePath("accepted", name);
const linesOf = (name: string): readonly Line[] => [...load(sample(name)).values()].flat();
const countOf = (name: string, ...events: readonly string[]): number =>
  linesOf(name).filter(({ event }) => events.includes(event)).length;

interface Report {
  readonly exercised: Readonly<Record<string, number>>;
  readonly unexercised: { readonly laws: readonly string[]; readonly actions: readonly string[] };
}

async function reportOf(...args: readonly string[]): Promise<Report> {
  return JSON.parse((await blixard("verify", "--json", ...args)).stdout) as Report;
}

test("a law counts the steps that could have broken it", async () => {
  const name = "leader-killed";
  const changes = linesOf(name).filter(({ event, vmChanges }) => event === "Apply" && String(vmChanges) !== "");
  expect((await reportOf(sample(name))).exercised).toMatchObject({
    OneLeaderPerTerm: countOf(name, "BecomeLeader"),
    AtMostOneOwnerRunning: countOf(name, "LaunchVm", "AdoptVm", "ContinueVm"),
    ReadsAreFresh: countOf(name, "ServeRead", "ServeLeaseRead", "ServeForwardedRead"),
    NoVmChangeWithoutCommit: changes.length,
  });
});

test("a VM that keeps its address exercises no law about addresses", async () => {
  const seen = new Set<string>();
  const isNew = (key: string): boolean => !seen.has(key) && seen.add(key).has(key);
  const lines = linesOf("networks") as unknown as readonly TraceLine[];
  const assignments = lines.filter(
    (line) =>
      line.event === "Apply" &&
      line.vmChanges
        .flatMap(({ uuid, claims }) => claims?.addresses.map(({ address }) => `${line.node} ${uuid} ${address}`) ?? [])
        .filter(isNew).length > 0,
  );
  expect((await reportOf(sample("networks"))).exercised["AddressesAreUnique"]).toBe(assignments.length);
});

test.each([
  ["AddressesAreUnique", "networks"],
  ["PortsAreUnique", "networks"],
  ["MembershipAgreedAfterRemove", "members-removed"],
  ["MembershipAgreedAfterRemove", "joint-change"],
  ["AttemptRunsOnce", "tasks"],
  ["NeverDeleteLast", "second-copy"],
  ["StandingOnesDoNotRun", "lease-lost-in-a-move"],
  ["AssertionsWereTrue", "bound-vm"],
  ["OneHome", "shards"],
  ["MembersAgree", "shards"],
])("%s is exercised by %s, and not by a run in which nodes only join and read", async (invariant, name) => {
  const exercising = await reportOf(sample(name));
  const other = await reportOf(sample("reads"));
  expect(exercising.exercised[invariant]).toBeGreaterThan(0);
  expect(exercising.unexercised.laws).not.toContain(invariant);
  expect(other.exercised[invariant]).toBe(0);
  expect(other.unexercised.laws).toContain(invariant);
});

test("the actions that never came up are those of the schema that no line has", async () => {
  const { actions } = (await reportOf(sample("reads"))).unexercised;
  const seen = new Set(linesOf("reads").map(({ event }) => event));
  expect(actions).toEqual(expect.arrayContaining(["ExpireLease", "EnterJoint", "EndBatch"]));
  expect(actions.filter((action) => seen.has(action))).toEqual([]);
  expect(actions.length + seen.size - 1).toBe(actionNames().length);
});

test("the counts of several runs add up, and depend neither on threads nor on generated code", async () => {
  const one = await reportOf(sample("shards"));
  const other = await reportOf(sample("networks"));
  const sums = Object.entries(one.exercised).map(([invariant, count]) => [
    invariant,
    count + other.exercised[invariant]!,
  ]);
  expect((await reportOf(sample("shards"), sample("networks"))).exercised).toEqual(Object.fromEntries(sums));
  expect((await reportOf(sample("shards"), "--jobs", "2")).exercised).toEqual(one.exercised);
  expect((await reportOf(sample("networks"), "--interpret")).exercised).toEqual(other.exercised);
});

test("lines that are skipped, because the state of their node is unknown, exercise nothing", async () => {
  const line = linesOf("reads").find(({ event }) => event === "BecomeLeader") as unknown as TraceLine;
  const constants = constantsFor(new Set([line.node]), new Set(), []);
  const specification = await loadTraceSpecification(specDirectory, "BlixardTrace", constants);
  const [known] = specification.initialStates();
  const unknown = withUnknown(known!, line.node);
  const coverage = new Coverage();
  const count = coverage.counterFor(specification);
  count(line, unknown, unknown);
  expect(Object.values(coverage.exercised).filter((steps) => steps > 0)).toEqual([]);
  count(line, known, known);
  expect(coverage.exercised["OneLeaderPerTerm"]).toBe(1);
});

test("the text has a line for each main law, and the rest only with --details", async () => {
  const run = sample("leader-killed");
  const [first, ...rest] = (await blixard("verify", run, sample("reads"))).stdout.trimEnd().split("\n");
  const elections = countOf("leader-killed", "BecomeLeader") + countOf("reads", "BecomeLeader");
  expect(first).toMatch(/^Accepted: \d+ steps of 6 nodes and 1 group in 2 runs, in /);
  expect(rest).toEqual([
    `  one leader per term: held in ${elections} elections`,
    expect.stringMatching(/^ {2}committed entries never change: held in \d+ commits$/),
    "  all nodes agree on the members after a removal: not exercised (0 applied removals)",
    expect.stringMatching(/^ {2}no VM changes without a committed entry: held in \d+ applied changes$/),
    expect.stringMatching(/^ {2}no VM runs on two nodes: held in \d+ starts?$/),
    expect.stringMatching(/^ {2}no read is stale: held in \d+ reads$/),
    expect.stringMatching(
      /^ {2}\d+ other invariants held; \d+ invariants and \d+ actions never came up \(see --details\)$/,
    ),
  ]);
  const { stdout } = await blixard("verify", run, sample("reads"), "--details");
  expect(stdout).toMatch(new RegExp(`^ +OneLeaderPerTerm +one leader per term: held in ${elections} elections$`, "m"));
  expect(stdout).toMatch(
    /invariants that never came up\n[^]*AddressesAreUnique[^]*actions that never came up\n[^]*ExpireLease/,
  );
  expect(stdout).toMatch(/ {2}steps {3}\w+ \d+, [^]*2 of 2 runs judged accepted/);
  expect(stdout.split("\n").filter((line) => line.length > 120 && !line.includes(run))).toEqual([]);
});

test("--require exits with 8 if a law was not exercised, and each format says which", async () => {
  const args = ["verify", sample("reads"), "--require", "OneLeaderPerTerm,AddressesAreUnique"];
  const sentence = "no step could have broken AddressesAreUnique, which --require names";
  expect(await blixard(...args)).toMatchObject({
    exit: 8,
    stdout: expect.stringContaining(`Not exercised (NOT_EXERCISED): ${sentence}.`),
  });
  const json = await blixard(...args, "--json");
  expect([json.exit, JSON.parse(json.stdout)]).toMatchObject([
    8,
    { ok: false, kind: "accepted", error: { code: "NOT_EXERCISED", message: sentence } },
  ]);
  const junit = await blixard(...args, "--format", "junit");
  expect([junit.exit, junit.stdout]).toEqual([8, expect.stringContaining('tests="3" failures="1"')]);
  expect(junit.stdout).toMatch(/name="AddressesAreUnique" time="[\d.]+"><failure type="NOT_EXERCISED"/);
  const github = await blixard(...args, "--format", "github");
  expect([github.exit, github.stdout]).toEqual([
    8,
    expect.stringContaining(`::error title=NOT_EXERCISED::${sentence}`),
  ]);
});

test("a law is exercised if one of the runs exercises it; the flag can be repeated", async () => {
  const required = ["--require", "AddressesAreUnique", "--require", "ReadsAreFresh"];
  expect((await blixard("verify", ...required, sample("reads"), sample("networks"))).exit).toBe(0);
  expect((await blixard("verify", ...required, sample("reads"))).exit).toBe(8);
});

test("the check of a running cluster counts in the same way, and knows --require and --details", async () => {
  let stdout = "";
  const printing = vi.spyOn(process.stdout, "write").mockImplementation((text: unknown, ...rest: unknown[]) => {
    stdout += String(text);
    (rest.find((value) => typeof value === "function") as (() => void) | undefined)?.();
    return true;
  });
  const options = { paths: [sample("reads")], specDirectory, json: false, once: true, details: true };
  const exit = await follow({ ...options, required: ["OneLeaderPerTerm", "OneHome"] }).finally(() =>
    printing.mockRestore(),
  );
  expect(stdout).toContain(`one leader per term: held in ${countOf("reads", "BecomeLeader")} elections`);
  expect(stdout).toContain("invariants that never came up");
  expect([exit, stdout]).toEqual([8, expect.stringContaining("no step could have broken OneHome,")]);
});

test("a rejection comes before a law that was not exercised", async () => {
  const { exit, stdout } = await blixard("verify", samplePath("rejected/leader-without-votes"), "--require", "OneHome");
  expect([exit, stdout.includes("NOT_EXERCISED")]).toEqual([8, false]);
});

test.each(["OneLeader", "", "OneHome,,ReadsAreFresh", "constructor"])(
  "--require '%s' is refused",
  async (invariants) => {
    expect(await blixard("verify", sample("reads"), "--require", invariants)).toMatchObject({
      exit: 2,
      stdout: "",
      stderr: expect.stringContaining("OneLeaderPerTerm"),
    });
  },
);

test("a law that the table does not know counts the steps that change its variables", async () => {
  const spec = join(scratch, "spec");
  cpSync(specDirectory, spec, { recursive: true });
  const change = (name: string, from: RegExp, to: string): void =>
    writeFileSync(join(spec, name), readFileSync(join(spec, name), "utf8").replace(from, to));
  change("BlixardTrace.tla", /^====+$/m, "FewVmLeaders == Cardinality(leaders) < 100\n====");
  change("BlixardTrace.cfg", /^INVARIANTS$/m, "INVARIANTS\n    FewVmLeaders");
  const args = ["--spec", spec, "--details", "--require", "FewVmLeaders"];
  const { exit, stdout } = await blixard("verify", sample("reads"), ...args);
  const words = `few VM leaders: held in ${countOf("reads", "BecomeLeader")} steps`;
  expect([exit, stdout]).toEqual([0, expect.stringMatching(new RegExp(`FewVmLeaders +${words}$`, "m"))]);
});

test("each law of the table is in the specification and the manual, and counts actions that exist", async () => {
  const texts = [...readModules(specDirectory, "BlixardTrace").values(), textOf("spec/README.md")].join("\n");
  const verdict = await verifyTraces({ paths: [sample("reads")], specDirectory });
  expect(Object.keys(verdict.kind === "accepted" ? verdict.exercised : {})).toEqual(
    expect.arrayContaining([...invariantTable.keys()]),
  );
  for (const [invariant, { words, events = [] }] of invariantTable) {
    expect(texts).toMatch(new RegExp(`\\b${invariant}\\b`));
    expect(textOf("docs/reference/checking.md")).toContain(`| \`${invariant}\` | ${words} | `);
    expect(actionNames()).toEqual(expect.arrayContaining([...events]));
  }
});

test("the sample traces exercise the laws that CI requires", async () => {
  const [, invariants = ""] =
    /bin\/blixard\.js verify traces\/ --require ([\w,]+)/.exec(textOf("test/parts.json")) ?? [];
  expect(invariants).toBe("OneLeaderPerTerm,MembershipAgreedAfterRemove,NoVmChangeWithoutCommit,AtMostOneOwnerRunning");
  expect((await blixard("verify", samplePath("accepted"), "--require", invariants)).exit).toBe(0);
});
