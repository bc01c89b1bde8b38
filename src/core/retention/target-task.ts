/** What a daemon and the process that reads the target of a schedule for it tell each other, as lines of JSON. */

import type { UserError } from "../../base/errors.ts";
import type { VmSpec } from "../state-machine/model/records.ts";
import type { ScheduleRecord } from "../state-machine/model/disks/schedule-record.ts";
import type { DatedFile } from "./backup-order.ts";
import type { BackupOrigin } from "./backup-owner.ts";

export interface TargetOfSchedule extends Pick<ScheduleRecord, "settings" | "encryption"> {
  readonly schedule: string;
  /** Whether the schedule has written to its target before; for a local target, on this worker. */
  readonly isUsed: boolean;
}

export interface RestoreOrder {
  /** The name of a file in the folder of the schedule. */
  readonly file: string;
  /** The new VM, or with `inPlace` the stopped VM that gets the disks. */
  readonly name: string;
  readonly inPlace: boolean;
  /** With `inPlace`: another VM that has got the name is refused. */
  readonly expectedUuid?: string | undefined;
  /** The user who has asked for it. The events of the restore name this user. */
  readonly author?: { readonly number: number; readonly name: string } | undefined;
  readonly start: boolean;
  /** As the flags of `vm restore`. */
  readonly wishes?: RestoreWishes;
  /** As `backup test`: the new VM is deleted when its guest is up. */
  readonly isTest?: boolean;
  /** The projects to which the user is limited. */
  readonly team?: readonly string[] | undefined;
}

export interface RestoreWishes {
  readonly node?: string | undefined;
  readonly storage?: string | undefined;
  readonly project?: string | undefined;
  readonly publish?: boolean | undefined;
  readonly address?: boolean | undefined;
  readonly offline?: boolean | undefined;
  readonly shares?: boolean | undefined;
}

export interface RestoreResult {
  /** What the user should know. */
  readonly notes: readonly string[];
  /** The settings that a new VM lacks, as JSON. */
  readonly leftOut?: string;
  /** The snapshot with the content that was replaced. */
  readonly former?: string;
  /** For a backup test: the time until the guest was up. */
  readonly upAfterMs?: number;
}

/** The first line on stdin; not an argument, because it contains keys. Without `restore`, it asks for a list. */
export interface TargetTask extends TargetOfSchedule {
  readonly restore?: RestoreOrder;
  /** For a list: the tags of the VMs that the cluster has. The files of all other VMs then get `owner`. */
  readonly presentTags?: readonly string[];
  /** For a list: the files with this name of a VM, or with this tag, get `base` and `position`. */
  readonly ordered?: { readonly vm: string; readonly tag: string | undefined };
}

/** The VM in a backup. */
export interface SavedVmHead extends BackupOrigin {
  readonly uuid: string;
  readonly spec: VmSpec;
  /** The settings of the new VM, if they differ. */
  readonly wanted?: VmSpec | undefined;
  /** The cluster whose schedule has written the file. */
  readonly clusterId?: string | undefined;
}

export interface TargetFile extends Partial<Pick<DatedFile, "base" | "position">> {
  readonly file: string;
  /** "" for the state of the cluster. */
  readonly vm: string;
  /** The start of the uuid of the VM. */
  readonly tag: string;
  readonly takenMs: number;
  readonly bytes: number;
  /** Read from the VM's newest backup file. Absent if that was not asked for, or cannot be read. */
  readonly owner?: FileOwner | undefined;
}

export interface FileOwner extends BackupOrigin {
  readonly project?: string | undefined;
  readonly clusterId?: string | undefined;
}

export type TargetLine =
  | { readonly kind: "files"; readonly files: readonly TargetFile[] }
  /** The process has changed nothing yet, and waits for a line on stdin. */
  | ({ readonly kind: "asks" } & SavedVmHead)
  | { readonly kind: "progress"; readonly text: string }
  | ({ readonly kind: "restored" } & RestoreResult)
  | ({ readonly kind: "failed"; readonly next?: string | undefined } & Pick<UserError, "code" | "message" | "phrase">);
