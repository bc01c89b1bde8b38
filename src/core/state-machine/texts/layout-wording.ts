/** Describes files that do not have the disks of their VM (`layout-note.ts`), and steps that the gate refuses. */

import type { Damage } from "../model/disks/damage-record.ts";
import type { Obstacle } from "../model/disks/destruction.ts";

export interface MisfitFile {
  readonly vm: string;
  readonly path: string;
}

const lastResort = (vm: string): string =>
  `\`blixard vm start ${vm} --accept-data-loss\` keeps the file as a snapshot, and starts the VM with the recorded disks`;

/** `resize` has the flags of `vm resize` with which the VM gets the space. */
export function enlargedDamage({ vm, path }: MisfitFile, resize: string | null, mayBeNewer: boolean): Damage {
  const cause = mayBeNewer
    ? `the disk ${path} is larger than recorded; if the data directory went back in time, repeat the commands that have changed the disks of the VM since; otherwise another program has enlarged it`
    : `another program has enlarged the disk ${path}`;
  const advice = resize === null ? lastResort(vm) : `\`blixard vm resize ${vm} ${resize}\` gives the VM the new space`;
  return { kind: "changed", detail: `${cause}; the file is left as it is, and ${advice}` };
}

export function paddedDamage({ vm, path }: MisfitFile): Damage {
  return {
    kind: "changed",
    detail: `another program has enlarged the disk ${path} before a resize was complete; nothing is lost, and the next start of ${vm} completes the resize`,
  };
}

/** `obstacle` says why the VM does not get the disks of its file, and what helps. */
export function otherLayoutDamage({ vm, path }: MisfitFile, obstacle: string): Damage {
  return {
    kind: "diverged",
    detail: `the disk ${path} has other disks than the records of the cluster, so the data directory went back in time; ${obstacle}; ${lastResort(vm)}, which may then lack data`,
  };
}

/** Each text follows "because". */
export const obstacleTexts: Readonly<Record<Obstacle, string>> = {
  own: "it is the disk of the VM",
  "in-sync": "it is a replica in sync",
  only: "it may have data that no other copy has",
  "not-released": "no command has released it",
  unconfirmed: "the worker of the VM has not confirmed that its own file is intact",
  "last-side": "the other side of its move between pools is missing or older",
  layout: "it does not have the recorded disks",
  "not-understood": "it is no regular file, or cannot be examined",
  unexamined: "it has not been found to be older than its replacement",
  "not-kept": "it could not be kept as a snapshot",
  snapshot: "it is also a snapshot",
  foreign: "it has the stamp of another VM, so it must be moved out of that directory first",
  untraced: "only a daemon can record its change in the trace",
};
