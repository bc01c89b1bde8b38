/** Points in the work of a node at which it may crash. Each corresponds to an await or a system call of the daemon. */

export const crashPoints = [
  /** Steps were taken. No trace line, message or write has left the core. */
  "stepped",
  /** A client has received its answer. Other answers of the same step may be missing. */
  "answered",
  /** The trace lines are written. No message was sent. */
  "flushed",
  /** A message was sent. Other messages of the same event loop turn may be missing. */
  "sent",
  /** The write is durable. The core does not know it yet. */
  "written",
  /** A snapshot was received and staged, but not installed. */
  "staged",
  /** A trace line about an action is written. The action has not happened. */
  "reported",
  /** The state was read from the disk. No other node knows that this one is running. */
  "restored",
] as const;

export type CrashPoint = (typeof crashPoints)[number];

/** Thrown to unwind the stack of a process that has crashed. */
export class Died extends Error {
  override readonly name = "Died";
}
