/** Periodic work on the link to a replica: drops old dirty bitmaps, and scrubs the two files. */

import { UserError, withAdvice } from "../../../base/errors.ts";
import { sleep } from "../../../base/os/expected-errors.ts";
import type { Connection } from "../../../transport/client.ts";
import type { LinkCopyRequest, LinkCopyResponse } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { VmLink } from "../../../drivers/driver.ts";
import { noteScrubProgress, readScrubProgress } from "../../../drivers/disks/copies/scrub-progress.ts";
import { findDamage } from "../../../drivers/disks/copies/volume-scrub.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { wallClock } from "../../host/clocks.ts";
import type { DiskChecks } from "../disks/disk-checks.ts";
import type { ExecutorOptions } from "../executor-options.ts";

/** How often the replica is synced. A resync also sends the writes of the last one or two periods before a failure. */
const syncEveryMs = 60_000;
/** The timeout of a call during which the guest is paused. */
const pausedCallTimeoutMs = 2_000;
/** A failed scrub is retried after this fraction of the scrub interval. */
const retryPart = 1 / 50;

export interface LinkedCopy {
  readonly uuid: string;
  /** The name of the link. */
  readonly name: string;
  readonly link: VmLink;
  readonly peer: Connection;
}

type Options = Pick<ExecutorOptions, "runs" | "log" | "scrubEveryMs">;

/** Returns why the copy must be excluded, or null when `signal` aborts. */
export async function keepUp(
  options: Options,
  disks: DiskChecks,
  copy: LinkedCopy,
  signal: AbortSignal,
): Promise<string | null> {
  const { uuid, name, link, peer } = copy;
  const { scrubEveryMs, log, runs } = options;
  let failedMs = 0;
  while (await sleep(Math.min(syncEveryMs, scrubEveryMs), { signal, ref: false })) {
    // Only a failure of the replica matters. After other errors, the dirty bitmaps just keep old writes for longer.
    const failure = await link
      .forgetDurable(() => peer.vm.linkCopy({ step: "sync", uuid, link: name }))
      .then(() => null, failureOfCopy);
    const hasBegun = readScrubProgress(runs.of(uuid)).nextMib > 0;
    const isDue = hasBegun || Math.abs(wallClock() - (await link.comparedMs())) >= scrubEveryMs;
    if (failure === null && (!isDue || wallClock() - failedMs < scrubEveryMs * retryPart)) continue;
    try {
      const reason = failure ?? (await scrub(options, disks, copy, signal));
      if (reason !== null) return await link.distrust().then(() => reason);
    } catch (error) {
      failedMs = wallClock();
      if (!signal.aborted) log.warn("a disk could not be compared with its copy", { uuid, error: withAdvice(error) });
    }
  }
  return null;
}

function failureOfCopy(error: unknown): string | null {
  return error instanceof UserError && error.code === "DISK_FAILED" ? error.message : null;
}

/** Returns why the replica must be excluded, or null. A read error in the primary copy does not exclude it. */
async function scrub(options: Options, disks: DiskChecks, copy: LinkedCopy, signal: AbortSignal) {
  const { runs, log } = options;
  const { uuid, name, link, peer } = copy;
  const dir = runs.of(uuid);
  let failure: string | null = null;
  let isReadable = true;
  const askCopy = async (request: Init<LinkCopyRequest>, isUrgent = false): Promise<LinkCopyResponse> => {
    try {
      const step = { step: "hash", uuid, link: name, ...request };
      return await peer.vm.linkCopy(step, isUrgent ? { timeoutMs: pausedCallTimeoutMs } : {});
    } catch (error) {
      failure = failureOfCopy(error);
      throw error;
    }
  };
  const onUnreadable = async ({ message: detail }: Error): Promise<void> => {
    if (isReadable) await disks.report(uuid, { kind: "unreadable", detail });
    isReadable = false;
  };
  try {
    const chunkIndex = await findDamage({
      path: volumePath(dir),
      link,
      hashesOfCopy: async (chunkIndexes, isUrgent) => (await askCopy({ places: chunkIndexes }, isUrgent)).hashes,
      async dataOfCopy(first) {
        const { dataPlaces: chunkIndexes, dataUntil: until } = await askCopy({ listsData: true, first });
        return { places: chunkIndexes, until };
      },
      signal,
      first: readScrubProgress(dir).nextMib,
      onProgress: (nextMib) => noteScrubProgress(dir, { nextMib }),
      onUnreadable,
      latestLayout: () => disks.latestLayout(uuid),
    });
    // Check the primary copy first: if it is truncated, the replica must take over, and must not be excluded.
    await disks.requireIntact(uuid);
    if (chunkIndex !== null) return await keepBothVersions(options, disks, copy, chunkIndex);
  } catch (error) {
    if (failure === null) throw error;
    return failure;
  }
  await noteScrubProgress(dir, { nextMib: 0, completedMs: wallClock() });
  await link.noteCompared();
  if (isReadable) log.info("a disk is equal to its replica", { uuid });
  return null;
}

/** Keeps the replica's version as a snapshot, because the exclusion starts a resync that overwrites it. */
async function keepBothVersions({ runs }: Options, disks: DiskChecks, copy: LinkedCopy, chunkIndex: number) {
  const { uuid, name, peer } = copy;
  const { snapshot } = await peer.vm.linkCopy({ step: "keep", uuid, link: name });
  const kept = `snapshot ${snapshot} keeps the version of the second copy`;
  const detail = `a scrub has found that the two copies differ at ${chunkIndex} MiB; ${kept}`;
  await disks.report(uuid, { kind: "differs", detail });
  // The resync compares everything.
  await noteScrubProgress(runs.of(uuid), { nextMib: 0 });
  return `it differs from the disk at ${chunkIndex} MiB, so one of them is damaged; ${kept}`;
}
