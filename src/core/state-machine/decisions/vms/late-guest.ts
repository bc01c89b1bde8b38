/**
 * A guest that boots from a disk may work without any sign that it is up: it checks a file system, or it has no login
 * prompt. A kill would hit it in the middle of its writes. So only a boot deadline that its user has set ends it.
 * Otherwise it stays `starting`, and has the trouble `not-up`.
 */

import type { VmSpec } from "../../model/records.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { diskBootDeadlineMs } from "./image.ts";
import { bootOf } from "./pc.ts";

/** The state stores the default like a chosen deadline, so exactly this time counts as not set. */
export function outlivesBootDeadline(state: ReplicatedState, spec: VmSpec): boolean {
  const { diskMib, bootDeadlineMs = diskBootDeadlineMs } = spec;
  return diskMib > 0 && bootDeadlineMs === diskBootDeadlineMs && bootOf(state, spec) !== undefined;
}
