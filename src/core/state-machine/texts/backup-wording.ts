/** Texts about scheduled backups, from level 5 on; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { isoTime } from "../../../base/iso-time.ts";
import type { Wording } from "./phrase.ts";

const lockWords = (days: number): string => (days === 0 ? "none" : `${days}d`);

export const backupWordings = {
  "schedule-missing": (name: string) => `there is no schedule ${name}; see \`blixard backup list\``,
  "too-many-schedules": (most: number) => `a cluster has at most ${most} schedules`,
  "schedule-empty": () =>
    withHints(
      "the schedule must be for all VMs, for named VMs, or for the state of the cluster",
      withFlags`give ${flag("vms")}, ${flag("project")} or ${flag("cluster")}`,
    ),
  "schedule-target": () => "a target in S3 needs an endpoint and a key, and a directory has neither",
  "schedule-key": (name: string, has: string, given: string) =>
    `schedule ${name} is encrypted with the key ${has}, not with ${given}, and a schedule keeps its key; give that key or none, or use the new key for a schedule with another name`,
  "schedule-lock-target": (name: string) =>
    withHints(
      `schedule ${name} cannot lock the files of a directory`,
      withFlags`give it a bucket with Object Lock, or ${flag("lock")} none`,
    ),
  "schedule-lock": (days: number, formerDays: number) => `${lockWords(days)}; formerly ${lockWords(formerDays)}`,
  "backup-locked": (untilMs: number) => `until ${isoTime(untilMs)}`,
  "schedule-to": (to: string) => `to ${to}`,
  "run-outdated": (name: string) => `this run of schedule ${name} has begun already`,
  "run-missed": () => "the cluster had no leader at the time of several runs; one run makes up for all of them",
  "backup-alone": () => "for this VM alone",
  "backup-not-covered": (schedule: string, vm: string) =>
    `schedule ${schedule} has no VM ${vm}; add it with \`blixard backup schedule\`, or use another schedule`,
  "backup-in-progress": (schedule: string, vm: string) =>
    `schedule ${schedule} is backing up VM ${vm} now; try again when that has ended`,
  "turn-lost": () => "the worker has lost its turn for this backup",
  "backup-of": (schedule: string, text: string) => `schedule ${schedule}: ${text}`,
  "backup-written": (file: string, note: string) => (note === "" ? file : `${file}; ${note}`),
  "backups-lost": (count: number, first: string, failure: string) =>
    `${failure === "" ? "" : `${failure}; also, `}${count === 1 ? "an earlier backup has" : `${count} earlier backups have`} vanished from the target, such as ${first}. Find out what deletes files there, such as a lifecycle rule; \`blixard backup list --files\` shows what is left`,
  "backups-pruned": (count: number) => `${count === 1 ? "1 file is" : `${count} files are`} pruned by hand`,
  "backup-without-vm": () => "there is no VM of this name; change the schedule with `blixard backup schedule`",
  "schedule-rests": (schedule: string) =>
    `the schedule rests, because this cluster was restored from a backup; once the former cluster is gone, \`blixard backup run ${schedule} --resume\` resumes it`,
  "schedule-resumed": () => "it is resumed",
  "resumption-of-one": (schedule: string) => `schedule ${schedule} can only be resumed for all its VMs`,
  "backup-name-taken": (vm: string) =>
    `a VM of another project has taken the name ${vm}, and is left out; to back it up, store the schedule once without the name, and then with it`,
  "backup-without-worker": (worker: string) =>
    `worker ${worker} has the disk and does not answer; the backup follows when it is back`,
  "backup-without-workers": () => "no worker answers; the backup follows when one does",
  "backup-overtaken": () => "the next run was due before this backup was written",
} as const satisfies Readonly<Record<string, Wording>>;
