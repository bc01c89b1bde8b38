/** What the worker of a VM says about its jobs. */

import type { MoveObstacle } from "../../core/state-machine/decisions/migrations/planned-move.ts";
import type { JobStatus } from "../../core/loops/executor.ts";

export interface JobsHere {
  readonly jobs?: readonly JobStatus[];
  readonly obstacle?: MoveObstacle;
}
