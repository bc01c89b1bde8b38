/** Writes small specifications and traces, and checks them in this thread. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll } from "vitest";
import type { ForeignCheckOptions } from "../../../../../src/checker/verify/foreign/run-steps.ts";
import { checkForeignRun } from "../../../../../src/checker/verify/foreign/foreign-check.ts";
import { loadForeignSpecification } from "../../../../../src/checker/verify/foreign/foreign-specification.ts";
import { readModel } from "../../../../../src/checker/verify/model-source.ts";
import type { Verdict } from "../../../../../src/checker/verify/verdict.ts";
import { saveLockFiles } from "../../../../lock-tutorial.ts";

export type Content = string | Buffer | readonly unknown[];
type Files = Readonly<Record<string, Content>>;

/** Checks a run. A single file is called `t.jsonl`. */
export type Check = (trace: Content | Files, options?: ForeignCheckOptions) => Verdict;

export const jsonLines = (lines: readonly unknown[]): string =>
  lines.map((line) => `${JSON.stringify(line)}\n`).join("");
export const grant = (r: string, c: string, rest = {}) => ({ action: "Grant", args: [r, c], ...rest });
export const acquire = (c: string, rest = {}) => ({ action: "Acquire", args: [c], ...rest });

/** Returns the paths of the files. */
function write(directory: string, files: Files): readonly string[] {
  return Object.entries(files).map(([name, content]) => {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, typeof content === "string" || Buffer.isBuffer(content) ? content : jsonLines(content));
    return path;
  });
}

/** The files are removed after the tests of the calling file. */
export function useForeignFiles() {
  const scratch = mkdtempSync(join(tmpdir(), "blixard-foreign-"));
  afterAll(() => rmSync(scratch, { recursive: true, force: true }));

  /** Returns a new directory with the files of the tutorial, and these. */
  function directoryWith(files: Files = {}): string {
    const directory = mkdtempSync(join(scratch, "d"));
    saveLockFiles(directory);
    write(directory, files);
    return directory;
  }

  /** Returns the path of a module `M` with this text and configuration. */
  function moduleOf(body: string, configuration: string, others: Files = {}): string {
    const files = { "M.tla": `---- MODULE M ----\n${body}\n====\n`, "M.cfg": configuration, ...others };
    return join(directoryWith(files), "M.tla");
  }

  async function checkerOf(spec: string, interpret = false): Promise<Check> {
    const specification = await loadForeignSpecification(readModel(spec), interpret, () => {});
    const root = directoryWith();
    return (trace, options = {}) => {
      const isOne = typeof trace === "string" || Buffer.isBuffer(trace) || Array.isArray(trace);
      const files = write(root, (isOne ? { "t.jsonl": trace } : trace) as Files);
      return checkForeignRun(specification, { root, files }, options, { progress: () => {}, wait: () => false });
    };
  }

  return { directoryWith, moduleOf, checkerOf, lock: join(directoryWith(), "Lock.tla") };
}
