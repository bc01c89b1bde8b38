/** A line of a trace or a log, as the checker gets it from any format. */

import type { WrittenLine } from "../verdict.ts";
import type { JsonObject } from "./json-values.ts";

export interface JsonLine extends WrittenLine {
  /** What the line says about its step. */
  readonly fields: JsonObject;
  /** The fields as the program has written them. Without a mapping, they are the same. */
  readonly logged: JsonObject;
  /** True if the line is known to give the initial state. */
  readonly isInitial?: boolean;
}
