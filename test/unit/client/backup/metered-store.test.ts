/** The bandwidth of a schedule, and the count of what a turn reads (row D10). */

import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { directoryStore } from "../../../../src/client/backup/file-store.ts";
import { meteredStore } from "../../../../src/client/backup/metered-store.ts";

const mib = 2 ** 20;

test.each([
  [2, 4_000 - 250],
  [undefined, 0],
])("with %s MiB/s, writing and reading 4 MiB waits for %s ms, also after an idle hour", async (mibPerSecond, ms) => {
  const path = join(fs.mkdtempSync(join(tmpdir(), "blixard-metered-")), "file");
  onTestFinished(() => fs.rmSync(join(path, ".."), { recursive: true }));
  let nowMs = -3_600_000;
  const clock = { now: () => nowMs, sleep: async (durationMs: number) => void (nowMs += durationMs) };
  const meter = { diskReadBytes: 0, targetReadBytes: 0 };
  const store = meteredStore(directoryStore(), meter, { mibPerSecond, clock });
  nowMs = 0;
  const draft = await store.create(path, false);
  for (let piece = 0; piece < 4; piece += 1) await draft.append(Buffer.alloc(mib));
  await draft.publish(async (at) => {
    const file = await store.open(at);
    await file.read(0, 5 * mib).finally(() => file.close());
  });
  await draft.close();
  expect([nowMs, meter.targetReadBytes]).toEqual([ms, 4 * mib]);
});
