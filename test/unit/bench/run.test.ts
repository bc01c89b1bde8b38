/** `npm run bench -- NAME` runs a benchmark, or lists them. */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { benchmarks, splitArguments } from "../../../bench/benchmarks.ts";
import { root, textOf } from "../../manual.ts";

function bench(...words: readonly string[]) {
  return spawnSync(process.execPath, ["bench/run.ts", ...words], { cwd: root, encoding: "utf8" });
}

const namesIn = (text: string): readonly string[] => [...text.matchAll(/^ {2}(\S+)/gm)].map(([, name = ""]) => name);

test("one script runs all benchmarks, and each has its file", () => {
  const { scripts } = JSON.parse(textOf("package.json")) as { scripts: Record<string, string> };
  expect(Object.keys(scripts).filter((name) => name.startsWith("bench"))).toEqual(["bench"]);
  expect(scripts["bench"]).toMatch(/ bench\/run\.ts$/);
  expect([...benchmarks.values()].filter(({ file }) => !existsSync(join(root, "bench", file)))).toEqual([]);
});

test("without a name, it lists the benchmarks", () => {
  const { status, stdout } = bench();
  expect([status, namesIn(stdout)]).toEqual([0, [...benchmarks.keys()]]);
});

test("with an unknown name, it lists them and fails", () => {
  const { status, stderr } = bench("speed");
  expect(stderr).toContain("There is no benchmark called speed.");
  expect([status, namesIn(stderr)]).toEqual([2, [...benchmarks.keys()]]);
});

test("a benchmark gets the flags after its name, and decides the exit status", () => {
  // It refuses this size before it starts a daemon.
  const { status, stderr } = bench("writes", "--value-bytes", "100000000");
  expect(stderr).toContain("carry values of at most");
  expect(status).toBe(2);
});

test("flags without a name are for the benchmark of writes", () => {
  expect(splitArguments(["--clients", "1"])).toEqual({ name: "writes", rest: ["--clients", "1"] });
  expect(splitArguments(["--help"]).name).toBeUndefined();
});
