/**
 * Remembers on this machine which proofs have passed with which inputs, as `go test` does. `npm run test:proofs` does
 * not repeat them, and its summary counts them.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Reporter, TestModule } from "vitest/node";
import { Inputs } from "./inputs.ts";

/**
 * A test whose code matches draws new cases in each run. Variables such as BLIXARD_SEEDS only select fixed cases, and
 * are part of the hash.
 */
const randomCases = /BLIXARD_(?:SEED|NEW_SEEDS)\b|fast-check|Math\.random|randomInt/;

export class ProofCache implements Reporter {
  /** The files that have passed with their present inputs, with the number of their tests. */
  readonly known: ReadonlyMap<string, number>;
  readonly #root: string;
  readonly #directory: string;
  readonly #hashes: ReadonlyMap<string, string>;

  /** `files` are relative to `root`. `directory` gets one file for each pass, named by the hash of its inputs. */
  constructor(root: string, files: readonly string[], directory: string) {
    this.#root = root;
    this.#directory = directory;
    const inputs = new Inputs(root);
    const isRandom = (path: string): boolean =>
      /^test\/.*\.ts$/.test(path) && randomCases.test(readFileSync(join(root, path), "utf8"));
    const repeatable = files.filter((file) => !inputs.of(file).some(isRandom));
    this.#hashes = new Map(repeatable.map((file) => [file, inputs.hash(file)]));
    const counts = [...this.#hashes].map(([file, hash]) => [file, this.#testsOf(hash)] as const);
    this.known = new Map(counts.filter(([, tests]) => tests > 0));
  }

  /** A run that is interrupted later has also shown that this file passes. */
  onTestModuleEnd(module: TestModule): void {
    const tests = [...module.children.allTests()];
    if (module.ok() && tests.every((test) => test.result().state === "passed"))
      this.record(module.relativeModuleId, tests.length);
  }

  onTestRunEnd(): void {
    const tests = [...this.known.values()].reduce((sum, count) => sum + count, 0);
    const how = tests === 0 ? "" : " BLIXARD_PROOF_CACHE=off runs them again.";
    process.stdout.write(`From the cache: ${tests} further tests in ${this.known.size} files.${how}\n`);
  }

  /** Records that all tests of a file have passed, unless an input has changed since the start of the run. */
  record(file: string, tests: number): void {
    const hash = this.#hashes.get(file);
    if (hash === undefined || hash !== new Inputs(this.#root).hash(file)) return;
    try {
      mkdirSync(this.#directory, { recursive: true });
      writeFileSync(join(this.#directory, hash), String(tests));
    } catch {
      // Without a writable cache, the next run repeats the file.
    }
  }

  #testsOf(hash: string): number {
    const path = join(this.#directory, hash);
    return existsSync(path) ? Number(readFileSync(path, "utf8")) : 0;
  }
}
