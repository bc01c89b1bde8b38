/** Schedules of backups, and the progress of their runs (row D10). */

import {
  isBoolean,
  isCount,
  isIdentifier,
  isListOf,
  isMessage,
  isName,
  isOneOf,
  isSetOf,
  isShape,
  isTrue,
  matches,
  shape,
  type Shape,
} from "../check-value.ts";
import type { OutsideCredential } from "../access/outside-credential.ts";
import type { Name, NodeId } from "../records.ts";
import type { Text } from "../../texts/phrase.ts";
import { type Catalogue, type CatalogueChange, isCatalogueChange } from "./backup-catalogue.ts";
import { scheduleLimits } from "./schedule-limits.ts";

/** Numbers of backups to keep: the latest ones, and the newest of so many periods. An empty rule keeps all. */
export type KeepRule = { readonly [Period in "latest" | "days" | "weeks" | "months" | "years"]?: number };

export interface S3Access {
  readonly endpoint: string;
  readonly region: string;
  readonly accessKey: OutsideCredential;
  readonly secretKey: OutsideCredential;
}

export interface ScheduleSettings {
  /** Whether it is for all VMs. Otherwise it is for `vms`, and for the VMs of `project`. */
  readonly all: boolean;
  readonly vms?: readonly string[];
  readonly project?: string;
  /** Whether it includes the state of the cluster. */
  readonly cluster: boolean;
  /** Times of the day, in minutes since midnight. */
  readonly minutes: readonly number[];
  readonly zone: string;
  /** An absolute path, or `s3://BUCKET/PREFIX`. The files are in a folder with the name of the schedule. */
  readonly to: string;
  /** The directory may be on a disk of the worker. */
  readonly local: boolean;
  readonly s3?: S3Access;
  readonly keep: KeepRule;
  /** Most backups of this schedule at a time in the cluster. */
  readonly parallel?: number;
  /** MiB per second between each worker and the target. */
  readonly bandwidthMib?: number;
  /** How often a copy of each VM is booted from its backup. */
  readonly test?: "weekly";
  /** The kept files stay locked for this time after each run. A command has it beside the settings. */
  readonly lockDays?: number;
}

/** Kept apart from the schedule's settings, so that a change of the settings cannot drop the encryption. */
export interface ScheduleEncryption {
  readonly keyId: string;
  /** The recovery key. Unencrypted backups omit it, so a cluster that was restored from one lacks it. */
  readonly key?: string;
  /** The schedule wrote unencrypted backups until this time; 0 if it never did. */
  readonly sinceMs: number;
}

/** A backup key for a schedule. If the schedule is encrypted already, only a key that a user has chosen applies. */
export interface OfferedKey {
  readonly keyId: string;
  readonly key: string;
  readonly isChosen?: true;
}

/** The VM that a name in a schedule stands for, or has stood for last (`decisions/backups/scheduled-vms.ts`). */
export interface NameHolder {
  readonly vm: string;
  readonly uuid: string;
  /** "" if it is in no project. */
  readonly projectId: string;
}

/** The user who has asked for a run. */
export interface RunAuthor {
  readonly number: number;
  readonly name: string;
}

export interface ScheduleRecord {
  /** Written into each backup file of the schedule. The schedule deletes only files with this id. */
  readonly id: string;
  readonly settings: ScheduleSettings;
  /** Runs that were due up to this time have begun. */
  readonly sinceMs: number;
  /** Time of the latest run, also of one that a user has asked for; 0 before the first. */
  readonly runMs: number;
  /** Of the latest run, from level 10 on. */
  readonly author?: RunAuthor;
  /** Set when a backup has been written to this target. From then on its folder must exist. */
  readonly isUsed?: true;
  readonly encryption?: ScheduleEncryption;
  /** From level 8 on: the VM behind each name in `settings.vms` that has ever been in use. Absent if empty. */
  readonly holders?: readonly NameHolder[];
  /** From level 10 on: the VMs that were renamed while `settings.vms` named them, with that name. Absent if empty. */
  readonly followed?: readonly Pick<NameHolder, "vm" | "uuid">[];
  /** The cluster was restored, and its original may still write to the target. Only runs that users ask for begin. */
  readonly isResting?: true;
}

export interface BackupFile {
  readonly file: string;
  readonly takenMs: number;
  readonly bytes: number;
  /** Time of the latest backup, up to this one, that was read with all files on which it builds. */
  readonly verifiedMs?: number;
  /** Time of the latest backup, up to this one, from which the schedule has booted a copy. */
  readonly testedMs?: number;
  /** The worker that has written it. */
  readonly node?: NodeId;
  /** The first end of a lock in its chain, as the server has reported it. */
  readonly lockedUntilMs?: number;
}

/** The cost of one backup attempt. */
export interface BackupEffort {
  readonly durationMs: number;
  readonly diskReadBytes: number;
  readonly targetReadBytes: number;
}

/** The backups of one VM, or of the state of the cluster, by one schedule. */
export interface BackupRecord {
  readonly schedule: string;
  /** Name of the VM when the run began; "" for the state of the cluster. */
  readonly vm: string;
  /** "" for the state of the cluster, and for a VM that the schedule names but that does not exist. */
  readonly uuid: string;
  /** The run to which `state` refers. */
  readonly runMs: number;
  /** That run is for this VM alone. */
  readonly isAlone?: true;
  /** Of that run for this VM alone, from level 10 on. */
  readonly author?: RunAuthor;
  readonly state: "waiting" | "running" | "done" | "failed";
  /** Number of failures in this run. */
  readonly failures: number;
  /** While it runs: the worker, and the index of the entry that chose it. */
  readonly turn?: { readonly node: NodeId; readonly index: number };
  /** After a failure: the time of the next attempt. */
  readonly retryMs?: number;
  /** Stays until a backup succeeds. */
  readonly problem?: { readonly kind: "failed" | "missing"; readonly text: Text };
  readonly good?: BackupFile;
  /** The cost of the latest finished attempt. Absent if its process was killed. */
  readonly effort?: BackupEffort & { readonly endedMs: number };
  readonly catalogue?: Catalogue;
  /** From level 10 on: the names of the latest files from which no copy has booted. Absent if empty. */
  readonly failedTests?: readonly string[];
}

/** `subject` is the uuid of the VM, `vm:NAME` for one that does not exist, or `cluster`. */
export function backupKey(schedule: string, subject: string): string {
  return `${schedule}/${subject}`;
}

export type BackupCommand =
  | {
      readonly kind: "backup-schedule";
      readonly name: Name;
      readonly id: string;
      readonly settings: ScheduleSettings;
      readonly encryption?: OfferedKey;
      /** Absent: the schedule keeps its lock. 0 removes it. */
      readonly lockDays?: number;
    }
  | { readonly kind: "backup-remove"; readonly name: Name }
  /** Without `due`, a user asks for a run. `due.sinceMs` is the value from which the leader has computed it. */
  | {
      readonly kind: "backup-run";
      readonly name: Name;
      /** The user asks for a backup of this VM alone. */
      readonly vm?: Name;
      /** Ends the rest of the schedule. */
      readonly resumes?: true;
      readonly author?: RunAuthor;
      readonly due?: { readonly sinceMs: number; readonly dueMs: number; readonly hasMissed: boolean };
    }
  /** Revokes and assigns backup slots; see `backup-slots.ts`. */
  | { readonly kind: "backup-advance" }
  | {
      readonly kind: "backup-report";
      readonly row: string;
      readonly turn: number;
      readonly good?: BackupFile;
      readonly failure?: string;
      readonly note?: string;
      readonly effort?: BackupEffort;
      readonly catalogue?: CatalogueChange;
      /** The name of the file whose test has failed. */
      readonly failedTest?: string;
    }
  /** `backup prune` is about to delete the files of these names. */
  | { readonly kind: "backup-forget"; readonly name: Name; readonly files: readonly string[] };

export const mostForgotten = 1_000;

const isTarget = matches(
  /^(?=.{1,512}$)(?!.*\/\.\.?(?:\/|$))(?:(?:\/[^/\p{C}]+)+|s3:\/\/[a-z0-9][a-z0-9.-]{1,62}(?:\/[\w.-]+)*)$/u,
  "an absolute path, or s3://BUCKET/PREFIX of letters, digits, '.', '_' and '-'",
);
const isKeyPart = matches(/^[!-~]{1,256}$/, "1 to 256 printable characters without blanks");
const s3Shape = shape({
  endpoint: matches(/^https?:\/\/[\w.:[\]-]{1,255}$/, "a URL without a path, such as https://s3.example.org"),
  region: matches(/^[\w-]{1,64}$/, "the name of a region"),
  accessKey: isKeyPart,
  secretKey: isKeyPart,
});
const isKept = isCount(1, 1_000);
const isSettings = isShape(
  shape(
    {
      all: isBoolean,
      cluster: isBoolean,
      local: isBoolean,
      to: isTarget,
      minutes: isListOf(isCount(0, 1_439), 24),
      zone: matches(/^[\w/+-]{1,64}$/, "the name of a time zone"),
      keep: isShape(shape({}, { latest: isKept, days: isKept, weeks: isKept, months: isKept, years: isKept })),
    },
    {
      vms: (value) => isListOf(isName, 1_000)(value) ?? isSetOf(isName)(value),
      project: isName,
      s3: isShape(s3Shape),
      parallel: isCount(1, scheduleLimits.mostParallel),
      bandwidthMib: isCount(1, scheduleLimits.mostBandwidthMib),
      test: isOneOf("weekly"),
    },
  ),
);
const isTime = isCount(0);
const isDue = isShape(shape({ sinceMs: isTime, dueMs: isTime, hasMissed: isBoolean }));
const isAuthor = isShape(shape({ number: isCount(1), name: isMessage }));
const isFile = isShape(
  shape(
    { file: isMessage, takenMs: isTime, bytes: isCount(0) },
    { verifiedMs: isTime, testedMs: isTime, node: isIdentifier, lockedUntilMs: isTime },
  ),
);
const isEffort = isShape(shape({ durationMs: isCount(0), diskReadBytes: isCount(0), targetReadBytes: isCount(0) }));
const isOffer = isShape(shape({ keyId: isKeyPart, key: isKeyPart }, { isChosen: isTrue }));

export const backupShapes: ReadonlyMap<string, Shape> = new Map([
  [
    "backup-schedule",
    shape(
      { kind: isMessage, name: isName, id: isIdentifier, settings: isSettings },
      { encryption: isOffer, lockDays: isCount(0, scheduleLimits.mostLockDays) },
    ),
  ],
  ["backup-remove", shape({ kind: isMessage, name: isName })],
  [
    "backup-run",
    shape({ kind: isMessage, name: isName }, { due: isDue, vm: isName, resumes: isTrue, author: isAuthor }),
  ],
  ["backup-forget", shape({ kind: isMessage, name: isName, files: isListOf(isMessage, mostForgotten) })],
  ["backup-advance", shape({ kind: isMessage })],
  [
    "backup-report",
    shape(
      { kind: isMessage, row: isMessage, turn: isCount(1) },
      {
        good: isFile,
        failure: isMessage,
        note: isMessage,
        effort: isEffort,
        catalogue: isCatalogueChange,
        failedTest: isMessage,
      },
    ),
  ],
]);
