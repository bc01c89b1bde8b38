/** Every rejection has a sentence that names the law, the node and the VM, in every format (row T4). */

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { verifyRuns, verifyTraces } from "../../../src/checker/verify/check.ts";
import { invariantTable } from "../../../src/checker/verify/invariant-table.ts";
import { reasons, refusedSteps } from "../../../src/checker/verify/explanations/refused-steps.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { escaped } from "../../../src/checker/verify/report/html-text.ts";
import { findingPage } from "../../../src/checker/verify/report/page.ts";
import { githubAnnotations } from "../../../src/checker/verify/report/report-github.ts";
import { junitXml } from "../../../src/checker/verify/report/report-junit.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import type { RejectedVerdict } from "../../../src/checker/verify/verdict.ts";
import { write } from "../../conformance/make-samples.ts";
import { type Files, find, isEvent, type Line, load, renumber } from "../../conformance/sample-files.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { blixard } from "../../unit/cli/captured.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-explanation-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const specDirectory = ownSpecDirectory();
const violations = readdirSync(samplePath("rejected")).filter((name) =>
  /TRACE_REFUSED|INVARIANT_VIOLATED/.test(readFileSync(samplePath("rejected", name, "verdict.json"), "utf8")),
);

async function rejectionOf(path: string, spec = specDirectory): Promise<RejectedVerdict> {
  const verdict = await verifyTraces({ paths: [path], specDirectory: spec });
  if (verdict.kind !== "rejected") throw new Error(`the verdict is ${verdict.kind}`);
  return verdict;
}

let copies = 0;
function changed(sample: string, change: (files: Files) => void): string {
  const directory = join(scratch, String(++copies));
  const files = load(samplePath("accepted", sample));
  change(files);
  write(directory, files);
  return directory;
}

const unescaped = (xml: string): string => xml.replaceAll("&quot;", '"').replaceAll("&apos;", "'");

test.each(violations)("%s has its sentence as text, HTML, JUnit and annotation", async (name) => {
  const result = await verifyRuns({ paths: [samplePath("rejected", name)], specDirectory });
  const { verdict } = result;
  if (verdict.kind !== "rejected" || verdict.explanation === undefined) throw new Error("there is no explanation");
  const { law, vms, sentence } = verdict.explanation;
  const line = verdict.event!;
  expect(sentence).toMatch(
    new RegExp(`^${law}: .*\\b${verdict.nodes.find(({ node }) => node === line.node)!.name}\\b`),
  );
  expect(law).not.toBe(line.event);
  expect(sentence).not.toMatch(/[0-9a-f]{8}-|\\|\[|undefined/);
  if ("vm" in line) expect(vms).toContain(line.vm);
  for (const vm of vms.slice(0, 3)) expect(sentence).toContain(`\`${vm}\``);

  expect(verdictText(verdict).split("\n")[2]).toBe(`  ${sentence}`);
  expect(/<header>.*<\/header>/s.exec(findingPage(verdict, []))?.[0]).toContain(escaped(sentence));
  expect(unescaped(/<failure [^>]*message="([^"]*)"/.exec(junitXml(result))?.[1] ?? "")).toContain(sentence);
  expect(githubAnnotations(result, "/")).toContain(sentence);
});

test.each([
  [
    "address-given-twice",
    /^AddressesAreUnique: n1 gives `web` the address [\d.]+ in the network \w+, which `\w+` has\.$/,
  ],
  ["port-given-twice", /^PortsAreUnique: n1 gives `web` the port \d+\/tcp, which `\w+` has\.$/],
  ["vm-larger-than-its-room", /^NoVmChangeWithoutCommit: n1 gives entry 17, vm-set of `db`, an effect that /],
  ["late-report-counts", /^InSyncHasFlushed: entry 19 accepts a report .* \(node n1, VM `db`\)\.$/],
  ["lease-lost-while-a-vm-runs", /^AtMostOneOwnerRunning: n2 gives up the lease .* \(VM `paused`\)\.$/],
  [
    "message-that-nobody-sent",
    /^CommittedAgrees: n2 receives .* from n1, but no line of n1 sends this message; the nearest one has 1 entry, not 2\.$/,
  ],
  ["batch-committed-without-a-lock", /^AllOrNothing: n1 commits batch 26, but one of its keys is not locked\.$/],
])("%s is explained with its facts", async (name, sentence) => {
  expect((await rejectionOf(samplePath("rejected", name))).explanation?.sentence).toMatch(sentence);
});

test.each(["HandlePreVoteRequest", "HandleRequestVoteRequest"])(
  "a %s that a restarted node has not sent names a rollback as the likely cause",
  async (event) => {
    const directory = changed("every-node-restarted", (files) => {
      find(files, (line) => line.event === event).line["lastLogIndexAsked"] = 777;
    });
    const { explanation, next } = await rejectionOf(directory);
    expect(explanation?.sentence).toMatch(/but no line of n\d sends this message/);
    expect(next).toMatch(/rolled back.*keep the data directory of n\d/);
  },
);

test.each([
  ["leaderCommit", /the nearest one has the commit index \d+, not 777\.$/],
  ["messageTerm", /the nearest one has the term \d+, not 777\.$/],
  ["commitIndex", /but it states the commit index 777, and this step gives \d+\.$/],
  ["lastLogIndex", /but it states the last index 777, and this step gives \d+\.$/],
  ["term", /but it states the term 777, and this step gives \d+\.$/],
])("a wrong %s is named with both values", async (name, sentence) => {
  const directory = changed("leader-killed", (files) => {
    find(files, (line) => line.event === "HandleAppendEntriesRequest" && line["success"] === true).line[name] = 777;
  });
  expect((await rejectionOf(directory)).explanation?.sentence).toMatch(sentence);
});

test("in a shard, a sentence has the indices of the trace", async () => {
  let stated = 0;
  const directory = changed("shards", (files) => {
    const isInShard = (line: Line): boolean => line.event === "HandleAppendEntriesResponse" && line.group !== "meta";
    const { line } = find(files, (one) => isInShard(one) && one["success"] === true);
    stated = Number(line["commitIndex"]);
    line["commitIndex"] = stated + 1;
  });
  const sentence = `it states the commit index ${stated + 1}, and this step gives ${stated}.`;
  expect((await rejectionOf(directory)).explanation?.sentence).toContain(sentence);
});

type Records = Record<string, unknown>[];
const listed = (line: Line, name: string): Records => (line[name] as Records | undefined) ?? [];

/** Lets a node apply the changes of two VMs in one line, as if it had applied them late. Returns this line. */
function applyTogether(files: Files): Line {
  const vmOf = (line: Line): unknown => listed(line, "vmChanges")[0]?.["vm"];
  for (const lines of files.values())
    for (const [from, first] of lines.entries()) {
      const to = lines.findIndex((line, at) => at > from && ![undefined, vmOf(first)].includes(vmOf(line)));
      const between = lines.slice(from, to + 1);
      const needsRecords = ({ event }: Line): boolean => /Vm$|^Vm|Read$|Lease$|Trim|Resume/.test(event);
      if (vmOf(first) === undefined || to < 0 || between.some(needsRecords)) continue;
      const applied = between.filter(({ event }) => event === "Apply");
      const last = applied.at(-1)!;
      for (const name of ["digests", "vmChanges", "roomChanges", "leaseChanges", "configurations"]) {
        const all = applied.flatMap((line) => listed(line, name));
        if (all.length > 0) last[name] = all;
      }
      for (const line of applied.slice(0, -1)) lines.splice(lines.indexOf(line), 1);
      renumber(files);
      return last;
    }
  throw new Error("no node applies changes of two VMs one after the other");
}

test.each([0, -1])("of several entries in a line, the wrong one is named (number %i)", async (at) => {
  let wrong: Record<string, unknown> = {};
  const directory = changed("networks", (files) => {
    wrong = listed(applyTogether(files), "vmChanges").at(at)!;
    wrong["generation"] = 77;
  });
  const { explanation } = await rejectionOf(directory);
  expect(explanation?.vms).toEqual([wrong["vm"]]);
  expect(explanation?.sentence).toContain(`entry ${String(wrong["index"])},`);
});

test("of several VMs in the state of a node, the wrong one is named", async () => {
  let wrong: Record<string, unknown> = {};
  const directory = changed("every-node-restarted", (files) => {
    wrong = listed(find(files, (line) => listed(line, "vms").length > 1).line, "vms").at(-1)!;
    wrong["generation"] = 77;
  });
  expect((await rejectionOf(directory)).explanation).toMatchObject({ law: "VmsAgree", vms: [wrong["vm"]] });
});

test.each([
  [
    "an invariant",
    ["BlixardTrace.cfg", /^INVARIANTS$/m, "INVARIANTS\n    NoVmRuns"],
    /^NoVmRuns: n\d starts `web`, which breaks the rule "no VM runs"\.$/,
  ],
  [
    "a condition",
    ["BlixardTrace.tla", "/\\ origin' = after", "/\\ IsNoVmStart(e)\n    /\\ origin' = after"],
    /^AtMostOneOwnerRunning: n\d starts `web`, but the condition "is no VM start" is false\.$/,
  ],
] as const)("%s without words of its own is named by the words of its name", async (_, [file, from, to], sentence) => {
  const spec = join(scratch, String(++copies));
  cpSync(specDirectory, spec, { recursive: true });
  const change = (name: string, pattern: RegExp | string, text: string): void =>
    writeFileSync(join(spec, name), readFileSync(join(spec, name), "utf8").replace(pattern, text));
  change("BlixardTrace.tla", /^Step\(/m, 'NoVmRuns == running = {}\nIsNoVmStart(e) == e.event # "LaunchVm"\nStep(');
  change(file, from, to);
  expect((await rejectionOf(samplePath("accepted/leader-killed"), spec)).explanation?.sentence).toMatch(sentence);
});

test("the words of refused steps name laws of the table", () => {
  const invariants = [...refusedSteps.values(), ...reasons].flatMap(({ law }) => law ?? []);
  expect(invariants.filter((invariant) => !invariantTable.has(invariant))).toEqual([]);
});

test("the page that --html writes names the law of a node that votes twice", async () => {
  const directory = changed("leader-killed", (files) => {
    const isVote = (line: Line): boolean => line.event === "HandleRequestVoteRequest" && line["granted"] === true;
    const { lines, at, line } = find(files, isVote);
    const other = [...files.values()]
      .map(([header]) => header!.node)
      .find((id) => ![line.node, line["from"]].includes(id));
    lines[at + 1] = { ...line, from: other, seq: lines[at + 1]!.seq, clock: lines[at + 1]!.clock };
  });
  const page = join(scratch, "votes-twice.html");
  expect((await blixard("verify", directory, "--html", page)).exit).toBe(8);
  expect(readFileSync(page, "utf8")).toMatch(/<b>OneLeaderPerTerm: in term \d n\d votes for n\d and for n\d\.<\/b>/);
});

test.each([
  ["a line is missing", (files: Files) => void find(files, isEvent("Persist", "n2")).lines.splice(5, 1), /of n2$/],
  ["the last file is missing", (files: Files) => void files.delete("n1/trace-000002-0001.jsonl"), /of n1 \(96e5c927-/],
  [
    "a file is there twice",
    (files: Files) => void files.set("x.jsonl", files.get("n1/trace-000002-0001.jsonl")!),
    /has the name n1$/,
  ],
])("if %s, TRACE_GAP has the name of the node in every format", async (_, change, named) => {
  const directory = changed("leader-killed", change);
  const said = async (format: string): Promise<string> =>
    (await blixard("verify", directory, "--format", format)).stdout;
  const { what, error } = JSON.parse(await said("json")) as { what: string; error: object };
  expect(what).toMatch(named);
  expect(error).toMatchObject({ code: "TRACE_GAP", message: expect.stringContaining(what) });
  expect(await said("text")).toContain(what);
  expect(unescaped(/message="([^"]*)"/.exec(await said("junit"))?.[1] ?? "")).toContain(what);
  expect((await said("github")).split("\n")[0]).toContain(what);
});
