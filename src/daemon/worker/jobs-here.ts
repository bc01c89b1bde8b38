/** What the worker of a VM says about its jobs. */

import type { MoveFacts } from "../../core/state-machine/decisions/migrations/planned-move.ts";
import type { JobStatus } from "../../core/loops/executor.ts";

export interface JobsHere extends MoveFacts {
  readonly jobs?: readonly JobStatus[];
}
