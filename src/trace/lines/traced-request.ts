/** The names of the requests to a driver in the lines `AskDriver` and `DriverDone`. */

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
