/** Counts what a turn reads from its target, and keeps its traffic in both directions within a bandwidth. */

import { type Clock, realClock } from "../client/session/clock.ts";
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

/** Time without traffic that may be made up for. It covers the work between two transfers. */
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

/** The result waits until the bandwidth allows the bytes that were just transferred. */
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
