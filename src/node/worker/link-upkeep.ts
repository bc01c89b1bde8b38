/** Regular work on a link to a second copy: old changes are forgotten, and the two files are compared. */

import { setTimeout as delay } from "node:timers/promises";

import { UserError, withAdvice } from "../../base/errors.ts";
import type { Connection } from "../../transport/client.ts";
import type { VmLink } from "../../vm/driver.ts";
import { findDamage, wallClock } from "../host/concrete.ts";
import type { ExecutorOptions } from "./executor-options.ts";

/** A repair also sends the writes of the last one or two such periods before the failure. */
const syncEveryMs = 60_000;
/** The guest stands still for at most this time. */
const stillMs = 2_000;
/** After a comparison that has failed, the next one begins after this part of their interval. */
const retryPart = 1 / 50;

export interface LinkedCopy {
  readonly uuid: string;
  /** The name of the link. */
  readonly name: string;
  readonly link: VmLink;
  readonly peer: Connection;
}

type Options = Pick<ExecutorOptions, "runs" | "log" | "scrubEveryMs">;

/** Returns what is damaged, or null when `signal` aborts. */
export async function keepUp(options: Options, copy: LinkedCopy, signal: AbortSignal): Promise<string | null> {
  const { uuid, name, link, peer } = copy;
  const { scrubEveryMs, log } = options;
  let failedMs = 0;
  while (await delay(Math.min(syncEveryMs, scrubEveryMs), true, { signal, ref: false }).catch(() => false)) {
    // After an error, the changes only stay known for longer.
    await link.forgetDurable(() => peer.vm.linkCopy({ step: "sync", uuid, link: name })).catch(() => undefined);
    const sinceMs = Math.abs(wallClock() - (await link.comparedMs()));
    if (sinceMs < scrubEveryMs || wallClock() - failedMs < scrubEveryMs * retryPart) continue;
    try {
      const damage = await scrub(options, copy, signal);
      if (damage === null) await link.noteCompared();
      else return await link.distrust().then(() => damage);
      log.info("a disk is equal to its second copy", { uuid });
    } catch (error) {
      failedMs = wallClock();
      if (!signal.aborted) log.warn("a disk could not be compared with its copy", { uuid, error: withAdvice(error) });
    }
  }
  return null;
}

/** An own file that cannot be read is no reason to give up the copy. */
async function scrub({ runs }: Options, { uuid, name, link, peer }: LinkedCopy, signal: AbortSignal) {
  let unreadable: string | null = null;
  const hashesOfCopy = async (places: readonly number[], isUrgent: boolean): Promise<Uint8Array> => {
    try {
      const request = { step: "hash", uuid, link: name, places: [...places] };
      return (await peer.vm.linkCopy(request, isUrgent ? { timeoutMs: stillMs } : {})).hashes;
    } catch (error) {
      if (error instanceof UserError && error.code === "DISK_FAILED") unreadable = error.message;
      throw error;
    }
  };
  try {
    const place = await findDamage({ path: runs.volumeOf(runs.of(uuid)), link, hashesOfCopy, signal });
    return place === null ? null : `it differs from the disk at ${place} MiB, so one of them is damaged`;
  } catch (error) {
    if (unreadable === null) throw error;
    return unreadable;
  }
}
