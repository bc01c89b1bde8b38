/**
 * The names of groups in traces: `meta`, and `shard-2-49` for the founding of `shard-2` that entry 49 of `meta` has
 * allowed. From epoch 2 on, each ends in `-epoch-N`.
 */

const epochPattern = /-epoch-(\d+)$/;
const shardPattern = /^(shard-\d+)-(\d+)/;

export const isShard = (group: string): boolean => group.startsWith("shard-");

export const epochOf = (group: string): number => Number(epochPattern.exec(group)?.[1] ?? 1);

/** Returns the id that the entries of `meta` use. */
export const withoutEpoch = (group: string): string => group.replace(epochPattern, "");

/** Returns whether `--group` with this value selects the group. The name of a shard selects all of its foundings. */
export function isSelected(group: string, wanted: string | undefined): boolean {
  return wanted === undefined || group === wanted || shardPattern.exec(group)?.[1] === wanted;
}

/** Returns how many of `groups` are later foundings of the same shard. If there is one, `group` was given up. */
export function laterFoundings(group: string, groups: readonly string[]): number {
  const [, shard, index] = shardPattern.exec(group) ?? [];
  if (shard === undefined) return 0;
  return groups.filter((other) => {
    const [, name, later] = shardPattern.exec(other) ?? [];
    return name === shard && epochOf(other) === epochOf(group) && Number(later) > Number(index);
  }).length;
}

/** Returns whether three later foundings have replaced the group. A long check forgets it, and skips its lines. */
export const isLongGivenUp = (group: string, groups: readonly string[]): boolean => laterFoundings(group, groups) >= 3;
