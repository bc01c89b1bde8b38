/** Work on many records, in slices between which the daemon answers heartbeats and other calls (row U4). */

import { setImmediate as nextTurn } from "node:timers/promises";

/** Returns the items in slices, each in a turn of the event loop of its own. The state may change in between. */
export async function* slicesOf<Item>(items: readonly Item[], length = 250): AsyncGenerator<readonly Item[]> {
  for (let at = 0; at < items.length; at += length) {
    if (at > 0) await nextTurn();
    yield items.slice(at, at + length);
  }
}
