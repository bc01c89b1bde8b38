/** Form of the steps of disks in a trace (`spec/Disks.tla`). Only clusters at level 5 or higher write them. */

/** Where the files of the disks of one VM are. */
export interface TracedDisk {
  /** The owner of the VM, or `""` if there is no VM with a disk. */
  readonly home: string;
  /** The state of the primary copy. `unknown`: the VM is older than level 4, and its owner has not reported yet. */
  readonly state: "none" | "unknown" | "absent" | "made" | "given-up";
  /** The worker to which a move copies the disk, or `""`. */
  readonly target: string;
  readonly arrived: boolean;
  /**
   * The files on other workers, sorted by worker. The first three states are those of a replica. The next two are those
   * of its successor, from level 10 on.
   */
  readonly copies: readonly {
    readonly node: string;
    readonly state: "empty" | "behind" | "in-sync" | "next-empty" | "next-behind" | "kept" | "only" | "forgotten";
    /** The entry that has placed, excluded or left the copy. */
    readonly since: number;
  }[];
  /** From level 7 on: the log index up to which each copy was in sync. Absent if this is known for no copy. */
  readonly synced?: readonly { readonly node: string; readonly index: number }[];
  /** From level 8 on: the stamp that each worker's file has reached. `last`: that tick has ended the run. */
  readonly stamps?: readonly (TracedStamp & { readonly node: string; readonly last: boolean })[];
}

/** Run 0 stands for a file without a stamp, or with that of another VM. */
export interface TracedStamp {
  readonly run: number;
  readonly tick: number;
}

/** The stamp that a resync found on a copy. `whole`: all data was compared or sent. `kept`: the file was kept. */
export interface TracedResync extends TracedStamp {
  readonly whole: boolean;
  readonly kept: boolean;
}

/** The effect of an applied entry on a disk. */
export interface TracedDiskChange {
  readonly index: number;
  readonly uuid: string;
  /** The kind of the command. */
  readonly op: string;
  /** The worker that a command about a disk, or `worker-remove`, names. Otherwise `""`. */
  readonly node: string;
  /** The entry to which a report refers: the creation of the VM, the move, or the exclusion. Otherwise 0. */
  readonly since: number;
  readonly before: TracedDisk;
  readonly after: TracedDisk;
}

/** What a worker does with the files. `since` is that of the report which follows. */
export type TracedDiskStep = { readonly vm: string; readonly uuid: string } &
  /** `MakeDisk`: the owner is about to create the disk. `ReceiveDisk`: a migration target has the whole disk. */
  (
    | { readonly event: "MakeDisk" | "ReceiveDisk"; readonly since: number }
    /** The owner is about to replace the content of the disk, as entry `since` allows. From level 7 on. */
    | { readonly event: "ReplaceDisk"; readonly since: number }
    /**
     * The replica on worker `to` is equal to the disk, and durable. A running guest writes both from now on. If the
     * copy is the successor of the replica, that guest is paused instead.
     */
    | { readonly event: "SyncCopy"; readonly to: string; readonly since: number; readonly found?: TracedResync }
    /** The worker is about to let a guest use the disk; with `linkedSince`, only together with that copy in sync. */
    | {
        readonly event: "OpenDisk";
        readonly linkedSince?: number;
        /** From level 8 on, for a start: the `run` of the file's stamp before and after the start. */
        readonly runs?: { readonly found: number; readonly next: number };
      }
    /** The worker is about to let the guest write without the replica (`UnlinkCopy`), or to delete its own file. */
    | { readonly event: "UnlinkCopy" | "DeleteDisk" }
    /** The gate permits a `step` that destroys data in a file or a snapshot, on this `ground`. From level 9 on. */
    | {
        readonly event: "DestroyData";
        readonly step: string;
        readonly ground: string;
        /** From level 10 on: the stamp of the file on which a deletion rests. */
        readonly stays?: TracedStamp;
        /** For `leave-pool`, from level 10 on: the stamp of the file that is deleted. */
        readonly leaves?: TracedStamp;
      }
    /** A call with the permit for `step` is about to destroy data in a `file` of this kind. From level 10 on. */
    | { readonly event: "DestroyFile"; readonly step: string; readonly file: "volume" | "snapshot" | "other" }
  );
