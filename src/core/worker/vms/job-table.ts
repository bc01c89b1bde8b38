/**
 * What may happen to one VM on one worker at the same time (`docs/internals/jobs.md`). A stop, a kill, the end of a
 * lease and the exclusion of a failed copy have no column: they need no admission, so no job can delay them.
 */

import { present } from "../../../base/assert.ts";
import type { ErrorCode } from "../../../base/errors.ts";

/** The jobs that can begin while others run, in the order of the columns. */
export const wantedKinds = [
  "start",
  "delete",
  "restore",
  "relocate",
  "resync",
  "link",
  "read",
  "send",
  "backup",
  "snapshot",
  "fetch",
  "resize",
  "move",
  "console",
  "shutdown",
  "leave",
] as const;

export type WantedKind = (typeof wantedKinds)[number];
/** `adopt` begins with the daemon, and `run` with the end of `start` or `adopt`. */
export type JobKind = WantedKind | "adopt" | "run";

/** The decision about a requested job. With `cancel`, the worker aborts the running job and then starts this one. */
export type Verdict = "run" | "wait" | "refuse" | "cancel";

type Row<Columns = typeof wantedKinds> = { readonly [Column in keyof Columns]: Verdict };
export type JobTable = Readonly<Record<JobKind, Row>>;

const _ = "run";
const W = "wait";
const R = "refuse";
const C = "cancel";

/** Rows: the job that runs. Columns: the job that is wanted. */
// prettier-ignore
export const jobTable: JobTable = {
  //         sta del res rel rsy lnk rea snd bak snp fet rsz mov con shu lea
  adopt:    [W,  W,  W,  W,  W,  _,  W,  W,  W,  W,  _,  W,  W,  W,  W,  _],
  run:      [W,  W,  R,  R,  R,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _],
  start:    [W,  W,  R,  R,  R,  W,  R,  R,  W,  W,  _,  W,  W,  _,  W,  _],
  delete:   [W,  W,  R,  R,  R,  W,  R,  R,  R,  R,  R,  _,  _,  _,  _,  _],
  restore:  [W,  W,  R,  R,  R,  W,  R,  R,  R,  R,  R,  _,  _,  _,  _,  _],
  relocate: [W,  C,  R,  R,  R,  W,  R,  R,  R,  R,  R,  _,  _,  _,  _,  _],
  resync:   [W,  W,  R,  R,  R,  W,  R,  R,  R,  R,  _,  _,  _,  _,  _,  _],
  link:     [W,  W,  W,  W,  W,  W,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _],
  // A client may stall indefinitely, so no job waits for a reader. The reader fails if the file changes.
  read:     [_,  _,  _,  R,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _],
  send:     [_,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _],
  backup:   [_,  _,  _,  _,  _,  _,  _,  _,  R,  R,  _,  R,  R,  _,  _,  C],
  snapshot: [_,  C,  R,  R,  _,  _,  _,  _,  R,  R,  R,  R,  R,  _,  _,  C],
  fetch:    [_,  C,  C,  C,  _,  _,  _,  _,  _,  C,  R,  _,  _,  _,  _,  _],
  resize:   [W,  W,  W,  W,  W,  _,  _,  _,  W,  W,  _,  W,  W,  _,  _,  _],
  move:     [W,  W,  R,  R,  R,  _,  _,  _,  R,  R,  _,  R,  W,  _,  _,  _],
  console:  [_,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _],
  shutdown: [_,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _,  _],
  leave:    [_,  _,  _,  _,  _,  _,  _,  _,  R,  R,  _,  _,  _,  _,  _,  _],
};

export function jobVerdict(running: JobKind, wanted: WantedKind, table = jobTable): Verdict {
  return present(table[running][wantedKinds.indexOf(wanted)], "each job that can be wanted has a column");
}

/** The name of each job for people. */
export const jobNames: Readonly<Record<JobKind, string>> = {
  adopt: "adoption",
  run: "guest",
  start: "start",
  delete: "deletion",
  restore: "restore",
  relocate: "move to another pool",
  resync: "resync of the replica",
  link: "change of the link to the replica",
  read: "backup or clone",
  send: "transfer of the disk",
  backup: "backup or clone",
  snapshot: "snapshot",
  fetch: "transfer of a snapshot",
  resize: "change of the disks",
  move: "live migration",
  console: "access to the guest",
  shutdown: "shutdown of the guest",
  leave: "shutdown of the machine",
};

/** Returns such a text as "snapshot by alice". */
export function jobText({ kind, user }: { readonly kind: JobKind; readonly user: string }): string {
  return user === "" ? jobNames[kind] : `${jobNames[kind]} by ${user}`;
}

export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
  readonly next: string;
}

/** Says why the job `wanted` of the VM `title` does not begin, or ends. */
export function refusalBy(first: Parameters<typeof jobText>[0], wanted: WantedKind, title: string): Refusal {
  const name = jobNames[wanted];
  switch (first.kind) {
    case "adopt":
      return {
        code: "WRONG_STATE",
        message: "the daemon of the worker has restarted and has not adopted the VM yet",
        next: "See `blixard cluster health`, and run the command again.",
      };
    case "run":
      return { code: "WRONG_STATE", message: `the VM runs, so no ${name} can begin`, next: "Stop the VM first." };
    case "leave":
      return {
        code: "CONFLICT",
        message: `the machine of ${title} shuts down, so its disk cannot be read now`,
        next: "Run the command again when the VM runs on another worker.",
      };
    default: {
      const usesSnapshots = first.kind === "snapshot" || first.kind === "restore";
      return {
        code: wanted === "resync" || (wanted === "restore" && !usesSnapshots) ? "WRONG_STATE" : "CONFLICT",
        message: `${title} is busy with another job: ${jobText(first)}`,
        next:
          wanted === "resize"
            ? "The VM gets its disks as soon as that has ended."
            : `Repeat the ${name} when that has ended. \`blixard vm status\` shows its progress.`,
      };
    }
  }
}
