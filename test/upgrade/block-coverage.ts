/**
 * Measures which blocks of JavaScript modules were executed, by V8's precise coverage. The modules must be loaded after
 * the coverage was started.
 */

import { readFileSync } from "node:fs";
import { Session, type Profiler } from "node:inspector";
import { fileURLToPath } from "node:url";

/** A part of a module that was not executed. */
export interface UnreachedBlock {
  readonly file: string;
  /** Counts from 1. */
  readonly line: number;
  readonly functionName: string;
  readonly text: string;
}

export class BlockCoverage {
  readonly #session = new Session();
  readonly #directory: string;
  /** By the URL of a module: 1 for each character that was executed. */
  readonly #reached = new Map<string, Uint8Array>();
  readonly #functions = new Map<string, Map<string, Profiler.FunctionCoverage>>();

  /** `directory` is the URL of the directory whose modules are measured. */
  constructor(directory: string) {
    this.#directory = directory;
    this.#session.connect();
    this.#session.post("Profiler.enable");
    this.#session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
  }

  /**
   * Returns the number of characters that were executed for the first time since the last call. With `forget`, they
   * count as new in the next call too.
   */
  countNewBlocks(forget = false): number {
    let added = 0;
    this.#session.post("Profiler.takePreciseCoverage", (error, coverage) => {
      if (error !== null) throw error;
      for (const { url, functions } of coverage.result)
        if (url.startsWith(this.#directory)) added += this.#add(url, functions, forget);
    });
    return added;
  }

  #add(url: string, functions: readonly Profiler.FunctionCoverage[], forget: boolean): number {
    let reached = this.#reached.get(url);
    if (reached === undefined) {
      reached = new Uint8Array(readFileSync(fileURLToPath(url), "utf8").length);
      this.#reached.set(url, reached);
      this.#functions.set(url, new Map());
    }
    const now = new Uint8Array(reached.length);
    // Outer ranges come before inner ones.
    for (const one of functions) {
      this.#functions.get(url)?.set(`${one.ranges[0]?.startOffset}`, one);
      for (const { startOffset, endOffset, count } of one.ranges) now.fill(count > 0 ? 1 : 0, startOffset, endOffset);
    }
    let added = 0;
    for (let at = 0; at < now.length; at += 1) {
      if (now[at] === 1 && reached[at] === 0) {
        if (!forget) reached[at] = 1;
        added += 1;
      }
    }
    return added;
  }

  unreached(): readonly UnreachedBlock[] {
    this.countNewBlocks();
    return [...this.#reached]
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .flatMap(([url, reached]) => this.#unreachedOf(url, reached));
  }

  #unreachedOf(url: string, reached: Uint8Array): readonly UnreachedBlock[] {
    const source = readFileSync(fileURLToPath(url), "utf8");
    const blocks: UnreachedBlock[] = [];
    for (let start = reached.indexOf(0); start !== -1;) {
      const next = reached.indexOf(1, start);
      const end = next === -1 ? reached.length : next;
      const text = source.slice(start, end).trim();
      // The rest of a range may be only a bracket.
      if (/\w/.test(text))
        blocks.push({
          file: url.slice(this.#directory.length),
          line: source.slice(0, start).split("\n").length,
          functionName: this.#functionAt(url, start),
          text,
        });
      start = reached.indexOf(0, end);
    }
    return blocks;
  }

  /** Returns the name of the innermost named function at a position. */
  #functionAt(url: string, at: number): string {
    let name = "";
    let size = Infinity;
    for (const { functionName, ranges } of this.#functions.get(url)?.values() ?? []) {
      const { startOffset = 0, endOffset = 0 } = ranges[0] ?? {};
      if (functionName === "" || at < startOffset || at >= endOffset || endOffset - startOffset >= size) continue;
      name = functionName;
      size = endOffset - startOffset;
    }
    return name;
  }
}
