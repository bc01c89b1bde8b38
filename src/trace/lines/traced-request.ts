/** The names and arguments of the requests to a driver in the lines `AskDriver` and `DriverDone`. */

/** The requests on whose success other nodes rely (`spec/Results.tla`). */
export type TracedDriverResult =
  | "send-memory"
  | "fetch-memory"
  | "fetch-memory-and-disk"
  | "copy-volume"
  /** The target of a move has the replica, which only has to be made durable. */
  | "sync-replica"
  | "link-copy"
  | "fill-copy"
  | "complete-successor"
  | "fence-writers";

/** From level 10 on: the arguments of a request on whose success other nodes rely. `DriverDone` repeats them. */
export interface TracedSubject {
  /** The worker and the row of the copy that is filled. `take-equal-mark` has only the row. */
  readonly to?: string;
  readonly since?: number;
  /** The clients of Ceph that are blocked, or that `let-write` admits. */
  readonly addresses?: readonly string[];
}

/** From level 10 on: the arguments that the specification judges. None is a secret. */
export interface TracedArguments extends TracedSubject {
  /** Of `stop`. Without force, the driver lets the guest run so that it can shut down. */
  readonly force?: boolean;
  /** Of `launch`: the guest waits for its link with the replica of this row. */
  readonly linkedSince?: number;
  /** Of `permit-freeze`: the lease under which the guest may be thawed. */
  readonly epoch?: number;
  /** Of `check-volume`: a missing disk is damage. */
  readonly hasRun?: boolean;
}

/** The requests that a job may send: for an operator who changes disks, and for a machine that shuts down. */
export type TracedJobRequest = "fit-disks" | "shut-down";

export type TracedDriverRequest =
  | TracedDriverResult
  | TracedJobRequest
  | "launch"
  /** Starts a process that waits for its memory. */
  | "launch-waiting"
  | "pause"
  | "resume"
  | "stop"
  | "remove-deadline"
  | "permit-freeze"
  | "forbid-freeze"
  | "await-pool"
  | "check-volume"
  | "make-volume"
  | "advance-stamp"
  | "mirror-volume"
  | "join-copy"
  | "watch-link"
  | "unlink-copy"
  | "fill-successor"
  | "swap-link"
  | "keep-link"
  | "take-equal-mark"
  | "delete-copy"
  | "remove-directory"
  | "release-writers"
  | "note-claim"
  | "confirm-end"
  | "let-write"
  | "delete-image";
