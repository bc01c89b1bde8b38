/** Lets a guest write numbered blocks without end, and counts here, on another machine, those that it has flushed. */

import { randomUUID } from "node:crypto";
import { type Blocks, writerScript } from "./numbered-blocks.ts";
import type { ObservedGuest } from "./observed-guest.ts";

export class BlockWriter implements Blocks {
  readonly guest: ObservedGuest;
  readonly mark = randomUUID();
  count = 0;
  /** When the last confirmation has arrived. */
  confirmedMs = 0;
  /** Why no further confirmation can arrive; null while the guest may write. */
  end: string | null = null;

  constructor(guest: ObservedGuest, signal: AbortSignal) {
    this.guest = guest;
    this.#follow(signal).then(
      () => (this.end = "the writer has ended"),
      (error: Error) => (this.end = error.message),
    );
  }

  async #follow(signal: AbortSignal): Promise<void> {
    let rest = "";
    for await (const text of this.guest.stream(writerScript(this.mark, "busybox usleep 10000"), 0, signal)) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      if (lines.length === 0) continue;
      this.count = Number(lines.at(-1));
      this.confirmedMs = performance.now();
    }
  }
}
