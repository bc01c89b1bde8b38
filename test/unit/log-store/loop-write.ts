/** Returns write number n of `store-in-a-loop.ts`. */

import { makeEntry } from "../../../src/base/entry.ts";
import type { GroupWrite, Storage } from "../../../src/log-store/storage.ts";

export function loopWrite(n: number): GroupWrite {
  const payload = Buffer.alloc(300, n);
  return {
    group: "g",
    entries: [makeEntry(2 * n - 1, n, n, "command", payload), makeEntry(2 * n, n, n, "command", payload)],
    hardState: { currentTerm: n, votedFor: `node-${n}` },
    rows: [
      { table: "kv", key: "n", value: String(n) },
      { table: "kv", key: `key-${n % 100}`, value: `${n}`.padEnd(500, "x") },
    ],
    applied: { index: 2 * n, term: n, configuration: { voters: [], learners: [] }, configurationIndex: 0 },
    ...(n % 10 === 0 ? { trimTo: 2 * n - 10 } : {}),
  };
}

/** Updates the rows to the end of the log, like a starting node. Returns the number of the last write. */
export async function catchUp(storage: Storage): Promise<number> {
  const [group] = await storage.load();
  const last = group?.hardState.currentTerm ?? 0;
  const { rows = [], applied } = loopWrite(last);
  if (applied !== undefined && (group?.applied.index ?? 0) < applied.index)
    await storage.write([{ group: "g", rows, applied }]);
  return last;
}
