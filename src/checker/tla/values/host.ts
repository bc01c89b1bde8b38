import type { SourceLocation } from "./fault.ts";
import type { FunctionValue, Value } from "./value-kinds.ts";

/** Watches one `f[x]` or `Head(f)`. The host may set `selects` after the expression was compiled. */
export interface SelectionWatch {
  selects?: (target: FunctionValue, key: Value) => unknown;
}

/**
 * Functions of the environment for a specification. All are optional; an operator whose function is missing throws an
 * error.
 */
export interface Host {
  /** `ndJsonDeserialize(file)`: the lines of a file as a sequence of values. */
  readonly ndJsonDeserialize?: (file: string) => Value;
  /** `JsonDeserialize(file)`. */
  readonly jsonDeserialize?: (file: string) => Value;
  /** Returns the lines of a CSV file, or undefined if there is no such file. */
  readonly readLines?: (file: string) => readonly string[] | undefined;
  /** Appends a line to a CSV file. */
  readonly appendLine?: (file: string, line: string) => void;
  /** `IOEnv`: a record of strings. */
  readonly environment?: Value;
  /** `TLCGet(name)`, for "level", "config" and the like. */
  readonly tlcGet?: (key: Value) => Value | undefined;
  /** Returns the watch for the expression at this location. */
  readonly watchAt?: (at: SourceLocation) => SelectionWatch;
  /** `Print` and `PrintT`. */
  readonly print?: (text: string) => void;
}
