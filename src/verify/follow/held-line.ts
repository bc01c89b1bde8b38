/**
 * A line that the specification does not allow, while lines of other nodes on which it depends may still be missing. It
 * waits, and is checked again when they arrive.
 */

import type { PlacedLine } from "../../trace/reading/reader.ts";

export class HeldLine {
  readonly placed: PlacedLine;
  readonly sinceMs = performance.now();
  /** The nodes with whose missing lines it could be allowed. Empty until this is known. */
  needs: readonly string[] = [];
  #asked = "";

  constructor(placed: PlacedLine) {
    this.placed = placed;
  }

  /** Sets `needs`. `find` is expensive, so it is called only if `situation` is another one than at the last call. */
  async findNeeds(situation: string, find: () => Promise<readonly string[]>): Promise<void> {
    if (situation !== this.#asked) this.needs = await find();
    this.#asked = situation;
  }
}
