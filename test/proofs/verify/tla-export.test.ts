import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { parseConfiguration } from "../../../src/checker/tla/parse/configuration.ts";
import { checkModel, type ModelResult } from "../../../src/checker/tla/search/model.ts";
import { loadSpecification } from "../../../src/checker/tla/specification.ts";
import { writeTracePeriod } from "../../../src/trace/transfer/trace-period.ts";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { loadGrammar } from "../../../src/checker/verify/grammar.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { type ExportedGroup, exportTla, type TlaExportOptions } from "../../../src/checker/verify/tlc/tla-export.ts";
import { recordText } from "../../../src/checker/verify/tlc/tla-export-text.ts";
import { sizeOf } from "../../conformance/sample-files.ts";
import { linesOf } from "../../unit/audit/page/sample-traces.ts";
import { withBoots, withLostEnds, writeRun } from "../../unit/checker/verify/lost-ends.ts";
import { RingTrace } from "../../unit/checker/verify/ring-trace.ts";
import { samplePath } from "../../samples/sample-path.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-export-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

let directories = 0;
function exported(
  paths: readonly string[],
  options: Partial<TlaExportOptions> = {},
): Promise<readonly ExportedGroup[]> {
  return exportTla({
    paths,
    directory: join(scratch, String(++directories)),
    specDirectory: ownSpecDirectory(),
    allowTorn: false,
    warn: () => {},
    ...options,
  });
}

/** Explores an exported directory like TLC, with only the modules and the configuration in it. */
async function explore(directory: string, root = "BlixardTraceFile"): Promise<ModelResult> {
  const modules = new Map(
    readdirSync(directory)
      .filter((name) => name.endsWith(".tla"))
      .map((name) => [basename(name, ".tla"), readFileSync(join(directory, name), "utf8")]),
  );
  const configuration = parseConfiguration(readFileSync(join(directory, `${root}.cfg`), "utf8"));
  const { constants, overrides, moduleOverrides } = configuration;
  const specification = loadSpecification({
    root,
    modules,
    constants,
    overrides,
    moduleOverrides,
    parse: await loadGrammar(),
  });
  const search = checkModel(specification, configuration);
  for (;;) {
    const { done, value } = search.next();
    if (done === true) return value;
  }
}

test("no field of an exported line has a name that its module knows, about which TLC would warn", async () => {
  const [group] = await exported([samplePath("accepted/tasks")]);
  const text = readFileSync(join(group!.directory, "BlixardTraceLines.tla"), "utf8");
  const root = "BlixardTraceLines";
  const lines = loadSpecification({ root, modules: new Map([[root, text]]), parse: await loadGrammar() });
  const fields = new Set([...text.matchAll(/(\w+) \|->/g)].map(([, name]) => name!));
  expect(fields).toContain("votedFor");
  expect([...fields].filter((name) => lines.defines(name))).toEqual([]);
});

test("an accepted trace gives one path with one state more than lines", async () => {
  const sample = samplePath("accepted/leader-killed");
  const { steps } = sizeOf(sample);
  const [group] = await exported([sample]);
  expect(group).toMatchObject({ group: "meta", lines: steps });
  expect(readdirSync(group!.directory).sort()).toEqual([
    "BlixardTrace.tla",
    "BlixardTraceFile.cfg",
    "BlixardTraceFile.tla",
    "BlixardTraceLines.tla",
    "Calls.tla",
    "Cluster.tla",
    "Deadlines.tla",
    "DiskRequests.tla",
    "Disks.tla",
    "Effects.tla",
    "Epochs.tla",
    "Expiries.tla",
    "Gaps.tla",
    "Images.tla",
    "Kills.tla",
    "Levels.tla",
    "Members.tla",
    "Observations.tla",
    "Processes.tla",
    "Quotas.tla",
    "README.md",
    "Raft.tla",
    "Readings.tla",
    "Reads.tla",
    "Requests.tla",
    "Results.tla",
    "Tasks.tla",
    "Thaws.tla",
    "trace.ndjson",
  ]);
  expect(readFileSync(join(group!.directory, "README.md"), "utf8")).not.toContain("partly");
  expect(readFileSync(join(group!.directory, "trace.ndjson"), "utf8").trimEnd().split("\n")).toHaveLength(steps);
  expect(await explore(group!.directory)).toMatchObject({
    distinct: steps + 1,
    depth: steps + 1,
    violation: undefined,
  });
});

test("a damaged trace stops before its end", async () => {
  const [refused] = await exported([samplePath("rejected/leader-without-votes")]);
  const { depth } = await explore(refused!.directory);
  expect(depth).toBeGreaterThan(100);
  expect(depth).toBeLessThan(refused!.lines + 1);
});

test("a node without its last lines is believed only after its last one, and the export says so", async () => {
  const lines = linesOf("rejected/acknowledged-before-durable");
  const { node } = lines.find((line) => line.event === "Header" && line.name === "n2")!;
  const upTo = async (lastSeq: number) => {
    const run = join(scratch, `up-to-${lastSeq}`);
    writeRun(
      run,
      lines.filter((line) => line.node !== node || line.seq <= lastSeq),
    );
    writeTracePeriod(run, { gaps: [{ node, fromSeq: lastSeq + 1, toSeq: null, reason: "it was removed" }] });
    const [group] = await exported([run]);
    expect(readFileSync(join(group!.directory, "README.md"), "utf8")).toMatch(/only partly checked[^]*of n2 is lost/);
    return { lines: group!.lines, ...(await explore(group!.directory)) };
  };
  expect((await upTo(150)).depth).toBeLessThan(150);
  const inGap = await upTo(3);
  expect(inGap).toMatchObject({ depth: inGap.lines + 1, violation: undefined });
});

/** Expects that the export of `run` names each gap that `verify` finds, and that every line is a step. */
async function expectGapsInExport(run: string): Promise<void> {
  const { kind, gaps = [] } = await verifyTraces({ paths: [run], specDirectory: ownSpecDirectory() });
  expect([kind === "rejected", gaps.length > 0]).toEqual([false, true]);
  const [group] = await exported([run]);
  const readme = readFileSync(join(group!.directory, "README.md"), "utf8");
  expect(readme.match(/^- the export lacks the lines of /gm)).toHaveLength(new Set(gaps.map(({ node }) => node)).size);
  expect(await explore(group!.directory)).toMatchObject({ depth: group!.lines + 1, violation: undefined });
}

test("the export of a real power cut has the gaps that verify finds, although no period names them", async () => {
  const run = join(scratch, "real-power-cut");
  mkdirSync(run);
  execFileSync("tar", ["-C", run, "-xzf", samplePath("gaps/power-cut.tar.gz")]);
  await expectGapsInExport(run);
});

test.each([
  [4, 5, false],
  [4, 40, false],
  [5, 30, false],
  [5, 30, true],
])(
  "so has the export if incarnation %i of n1 loses %i lines (a copy has them: %s)",
  async (incarnation, lost, isCopied) => {
    const whole = linesOf("accepted/every-node-restarted");
    const { node } = whole.find((line) => line.event === "Header" && line.name === "n1")!;
    const lostOf = ([first]: Readonly<typeof whole>) =>
      first!.node === node && first!.incarnation === incarnation ? lost : 0;
    const run = join(scratch, `lost-${++directories}`);
    writeRun(
      run,
      withBoots(
        withLostEnds(whole, lostOf, () => isCopied),
        true,
      ),
    );
    await expectGapsInExport(run);
  },
);

test("a node that has lost lines before a restart is checked after it, and the export names the gap", async () => {
  const run = join(scratch, "restarted");
  const lines = linesOf("accepted/every-node-restarted");
  const { node, seq } = lines.findLast(({ event }) => event === "Header")!;
  writeRun(run, lines);
  writeTracePeriod(run, { gaps: [{ node, fromSeq: seq, toSeq: null, reason: "a power cut" }] });
  const warnings: string[] = [];
  const [group] = await exported([run], { warn: (text) => warnings.push(text) });
  expect(warnings).toEqual([expect.stringContaining(`up to ${seq - 1}: its steps before`)]);
  expect(readFileSync(join(group!.directory, "README.md"), "utf8")).toContain("only partly checked");
  expect(readFileSync(join(group!.directory, "BlixardTraceFile.cfg"), "utf8")).not.toContain("Lost");
});

test("the steps of all shards together are exported, too, and so is one that is not allowed", async () => {
  const groups = await exported([samplePath("accepted/shards")]);
  const together = groups.find(({ group }) => group === "shards")!;
  const recovered = groups.findLast(({ group }) => group.startsWith("shard-2-"))!;
  const whole = ({ lines }: ExportedGroup) => ({ depth: lines + 1, violation: undefined });
  expect(await explore(together.directory, "ShardsTraceFile")).toMatchObject(whole(together));
  expect(await explore(recovered.directory)).toMatchObject(whole(recovered));
  const refused = (await exported([samplePath("rejected/locked-keys-leave")])).find(({ group }) => group === "shards")!;
  expect((await explore(refused.directory, "ShardsTraceFile")).depth).toBe(refused.lines);
});

test("each group has a directory, and headers are left out", async () => {
  const trace = new RingTrace().create("n1").create("n2", "shard-1").pass("n1", "n2");
  const path = trace.done();
  const groups = await exported([path]);
  expect(groups.map(({ group, lines }) => [group, lines])).toEqual([
    ["meta", 2],
    ["shard-1", 1],
  ]);
  const text = readFileSync(join(groups[0]!.directory, "BlixardTraceLines.tla"), "utf8");
  expect(text).toContain('event |-> "TransferLeadership", to |-> "n2"');
  expect(text).not.toContain("Header");
  expect(await exported([path], { group: "shard-1" })).toHaveLength(1);
  await expect(exported([path], { group: "shard-2" })).rejects.toThrow("no step of group shard-2");
  trace.remove();
});

test("existing files are not overwritten, and runs are not mixed", async () => {
  const full = join(scratch, "full");
  mkdirSync(full);
  writeFileSync(join(full, "x"), "");
  await expect(exported([samplePath("accepted/leader-killed")], { directory: full })).rejects.toThrow("is not empty");
  await expect(exported([samplePath("rejected")])).rejects.toThrow("several runs");
});

test("values are written in TLA+ syntax", () => {
  expect(recordText({ a: [1, -2], b: { c: true, d: [] }, e: 'x"\\y' })).toBe(
    '[a |-> <<1, -2>>, b |-> [c |-> TRUE, d |-> <<>>], e |-> "x\\"\\\\y"]',
  );
  expect(recordText("ä\n")).toBe('"\\\\u00e4\\\\u000a"');
  expect(() => recordText(2 ** 31)).toThrow("more than an integer of TLC");
});

test("an export that fails leaves nothing behind", async () => {
  const unknownStep = [samplePath("rejected/unknown-step")];
  await expect(exported([samplePath("rejected/header-with-a-new-name")])).rejects.toThrow("has the name");
  expect(existsSync(join(scratch, String(directories)))).toBe(false);
  await expect(exported([samplePath("rejected/header-with-the-name-of-another-node")])).rejects.toThrow("name");
  const parent = join(scratch, "new");
  await expect(exported(unknownStep, { directory: join(parent, "deep") })).rejects.toThrow("unknown event");
  expect(existsSync(parent)).toBe(false);
  mkdirSync(parent);
  await expect(exported(unknownStep, { directory: parent })).rejects.toThrow("unknown event");
  expect(readdirSync(parent)).toEqual([]);
});
