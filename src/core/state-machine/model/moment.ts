/** When a command is decided. */

/** Position in the log and time at which a command is decided; see `clock.ts`. */
export interface Moment {
  readonly index: number;
  /** Time that decides what has expired. It never goes back. */
  readonly nowMs: number;
  /** Time for people, in milliseconds since the epoch. */
  readonly dateMs: number;
}
