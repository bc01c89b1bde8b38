/** Traces of several clusters below one directory are divided into runs, and no file is lost by that. */

import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { runsByCluster } from "../../../../src/trace/reading/cluster-runs.ts";
import { openRun } from "../../../../src/trace/reading/merge.ts";
import { findRuns, type TraceRun } from "../../../../src/trace/reading/trace-files.ts";
import { samplePath } from "../../../samples/sample-path.ts";

let root: string;
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), "blixard-runs-"))));
afterEach(() => rmSync(root, { recursive: true, force: true }));

const ofDaemons = ["joint-change", "leader-killed", "members-removed", "shards"];
const firstFile = "trace-000001-0001.jsonl";

function copy(sample: string, to = sample): void {
  cpSync(samplePath("accepted", sample), join(root, to), {
    recursive: true,
    filter: (path) => !path.endsWith(".json"),
  });
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

const read = (path: string): string => readFileSync(join(root, path), "utf8");
const idOf = (directory: string): string => /"node":"([^"]+)"/.exec(read(join(directory, firstFile)))![1]!;

function edit(directory: string, change: (text: string) => string): void {
  for (const path of findRuns([join(root, directory)])[0]!.files)
    writeFileSync(path, change(readFileSync(path, "utf8")));
}

const removeClusterIds = (): void => edit(".", (text) => text.replace(/"cluster":"[^"]*"/, '"cluster":""'));

/** The trace of a daemon that was started, and has joined no cluster. */
function writeOutsider(path: string): void {
  const lines = readFileSync(samplePath("accepted/shards/n2", firstFile), "utf8").split("\n").slice(0, 3);
  write(path, `${lines.join("\n")}\n`);
}

function runs(): readonly TraceRun[] {
  const found = runsByCluster([root]);
  const all = findRuns([root]).flatMap(({ files }) => files);
  expect(found.flatMap(({ files }) => files).sort()).toEqual(all.sort());
  return found;
}

const roots = (): readonly string[] => runs().map((run) => run.root.replaceAll(`${root}/`, ""));
const open = (run: TraceRun) => openRun(run, { schema: true, allowTorn: false, warn: () => {} });

test.each(["with", "without"])("each cluster is a run, %s the ids of clusters in headers", (ids) => {
  for (const sample of ofDaemons) copy(sample);
  if (ids === "without") removeClusterIds();
  expect(roots()).toEqual(ofDaemons);
  for (const run of runs()) expect(run).toEqual({ root: run.root, files: findRuns([run.root])[0]!.files });
});

test("clusters are found in one flat directory, too", () => {
  for (const sample of ["leader-killed", "members-removed"]) {
    const from = samplePath("accepted", sample);
    for (const file of findRuns([from])[0]!.files)
      cpSync(file, join(root, `${relative(from, file).replace("/", "-")}-${sample}.jsonl`));
  }
  const samplesOf = ({ files }: TraceRun) => [...new Set(files.map((file) => /jsonl-(.*)\.jsonl$/.exec(file)![1]))];
  expect(runs().map(samplesOf)).toEqual([["leader-killed"], ["members-removed"]]);
});

test.each(readdirSync(samplePath("accepted")))("%s stays one run without its verdict.json", (sample) => {
  copy(sample);
  removeClusterIds();
  expect(runs()).toEqual(findRuns([root]));
});

test("the members of a cluster stay together if the trace of their founder is missing", () => {
  copy("joint-change");
  copy("leader-killed");
  rmSync(join(root, "joint-change/n1"), { recursive: true });
  expect(roots()).toEqual(["joint-change", "leader-killed"]);
});

test("nodes that begin in a later epoch continue the run of the only cluster", () => {
  copy("leader-killed");
  copy("joint-change");
  removeClusterIds();
  edit("joint-change", (text) => text.replaceAll('"group":"meta"', '"group":"meta-epoch-2"'));
  expect(runs()).toHaveLength(1);
});

test("a directory with a verdict.json is one run, whatever it contains", () => {
  copy("leader-killed");
  copy("members-removed");
  write("verdict.json", "{}");
  expect(runs()).toHaveLength(1);
  expect(() => open(runs()[0]!)).toThrow("other files are of cluster");
});

test("a node of no cluster is named: with a warning in the directory of a run, else as an error", () => {
  copy("leader-killed");
  writeOutsider("leader-killed/n9/a.jsonl");
  const warnings = [expect.stringContaining("leader-killed/n9/a.jsonl belongs to no cluster")];
  expect(runs()).toMatchObject([{ warnings }]);
  copy("members-removed");
  expect(runs().map((run) => run.warnings)).toEqual([warnings, undefined]);
  rmSync(join(root, "leader-killed/n9"), { recursive: true });
  writeOutsider("a.jsonl");
  expect(roots()).toEqual(["leader-killed", "members-removed", "a.jsonl"]);
  expect(() => open(runs()[2]!)).toThrow("a.jsonl: this file belongs to no run");
});

test("a file without a header is an error of the run in whose directory it lies, or else of its own", () => {
  copy("leader-killed");
  copy("members-removed");
  write("members-removed/n2/empty.jsonl", "");
  write("results.jsonl", '{"test":"a","ok":true}\n');
  const [good, bad, other] = runs();
  expect(open(good!).nodes).toHaveLength(3);
  expect(() => open(bad!)).toThrow("empty.jsonl: the file is empty");
  expect(() => open(other!)).toThrow("results.jsonl: this file is not a trace");
});

test.each(["with", "without"])("a node that two clusters name is an error, %s the ids of clusters", (ids) => {
  for (const sample of ["leader-killed", "members-removed", "shards"]) copy(sample);
  if (ids === "without") removeClusterIds();
  const [shared, replaced] = ["leader-killed/n2", "members-removed/n2"].map(idOf);
  rmSync(join(root, "members-removed/n2"), { recursive: true });
  edit("members-removed", (text) => text.replaceAll(replaced!, shared!));
  expect(roots()).toEqual(["leader-killed members-removed", "shards"]);
  expect(() => open(runs()[0]!)).toThrow(new RegExp(`members-removed/n1/.*: node ${shared} appears in two clusters`));
  rmSync(join(root, "shards"), { recursive: true });
  expect(() => open(runs()[0]!)).toThrow(`node ${shared} appears in two clusters`);
});

test("a node with traces in two clusters is an error", () => {
  copy("leader-killed");
  copy("members-removed");
  const [shared, replaced] = ["leader-killed/n1", "members-removed/n1"].map(idOf);
  edit("members-removed", (text) => text.replaceAll(replaced!, shared!));
  expect(runs()).toHaveLength(1);
  expect(() => open(runs()[0]!)).toThrow(`node ${shared} appears in two clusters`);
  removeClusterIds();
  expect(() => open(runs()[0]!)).toThrow(`begins with the same line 1 of node ${shared}`);
});
