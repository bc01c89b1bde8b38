/** Warnings about voters in several regions. */

import type { GroupStatus } from "../../transport/messages.generated.ts";
import { formatDuration } from "../values/duration.ts";

const leastRoundTrips = 10;

/** Only the status of the leader has the round trips. */
export function regionWarnings(group: GroupStatus | null | undefined): readonly string[] {
  if (group == null) return [];
  const voters = group.members.filter(({ role }) => role === "voter");
  const regions = [...new Set(voters.map(({ region }) => region))].sort();
  const warnings: string[] = [];
  if (regions.length === 2 && !regions.includes(""))
    warnings.push(
      `the voters are in two regions, ${regions.join(" and ")}, so the loss of one can stop the cluster; add a voter in a third region`,
    );
  const here = voters.find(({ id }) => id === group.leaderId)?.region;
  const [far] = voters.filter(({ region }) => region !== here).toSorted((a, b) => b.roundTripMs - a.roundTripMs);
  if (far !== undefined && far.roundTripMs * leastRoundTrips > group.electionTimeoutMs)
    warnings.push(
      `${far.name} answers the leader after ${formatDuration(far.roundTripMs)}, which may cause elections; give all nodes an --election-timeout of ${formatDuration(far.roundTripMs * leastRoundTrips)} or more`,
    );
  return warnings;
}
