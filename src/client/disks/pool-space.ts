/** The free space of the pool `default`. The state has it only while it fills up, so its worker is asked. */

import { inParallel } from "../../base/serial-queue.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import type { PoolView } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

const mib = 2 ** 20;
const workersAtOnce = 32;
/** A worker that needs longer keeps its unknown space. */
const answerMs = 3_000;

export async function withDefaultSpace(daemon: DaemonSession, pools: readonly PoolView[]): Promise<PoolView[]> {
  const all = [...pools];
  const lacking = [...all.entries()].filter(
    ([, { name, totalMib, state }]) => name === "default" && totalMib === 0 && state !== "unknown",
  );
  await inParallel(lacking, workersAtOnce, async ([index, pool]) => {
    const { nodeId } = pool;
    const status = await daemon
      .once((client, options) => client.cluster.nodeStatus({ nodeId, withUse: true }, options), answerMs)
      .catch(fallBack(null, "UserError"));
    if (status?.nodeId !== nodeId || status.use === null) return;
    const { freeDiskBytes, usedDiskBytes } = status.use;
    if (usedDiskBytes === null) return;
    // As in other pools, the total lacks the blocks that are reserved for root.
    const totalBytes = usedDiskBytes + freeDiskBytes;
    all[index] = { ...pool, totalMib: Math.floor(totalBytes / mib), freeMib: Math.floor(freeDiskBytes / mib) };
  });
  return all;
}
