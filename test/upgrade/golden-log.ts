/**
 * Golden logs: the results of a released version for every entry of a log. The file contains JSON lines, compressed
 * with Brotli, which needs half the size of gzip. To read it:
 *
 *     node -p 'zlib.brotliDecompressSync(fs.readFileSync("test/conformance/levels/dafe35a.jsonl.br")).toString()' | less
 *
 * The same code applies the log with the released version, which writes the results, and with the current one, which
 * must give the same.
 */

import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import type * as ApplyModule from "../../src/core/state-machine/apply.ts";
import type * as GroupModule from "../../src/core/state-machine/state/group-events.ts";
import type { PlacedMember } from "../../src/core/state-machine/state/group-events.ts";
import type { RowChange, RowText } from "../../src/core/state-machine/tables/row-change.ts";
import type * as StateModule from "../../src/core/state-machine/state/state.ts";

/** The modules of one version that apply entries. */
export type Machine = Pick<typeof ApplyModule, "apply"> &
  Pick<typeof GroupModule, "applyMembers" | "applyLeader" | "applyRecovery"> &
  Pick<typeof StateModule, "emptyState" | "stateFromRows" | "rowsOf" | "digest">;

/** The payload of a command as it is in the log, as text if it is valid UTF-8. */
export type Payload = { readonly text: string } | { readonly base64: string };

/** The index of an entry, and the leader's time when it was appended. */
export interface At {
  readonly index: number;
  readonly timeMs: number;
}

export type Step =
  /** A new log begins with the empty state. */
  | { readonly step: "log"; readonly title: string }
  /** The node restarts: the state is rebuilt from the rows. */
  | { readonly step: "restart" }
  /** A shard begins with these rows. */
  | { readonly step: "rows"; readonly rows: readonly RowLine[] }
  | (At & { readonly step: "command" } & Payload)
  /**
   * Repeats these commands `times` times, with `#` replaced by the number of the repetition. `index` is that of the
   * first command.
   */
  | (At & { readonly step: "series"; readonly times: number; readonly texts: readonly string[] })
  | (At & {
      readonly step: "members";
      readonly before: readonly PlacedMember[];
      readonly after: readonly PlacedMember[];
    })
  | (At & { readonly step: "leader"; readonly term: number; readonly leader: string | null })
  | (At & {
      readonly step: "recovery";
      readonly epoch: number;
      readonly before: readonly PlacedMember[];
      readonly after: PlacedMember;
    });

/** The result of a step. */
export interface Outcome {
  readonly reply?: unknown;
  /** The digest of the whole state. */
  readonly digest?: string;
  /** The changed rows in order, as `[table, key, value]`. The value is null for a deleted row. */
  readonly rows?: readonly RowLine[];
  /** For a series: SHA-256 of the results of its entries. */
  readonly sha256?: string;
}

export type RowLine = readonly [table: string, key: string, value: string | null];
export type GoldenLine = Step & Outcome;

const otherEntries = Buffer.alloc(4_200);

/** Applies steps with the modules of one version. */
export class GoldenPlayer {
  readonly #machine: Machine;
  #state: StateModule.ReplicatedState;
  readonly #rows = new Map<string, RowText>();

  constructor(machine: Machine) {
    this.#machine = machine;
    this.#state = machine.emptyState();
  }

  get state(): StateModule.ReplicatedState {
    return this.#state;
  }

  play(step: Step): Outcome {
    switch (step.step) {
      case "log":
        this.#state = this.#machine.emptyState();
        this.#rows.clear();
        return {};
      case "restart":
        return this.#restart();
      case "rows":
        for (const [table, key, value] of step.rows) this.#rows.set(`${table} ${key}`, { table, key, value });
        return this.#restart();
      case "command":
        return this.#command(step, payloadBytes(step));
      case "series":
        return this.#series(step);
      case "members":
        return this.#changed(this.#machine.applyMembers(this.#state, step, step.before, step.after));
      case "leader":
        return this.#changed(this.#machine.applyLeader(this.#state, step, step.term, step.leader));
      case "recovery":
        return this.#changed(this.#machine.applyRecovery(this.#state, step, step.epoch, step.before, step.after));
    }
  }

  /**
   * Rebuilds the state from the reported rows, in a different order than they were written. The state must have exactly
   * these rows.
   */
  #restart(): Outcome {
    this.#state = this.#machine.stateFromRows([...this.#rows.values()].reverse());
    let count = 0;
    for (const { table, key, value } of this.#machine.rowsOf(this.#state)) {
      const reported = this.#rows.get(`${table} ${key}`)?.value;
      if (value !== reported)
        throw new Error(`after it the row ${key} of table ${table} is ${value}, but apply reported ${reported}`);
      count += 1;
    }
    if (count !== this.#rows.size)
      throw new Error(`after it the state has ${count} rows, but apply reported ${this.#rows.size}`);
    return { digest: this.#machine.digest(this.#state) };
  }

  #command({ index, timeMs }: At, bytes: Buffer): Outcome {
    // In a running node, a payload is part of a larger buffer. The value of a packed payload, which begins with 1, is
    // then read later than its entry.
    const payload =
      bytes[0] === 1
        ? {
            run: Buffer.concat([otherEntries, bytes]),
            start: otherEntries.length,
            end: otherEntries.length + bytes.length,
          }
        : bytes;
    const { reply, changes } = this.#machine.apply(this.#state, { index, term: 1, timeMs, payload });
    return { reply, ...this.#changed(changes) };
  }

  #series({ index, timeMs, times, texts }: Extract<Step, { step: "series" }>): Outcome {
    const hash = createHash("sha256");
    let next = index;
    for (let round = 1; round <= times; round += 1) {
      for (const text of texts) {
        const outcome = this.#command({ index: next, timeMs }, Buffer.from(text.replaceAll("#", String(round))));
        hash.update(JSON.stringify(outcome));
        next += 1;
      }
    }
    return { digest: this.#machine.digest(this.#state), sha256: hash.digest("hex") };
  }

  #changed(changes: readonly RowChange[]): Outcome {
    const rows = changes.map(({ table, key, value }): RowLine => [table, key, value]);
    for (const [table, key, value] of rows) {
      if (value === null) this.#rows.delete(`${table} ${key}`);
      else this.#rows.set(`${table} ${key}`, { table, key, value });
    }
    return { digest: this.#machine.digest(this.#state), rows: rows.length < 2 ? rows : rows.sort(byKey) };
  }
}

export function payloadBytes(payload: Payload): Buffer {
  return "text" in payload ? Buffer.from(payload.text) : Buffer.from(payload.base64, "base64");
}

function byKey([table, key]: RowLine, [otherTable, otherKey]: RowLine): number {
  if (table !== otherTable) return table < otherTable ? -1 : 1;
  return key < otherKey ? -1 : 1;
}

export function isAccepted({ reply }: GoldenLine): boolean {
  return (reply as { readonly ok: boolean }).ok;
}

/** Returns the location of a golden log. `release` is a commit, `second-level` or `third-level`. */
export function goldenLogOf(release: string): URL {
  return new URL(`../conformance/levels/${release}.jsonl.br`, import.meta.url);
}

export function readCompressed(path: URL): string {
  return brotliDecompressSync(readFileSync(path)).toString();
}

export function readLines<Line>(path: URL): readonly Line[] {
  return readCompressed(path)
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as Line);
}

export function writeLines(path: URL, lines: readonly unknown[]): void {
  writeCompressed(path, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
}

export function writeCompressed(path: URL, content: string): void {
  const text = Buffer.from(content);
  const params = {
    [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
    [constants.BROTLI_PARAM_SIZE_HINT]: text.length,
  };
  writeFileSync(path, brotliCompressSync(text, { params }));
}
