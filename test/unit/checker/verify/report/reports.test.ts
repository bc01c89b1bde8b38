import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Script } from "node:vm";
import { afterEach, expect, test } from "vitest";
import type { TraceLine } from "../../../../../src/trace/event.ts";
import { openRun } from "../../../../../src/trace/reading/merge.ts";
import { findRuns } from "../../../../../src/trace/reading/trace-files.ts";
import { verifyLines, verifyRuns, type VerifyResult } from "../../../../../src/checker/verify/check.ts";
import { LaneDrawing } from "../../../../../src/trace/lane-drawing.ts";
import { findingPage, type PageOptions } from "../../../../../src/checker/verify/report/page.ts";
import { reportScript, reportScripts } from "../../../../../src/checker/verify/report/report-script.ts";
import { githubAnnotations } from "../../../../../src/checker/verify/report/report-github.ts";
import { junitXml } from "../../../../../src/checker/verify/report/report-junit.ts";
import { runsText, verdictText } from "../../../../../src/checker/verify/report/report.ts";
import type { Verdict } from "../../../../../src/checker/verify/verdict.ts";
import { RingTrace, specDirectory } from "../ring-trace.ts";

const rings: RingTrace[] = [];
afterEach(() => {
  for (const ring of rings.splice(0)) ring.remove();
});

function ring(nodes?: string[]): RingTrace {
  const made = new RingTrace(nodes);
  rings.push(made);
  return made;
}

function run(trace: RingTrace): string {
  writeFileSync(join(trace.root, "verdict.json"), "{}");
  return trace.done();
}

const options = { specDirectory, module: "TokenTrace", keepGoing: true };
const verified = (...paths: string[]): Promise<VerifyResult> => verifyRuns({ ...options, paths });
const good = (): string => run(ring().create("n1").pass("n1", "n2").receiveToken("n2", "n1").create("n2", "shard-1"));
const bad = (): string =>
  run(
    ring()
      .create("n1", "shard-1")
      .create("n1")
      .pass("n1", "n2")
      .receiveToken("n2", "n1")
      .pass("n1", "n2")
      .pass("n2", "n1"),
  );

function isFinding(verdict: Verdict): Exclude<Verdict, { kind: "accepted" }> {
  if (verdict.kind === "accepted") throw new Error("it was to be rejected");
  return verdict;
}

/** Returns the elements of an XML text. Fails if it is not well-formed. */
function elementsOf(xml: string): readonly string[] {
  const open: string[] = [];
  const found: string[] = [];
  const pattern = /<\?xml[^?]*\?>|<(\/?)([a-z]+)((?: [a-z]+="[^"<]*")*)(\/?)>|([^<]+)/gy;
  let end = 0;
  for (const match of xml.matchAll(pattern)) {
    end = match.index + match[0].length;
    const [, closing, name, , empty, text] = match;
    if (text !== undefined) expect(text).not.toMatch(/&(?!(?:amp|lt|gt|quot|apos|#\d+);)/);
    if (name === undefined) continue;
    if (closing === "/") expect(open.pop()).toBe(name);
    else found.push(name);
    if (closing === "" && empty === "") open.push(name);
  }
  expect([end, open]).toEqual([xml.length, []]);
  return found;
}

test("JUnit: a suite for each run, a case for each group, and well-formed XML for any trace", async () => {
  const result = await verified(good(), bad());
  const xml = junitXml(result);
  expect(elementsOf(xml).filter((name) => name !== "testcase")).toEqual([
    "testsuites",
    "testsuite",
    "testsuite",
    "failure",
    "skipped",
  ]);
  expect(xml).toContain('<testsuites name="blixard verify" tests="4" failures="1" errors="0" skipped="1"');
  expect(xml).toMatch(
    /name="group meta" time="[\d.]+"><failure type="TRACE_REFUSED" message="[^"]*jsonl:5: TokenTrace does not allow this TransferLeadership/,
  );
  expect(xml).toContain("i \\in holders");
  const finding = isFinding(result.verdict);
  const hostile = { ...finding, what: "a \"<b>&]]>\u0000\u001b[31m\ud800'", file: "x\"'<>&.jsonl" };
  const escaped = junitXml({ verdict: hostile, runs: [{ run: '<&">', verdict: hostile }] });
  elementsOf(escaped);
  expect(escaped).toContain("a &quot;&lt;b&gt;&amp;]]&gt;\\u0000\\u001b[31m\\ud800&apos;");
});

test("JUnit: nothing checked is a failure, undecided an error", async () => {
  const nothing = junitXml(await verified(run(ring())));
  expect(nothing).toContain('failures="1"');
  expect(nothing).toContain("TRACE_EMPTY");
  const undecided = junitXml(await verified(run(ring().create("n1").step("n1", { event: "Persist", count: 65 }))));
  expect(elementsOf(undecided)).toContain("error");
  expect(undecided).toContain('errors="1"');
});

test("GitHub: an annotation at the line of each run that is rejected", async () => {
  const paths = [good(), bad(), bad()];
  const result = await verified(...paths);
  const lines = githubAnnotations(result, paths[1]!).split("\n");
  expect(lines).toHaveLength(2);
  expect(lines[0]).toMatch(
    /^::error file=n1\/trace-000001-0001\.jsonl,line=5,title=TRACE_REFUSED in a trace::TokenTrace does not allow this TransferLeadership of node n1\.%0ATransfer/,
  );
  expect(lines[0]).toContain("false: i \\in holders (TokenRing:15)");
  expect(githubAnnotations(await verified(paths[0]!), "/")).toMatch(
    /^::notice title=blixard verify::Accepted: 4 steps of 2 nodes and 2 groups/,
  );
  const hostile = { ...isFinding(result.verdict), what: "100 %\r\n::error::x", file: "/a,b:c/%.jsonl" };
  expect(githubAnnotations({ verdict: hostile, runs: [{ run: "r", verdict: hostile }] }, "/")).toContain(
    "file=a%2Cb%3Ac/%25.jsonl,line=5,title=TRACE_REFUSED in a trace::100 %25%0D%0A::error::x.",
  );
});

test("the text also shows the other runs if the check was to continue", async () => {
  const paths = [good(), bad(), good(), bad()];
  const { verdict, runs } = await verified(...paths);
  expect(runsText(runs).split("\n")).toEqual([
    "2 of 4 runs judged accepted",
    `  accepted  ${paths[0]}: 4 steps of 2 nodes`,
    expect.stringContaining(`rejected  ${paths[1]}: TokenTrace`),
    expect.stringContaining(`accepted  ${paths[2]}`),
    expect.stringContaining(paths[3]!),
  ]);
  expect(verdictText(verdict)).toMatch(/^Rejected \(TRACE_REFUSED\)/);
});

test("a space-time diagram: columns by name, arrows to where messages are received, the failing line marked", async () => {
  const { verdict } = await verified(
    run(
      ring()
        .create("n1")
        .pass("n1", "n2")
        .receiveToken("n2", "n1")
        .pass("n2", "n1")
        .receiveToken("n1", "n2")
        .receiveToken("n1", "n2")
        .writeCount("n1", 2),
    ),
  );
  const text = verdictText(verdict).split("\n");
  const from = text.findIndex((line) => line.includes("around it"));
  expect(text.slice(from + 1, from + 9)).toEqual([
    "             n1                                n2",
    "          2  ● Bootstrap                       │",
    "          3  ● TransferLeadership ▷n2          │",
    "          4  ├────────────────────────────────▶● HandleTimeoutNowRequest",
    "          5  │                                 ● TransferLeadership ▷n1",
    "          6  ● HandleTimeoutNowRequest ◀───────┤",
    ">>>       7  ✗ HandleTimeoutNowRequest ◀───────┤",
    "          8  ● AdvanceCommitIndex              │",
  ]);
});

test("many nodes have narrow columns with distinct names", async () => {
  const nodes = ["n1", "n2", "n3", "n4", "n5"];
  const trace = ring(nodes).create("n1");
  for (const [at, node] of nodes.entries())
    if (at > 0) trace.pass(nodes[at - 1]!, node).receiveToken(node, nodes[at - 1]!);
  const { verdict } = await verified(run(trace.receiveToken("n1", "n5")));
  const text = verdictText(verdict).split("\n");
  expect(text).toContain(
    "         10  │                      │                      │                      ├─────────────────────▶● TimeoutNowRequest",
  );
  expect(Math.max(...text.filter((line) => line.includes("●")).map((line) => line.length))).toBeLessThanOrEqual(132);
});

function page(
  path: string,
  verdict: Verdict,
  size: PageOptions = {},
): {
  html: string;
  data: Record<string, unknown> & { lines: { sender?: number; event: TraceLine; state?: unknown }[]; failing: number };
} {
  const { lines } = openRun(findRuns([path])[0]!, { schema: false, allowTorn: true, warn: () => {} });
  const html = findingPage(isFinding(verdict), lines, size);
  const json = /<script type="application\/json" id="data">(.*)<\/script>/.exec(html)![1]!;
  return { html, data: JSON.parse(json) };
}

test("a page contains everything that it needs, with lines, arrows and states", async () => {
  const path = bad();
  const { verdict } = await verifyRuns({ ...options, paths: [path], states: 100 });
  const { html, data } = page(path, verdict);
  expect(html).not.toMatch(/src=|href=|https?:(?!\/\/www\.w3\.org\/2000\/svg)/);
  expect(data.lines.map(({ event }) => event.event)).toEqual([
    "Header",
    "Header",
    "Bootstrap",
    "Bootstrap",
    "TransferLeadership",
    "HandleTimeoutNowRequest",
    "TransferLeadership",
    "TransferLeadership",
  ]);
  expect([data.failing, data.lines[5]!.sender, data["left"], data["more"]]).toEqual([6, 4, 0, false]);
  expect(data.lines[4]!.state).toEqual([]);
  expect(data["finding"]).toMatchObject({ differences: [{ conjunct: "i \\in holders" }] });
  expect(html).toContain(`<script>${reportScript("finding-program")}</script>`);
});

test.each(reportScripts)("the script %s imports nothing, cannot end its element, and parses no HTML", (name) => {
  const script = reportScript(name);
  expect(() => new Script(script)).not.toThrow();
  expect(script).not.toMatch(/\b(?:import|require)\(|<\/script|<!--/i);
  expect(script).not.toMatch(/innerHTML|outerHTML|insertAdjacentHTML|document\.write|DOMParser/);
  // The report is the same in every checkout.
  expect(script).not.toContain("src/");
});

test("the drawing of the timeline has a shape for each lane, message and step", () => {
  const rows = [
    { lane: 0, stored: [1] },
    { lane: 1, sender: 0, isBad: true },
    { lane: 0, isSentEarlier: true },
  ];
  const drawn = { lanes: ["n1", "n2"], rows, stretches: [{ lane: 0, from: 0, to: 1, kind: "silent" }] } as const;
  const sight = { lane: 40, row: 30, first: 0, last: 3 };
  const shapes = new LaneDrawing(drawn, sight).shapes(0);
  expect(shapes.map(([, attributes]) => attributes["class"] ?? "").join()).toBe(
    ",life,life,life silent,sent selected,sent earlier,agreed,step stored,step,step bad,step",
  );
});

test("a page of a long run shows a part of it", async () => {
  const trace = ring().create("n1");
  for (let round = 0; round < 50; round++)
    trace.pass("n1", "n2").receiveToken("n2", "n1").pass("n2", "n1").receiveToken("n1", "n2");
  trace.receiveToken("n1", "n2");
  for (let round = 0; round < 20; round++) trace.pass("n1", "n2");
  const path = run(trace);
  const { verdict } = await verified(path);
  const { data } = page(path, verdict, { before: 10, after: 5 });
  expect([data.lines.length, data.failing, data["left"], data["more"]]).toEqual([16, 10, 193, true]);
  expect(data.lines[data.failing]!.event).toEqual(isFinding(verdict).event);
});

test("texts of a trace are escaped in HTML", async () => {
  const evil = "</script><img src=x onerror=alert(1)><!--\u2028";
  const trace = ring().create("n1").pass("n1", "n2").step("n1", { event: "StepDown", reason: evil }).pass("n1", "n2");
  trace.done();
  const lines = ["n1", "n2"].map((node) =>
    readFileSync(join(trace.root, node, "trace-000001-0001.jsonl"), "utf8")
      .trimEnd()
      .split("\n")
      .map((line, at) => {
        const parsed = JSON.parse(line) as TraceLine;
        return at === 0 ? ({ ...parsed, name: evil } as TraceLine) : parsed;
      }),
  );
  const verdict = isFinding(await verifyLines(lines, { specDirectory, module: "TokenTrace" }));
  const placed = lines.flat().map((line) => ({ line, file: "x", number: 1 }));
  const html = findingPage(verdict, placed);
  expect(html).not.toContain("<img");
  expect(/id="data">(.*?)<\/script>/s.exec(html)![1]).not.toMatch(/[<>\u2028]/);
  expect(html.match(/<\/script>/g)).toHaveLength(2);
});
