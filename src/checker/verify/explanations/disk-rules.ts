/** Says in words what an entry has done to a disk, and what `IsDiskChange` of `Disks.tla` lets its command do. */

import type { TracedDisk, TracedDiskChange } from "../../../trace/lines/traced-disk.ts";

const rules: Readonly<Record<string, string>> = {
  "volume-made": "only the worker of the VM may report the disk as made, and no copy changes",
  "volume-copied": "only the target of a move may report that the disk has arrived, and nothing else changes",
  "volume-give-up": "a copy in sync is given up with the disk only if the same entry excludes it",
  "volume-place": "only the worker of the VM places a copy, out of sync, and over none that may have data of its own",
  "volume-in-sync": "only the worker of the VM reports a replica in sync, and not by a report from before an exclusion",
  "volume-swap": "one entry puts the new replica in sync and the former one out of it, outside of any move",
  "volume-withdraw": "only the worker of the VM withdraws a new replica, and the present one stays as it is",
  "volume-exclude": "only the worker of the VM excludes the replica, which is then behind since this entry",
  "volume-damage": "only one of its two workers may distrust a replica in sync, which is then behind",
  "volume-stamp": "only stamps change, and none goes back",
  "volume-replace": "a disk is replaced only outside of any move, and no copy stays in sync",
  "volume-found": "a file that is found counts as one that may have data of its own",
  "volume-forget": "an older copy may be forgotten only if it cannot be the last one, and no move needs it",
  "volume-dropped": "only a copy that was forgotten may be dropped",
  "worker-remove": "only the copy on the removed worker goes",
  "volume-add": "a new disk is not made yet",
  "shared-use": "a disk enters Ceph only without a replica and outside of any move",
  "shared-leave": "a disk that leaves Ceph is at the worker that reports it",
};
const ofMoves = "a disk with data gets another worker only where all of it is, and the former one keeps its file";

export function diskChangeText({ op, node, before, after }: TracedDiskChange): string {
  const nodes = new Set([before, after].flatMap(({ home, copies }) => [home, ...copies.map((copy) => copy.node)]));
  const changed = [...nodes].flatMap((at) => {
    const was = roleAt(before, at);
    const is = roleAt(after, at);
    return at === "" || was === is ? [] : [`the copy on ${at} from ${was} to ${is}`];
  });
  const command = `\`${op}\`${node === "" ? "" : ` of ${node}`}`;
  return `is ${command}, and changes ${changed.join(", and ") || "no copy"}; but ${rules[op] ?? ofMoves}`;
}

function roleAt({ home, state, copies }: TracedDisk, node: string): string {
  if (node === home) return `primary (${state})`;
  const copy = copies.find((one) => one.node === node);
  return copy === undefined ? "none" : `${copy.state} since entry ${copy.since}`;
}
