/** An intruder cannot end a lock, but could stop its renewal and wait. So each such change is an incident. */

import type { Problem } from "../../model/cluster/incident-record.ts";
import type { Write } from "../../model/decision.ts";
import type { ScheduleSettings } from "../../model/disks/schedule-record.ts";
import type { ReplicatedState } from "../../state/state.ts";

/** `writes` are those of the entry at `index`, which changes or removes the schedule `name`. */
export function reducedLockOf(
  state: ReplicatedState,
  name: string,
  writes: readonly Write[],
  index: number,
): Problem | null {
  const before = state.schedules.peek(name)?.settings;
  if (before?.lockDays === undefined) return null;
  const [after] = writes.flatMap((write) => (write.table === "schedule" ? (write.record?.settings ?? []) : []));
  const change = changeOf(before, after);
  if (change === null) return null;
  const detail = `it locked for ${before.lockDays} days, and ${change}`;
  return { kind: "backup-lock-reduced", about: `${name}/${index}`, subject: name, detail };
}

function changeOf({ lockDays = 0, to, s3 }: ScheduleSettings, after: ScheduleSettings | undefined): string | null {
  if (after === undefined) return "is removed";
  if (after.lockDays === undefined) return "now locks nothing";
  if (after.lockDays < lockDays) return `now locks for ${after.lockDays}`;
  return after.to === to && after.s3?.endpoint === s3?.endpoint ? null : "now has another target";
}
