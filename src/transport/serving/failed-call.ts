import type { UserError } from "../../base/errors.ts";
import type { Caller } from "../access/caller.ts";

/** A call that the server has answered with an error, before or after it reached its handler. */
export interface FailedCall {
  readonly path: string;
  readonly caller: Caller;
  /** The encoded request, which may be malformed. Absent if it was not read. */
  readonly request?: Buffer | undefined;
  readonly error: UserError;
}

export type OnFailure = (call: FailedCall) => void;
