import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { FileTimes } from "../times/file-times.ts";

const sources = { short: "a", long: "a".repeat(5_000), machine: 'import "./kvm-machine.ts";' };
let root: string;
const open = (): FileTimes => new FileTimes(root, join(root, "cache/times.json"));
const order = (): readonly string[] =>
  open()
    .longestFirst(Object.keys(sources).map((name) => ({ moduleId: join(root, name) })))
    .map(({ moduleId }) => basename(moduleId));

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-times-"));
  for (const [name, text] of Object.entries(sources)) writeFileSync(join(root, name), text);
});
afterEach(() => rmSync(root, { recursive: true }));

test("files are ordered by their recorded times, and by estimates where there is no record", () => {
  expect(order()).toEqual(["machine", "long", "short"]);
  open().record("short", { elapsedMs: 300_000, processorMs: 0 });
  open().record("machine", { elapsedMs: 10, processorMs: 0 });
  expect(order()).toEqual(["short", "long", "machine"]);
  writeFileSync(join(root, "cache/times.json"), "{");
  expect(order()).toEqual(["machine", "long", "short"]);
});

test("the table has the slowest files that still exist", () => {
  for (const [at, file] of ["machine", "long", "short", "deleted"].entries())
    open().record(file, { elapsedMs: at * 10_000, processorMs: at * 1_000 });
  expect(open().table(2).split("\n").slice(1)).toEqual(["     20 s        2 s  short", "     10 s        1 s  long"]);
});

test("a run of vitest records the elapsed time and the processor time of a file", () => {
  const file = "test/unit/harness/eventually.test.ts";
  const options = { cwd: join(import.meta.dirname, "../.."), env: { ...process.env, XDG_CACHE_HOME: root } };
  execFileSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run", "--project=quick", file], options);
  const times = JSON.parse(readFileSync(join(root, "blixard/times/files.json"), "utf8"));
  expect(times[file].elapsedMs).toBeGreaterThan(0);
  expect(times[file].processorMs).toBeGreaterThan(0);
});
