/**
 * Trace files that exist in two forms, `NAME.jsonl` and `NAME.jsonl.gz`. This happens if a daemon was killed while it
 * compressed a file, if a directory was copied during that time, or if it was copied twice to the same place. Both
 * count as one file, and either may be incomplete.
 */

import { realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { TraceFault } from "../fault.ts";
import { plainName, TraceBytes } from "./trace-bytes.ts";

const bytesAtOnce = 64 * 1024;

/** Returns each file of `paths` once. If both forms exist, returns the more complete one. */
export function eachOnce(paths: readonly string[]): readonly string[] {
  const found = new Map<string, string>();
  for (const path of paths) {
    const name = join(realpathSync(dirname(path)), plainName(basename(path)));
    const other = found.get(name);
    found.set(name, other === undefined ? path : fullerForm(other, path));
  }
  return [...found.values()];
}

/**
 * Returns the path of the form with more content, or the first if both are equal. Throws if neither file is a prefix of
 * the other and both are undamaged.
 */
export function fullerForm(first: string, second: string): string {
  const forms = [new FormReader(first), new FormReader(second)] as const;
  const [one, other] = forms;
  try {
    for (;;) {
      const here = one.next();
      const there = other.next();
      const common = Math.min(here.length, there.length);
      if (here.compare(there, 0, common, 0, common) !== 0) return undamaged(one, other);
      if (here.length !== there.length) return here.length > there.length ? first : second;
      if (here.length < bytesAtOnce) return one.isDamaged ? second : first;
    }
  } finally {
    for (const form of forms) form.close();
  }
}

/** Returns the undamaged file of two that differ. The node wrote at most one of them. */
function undamaged(one: FormReader, other: FormReader): string {
  for (const form of [one, other]) form.readRest();
  if (one.isDamaged !== other.isDamaged) return one.isDamaged ? other.path : one.path;
  const next = "Keep the one that the node wrote, and move the other away.";
  throw new TraceFault(
    "TRACE_INVALID",
    other.path,
    0,
    `it should hold the same lines as ${basename(one.path)}, and does not`,
    next,
  );
}

class FormReader {
  readonly path: string;
  readonly #file: TraceBytes;
  readonly #bytes = Buffer.allocUnsafe(bytesAtOnce);
  isDamaged = false;

  constructor(path: string) {
    this.path = path;
    this.#file = new TraceBytes(path);
  }

  /** Returns the next `bytesAtOnce` bytes, or fewer at the end or where the file is damaged. */
  next(): Buffer {
    let filled = 0;
    this.#unlessDamaged(() => {
      for (let read = -1; read !== 0 && filled < bytesAtOnce; filled += read)
        read = this.#file.read(this.#bytes, filled, bytesAtOnce - filled);
    });
    return this.#bytes.subarray(0, filled);
  }

  /** Checks whether the rest is damaged. */
  readRest(): void {
    this.#unlessDamaged(() => this.#file.checkRest());
  }

  close(): void {
    this.#file.close();
  }

  #unlessDamaged(act: () => void): void {
    if (this.isDamaged) return;
    try {
      act();
    } catch (error) {
      if (!(error instanceof TraceFault)) throw error;
      this.isDamaged = true;
    }
  }
}
