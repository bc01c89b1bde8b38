/** Interface of trace writers, which the daemon and the simulator use. */

import type { TraceEvent } from "../event.ts";

export interface TraceWriter {
  /** Clock of the last line. Every message to another node contains it. */
  readonly clock: number;
  /** Counts the files that were begun, so that each can contain the state of the node. Absent: there are no files. */
  readonly files?: number;
  /** Notes the clock of a received message. The clocks of later lines are larger. */
  observe(clock: number): void;
  /** Stamps a line and keeps it until `flush`. */
  append(group: string, event: TraceEvent): void;
  /**
   * Writes all lines. When it returns, they survive `kill -9`. Called before a write begins, and before messages
   * and replies are sent.
   */
  flush(): void;
  close(): void;
}
