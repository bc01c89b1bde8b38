/** Counts the bytes that a scheduled backup reads from its target, and limits its bandwidth in both directions. */

import { type Clock, realClock } from "../session/clock.ts";
import type { FileStore } from "./file-store.ts";

export interface Meter {
  diskReadBytes: number;
  targetReadBytes: number;
}

export interface Bandwidth {
  /** Absent: no limit. */
  readonly mibPerSecond?: number | undefined;
  /** Called every few seconds of a long pause. */
  readonly onLongPause?: () => void;
  readonly clock?: Clock;
}

/** Maximum idle time that a later burst may make up for. It covers the work between two transfers. */
const creditMs = 250;
const longestPauseMs = 10_000;

export function meteredStore(store: FileStore, meter: Meter, bandwidth: Bandwidth = {}): FileStore {
  const pace = pacer(bandwidth);
  return {
    async open(path) {
      const file = await store.open(path);
      return {
        bytes: file.bytes,
        async read(position, length) {
          const data = await file.read(position, length);
          meter.targetReadBytes += data.length;
          await pace(data.length);
          return data;
        },
        close: () => file.close(),
      };
    },
    async create(...file) {
      const draft = await store.create(...file);
      return {
        get bytes() {
          return draft.bytes;
        },
        append: (data) => draft.append(data).then(() => pace(data.length)),
        publish: (verify) => draft.publish(verify),
        close: () => draft.close(),
      };
    },
    list: (folder) => store.list(folder),
    remnants: (folder) => store.remnants(folder),
    remove: (path) => store.remove(path),
  };
}

/** Returns a rate limiter. Call it after each transfer; it waits until the bandwidth limit allows these bytes. */
function pacer({ mibPerSecond, onLongPause, clock = realClock }: Bandwidth): (bytes: number) => Promise<void> {
  let allowedMs = clock.now();
  return async (bytes) => {
    if (mibPerSecond === undefined) return;
    allowedMs = Math.max(allowedMs, clock.now() - creditMs) + (1_000 * bytes) / (mibPerSecond * 2 ** 20);
    while (allowedMs - clock.now() >= 1) {
      if (allowedMs - clock.now() > longestPauseMs) onLongPause?.();
      await clock.sleep(Math.min(longestPauseMs, allowedMs - clock.now()));
    }
  };
}
