import { UserError } from "../base/errors.ts";

/** Errors in the files of a trace, which are found before the specification is checked. */
export type TraceFaultCode = "TRACE_INVALID" | "TRACE_TORN_TAIL" | "TRACE_EMPTY" | "TRACE_GAP";

/** An error in a trace file. It contains the path and, if there is one, the number of the line, from 1. */
export class TraceFault extends UserError {
  readonly file: string;
  /** 0 if the error concerns the whole file. */
  readonly line: number;
  readonly what: string;

  constructor(code: TraceFaultCode, file: string, line: number, what: string, next?: string) {
    super(code, `${line === 0 ? file : `${file}:${line}`}: ${what}`, next === undefined ? {} : { next });
    this.file = file;
    this.line = line;
    this.what = what;
  }
}
