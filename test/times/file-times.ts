/** Records on this machine how long each test file takes. As a program, it prints the slowest files. */

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import type { Reporter, TestModule } from "vitest/node";
import { cacheDirectory } from "../cache-directory.ts";

interface FileTime {
  readonly elapsedMs: number;
  readonly processorMs: number;
}

/** Tests that use these modules boot machines, run for a given time, or try many cases. */
const slowModules =
  /\/(?:kvm-machine|several-machines|machine-cluster|machine|chaos-program|every-command|former-build|bound-vms|model-run|planted-search)\.ts"/;
/** Tests that use these start guests or browsers. */
const guestModules = /\/(?:qemu-here|browser)\.ts"/;

/** For a file without a record. Apart from its modules, a test takes about a millisecond for each character. */
function estimatedMs(path: string): number {
  const text = readFileSync(path, "utf8");
  return text.length + (slowModules.test(text) ? 120_000 : guestModules.test(text) ? 40_000 : 0);
}

export class FileTimes implements Reporter {
  readonly #root: string;
  readonly #path: string;

  /** `root` is the checkout. The file at `path` has the times, by the paths of the tests in the checkout. */
  constructor(root: string, path = join(cacheDirectory("times"), "files.json")) {
    this.#root = root;
    this.#path = path;
  }

  /** The time of a file that has failed, or of some of its tests, says nothing about the next run. */
  onTestModuleEnd(module: TestModule): void {
    if (module.state() !== "passed" || module.project.globalConfig.testNamePattern !== undefined) return;
    const { collectDuration, duration } = module.diagnostic();
    const elapsedMs = Math.round(collectDuration + duration);
    this.record(module.relativeModuleId, { elapsedMs, processorMs: module.meta().processorMs ?? 0 });
  }

  record(file: string, time: FileTime): void {
    const unfinished = `${this.#path}.${process.pid}`;
    try {
      mkdirSync(dirname(this.#path), { recursive: true });
      writeFileSync(unfinished, JSON.stringify({ ...this.#read(), [file]: time }));
      renameSync(unfinished, this.#path);
    } catch {
      // Without a writable cache, the next run uses estimates.
    }
  }

  /** `moduleId` is the absolute path of a test file. */
  longestFirst<File extends { readonly moduleId: string }>(files: readonly File[]): File[] {
    const times = this.#read();
    const expectedMs = ({ moduleId }: File): number =>
      times[relative(this.#root, moduleId)]?.elapsedMs ?? estimatedMs(moduleId);
    const expected = files.map((file) => ({ file, ms: expectedMs(file) }));
    return expected.sort((one, other) => other.ms - one.ms).map(({ file }) => file);
  }

  /** Returns a table of the `count` slowest files that CI runs. */
  table(count: number): string {
    const seconds = (ms: number): string => `${Math.round(ms / 1_000)} s`.padStart(9);
    const rows = Object.entries(this.#read())
      .filter(([file]) => !file.startsWith("test/slow/") && existsSync(join(this.#root, file)))
      .sort(([, one], [, other]) => other.elapsedMs - one.elapsedMs)
      .slice(0, count)
      .map(([file, { elapsedMs, processorMs }]) => `${seconds(elapsedMs)}  ${seconds(processorMs)}  ${file}`);
    return ["  elapsed  processor  slowest files, when they last passed", ...rows].join("\n");
  }

  #read(): Readonly<Record<string, FileTime>> {
    try {
      return JSON.parse(readFileSync(this.#path, "utf8")) as Record<string, FileTime>;
    } catch {
      return {};
    }
  }
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href)
  console.log(new FileTimes(join(import.meta.dirname, "../..")).table(20));
