/** A range in the text of a module, for error messages. */
export interface SourceLocation {
  readonly source: Source;
  /** Counted from 1. */
  readonly line: number;
  /** Counted from 1. */
  readonly column: number;
  readonly start: number;
  readonly end: number;
}

/** The text of one module. */
export interface Source {
  readonly module: string;
  readonly text: string;
}

/** Returns the text at `location` on one line, with white space collapsed. */
export function textAt(location: SourceLocation): string {
  return location.source.text.slice(location.start, location.end).replace(/\s+/g, " ").trim();
}

/** An error in a specification, or an expression that has no value in TLA+, with its source location. */
export class TlaError extends Error {
  override readonly name = "TlaError";
  readonly module: string;
  readonly line: number;
  readonly column: number;
  /** The message without the source location. */
  readonly what: string;

  constructor(what: string, location: SourceLocation | undefined) {
    super(location === undefined ? what : `${location.source.module}:${location.line}:${location.column}: ${what}`);
    this.what = what;
    this.module = location?.source.module ?? "";
    this.line = location?.line ?? 0;
    this.column = location?.column ?? 0;
  }
}

/** An error without a source location. The enclosing expression adds the location. */
export class Fault extends Error {
  override readonly name = "Fault";
}

/** Adds `location` to an error of the specification that has none. Returns other errors unchanged. */
export function located(error: unknown, location: SourceLocation | undefined): unknown {
  if (error instanceof Fault) return new TlaError(error.message, location);
  if (error instanceof RangeError && /call stack/i.test(error.message)) {
    return new TlaError("the evaluation is nested too deeply (an unbounded recursion?)", location);
  }
  return error;
}
