/** The content of the log across the change from one segment to the next. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it, vi } from "vitest";

import { packEntries } from "../../../../src/base/entry.ts";
import * as ownDirectory from "../../../../src/base/os/own-directory.ts";
import { findRecords } from "../../../../src/log-store/log/log-reader.ts";
import { Log } from "../../../../src/log-store/log/log.ts";
import { entriesOf } from "../../../conformance/storage/storage-contract.ts";

it("a snapshot that is not installed removes no entries, also if a segment begins with it", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-log-"));
  const syncs = vi.spyOn(ownDirectory, "syncDirectory");
  try {
    const log = await Log.open(directory, () => false);
    for (const segments of [2, 3]) {
      const first = (segments - 2) * 17 + 1;
      const entries = entriesOf(first, first + 16, 1, 1024 * 1024);
      await log.append({
        parts: [{ group: "g", run: { first, last: first + 16, term: 1, packed: packEntries(entries) } }],
      });
      // The next segment is created in the background, which ends with a sync. The first write after that uses it.
      syncs.mockClear();
      await log.append({ parts: [{ group: "g", hardState: { currentTerm: segments, votedFor: null } }] });
      await vi.waitUntil(() => syncs.mock.settledResults[0]?.type === "fulfilled", { timeout: 60_000 });
      await nextTurn();
    }
    await log.append({ parts: [{ group: "g", base: { index: 50, term: 2 }, installs: true }] });
    await log.close();
    const { records } = await findRecords(directory, join(directory, "log"));
    expect(records.at(-1)).toMatchObject({ segment: 3, at: 0 });
    const again = await Log.open(directory, () => false);
    expect(again.of("g").entries().length).toBe(34);
    await again.close();
  } finally {
    syncs.mockRestore();
    rmSync(directory, { recursive: true });
  }
});
