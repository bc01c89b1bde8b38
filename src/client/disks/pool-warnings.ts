/** Warnings about pools that cannot be used, or fill up. */

import type { CallOptions, Connection } from "../../transport/client.ts";
import type { PoolView } from "../../transport/messages.generated.ts";
import { userErrorOf } from "../session/user-error.ts";
import { formatMebibytes } from "../values/size.ts";

/** A daemon of an earlier release has no pools. Null: the user may not see them. */
export async function listedPools(asked: Connection, options: CallOptions): Promise<readonly PoolView[] | null> {
  try {
    return (await asked.worker.listPools({ read: { consistent: false } }, options)).pools;
  } catch (error) {
    const code = userErrorOf(error)?.code;
    if (code === "NOT_IMPLEMENTED" || code === "NOT_INITIALIZED") return [];
    if (code === "FORBIDDEN") return null;
    throw error;
  }
}

export function poolWarnings(pools: readonly PoolView[]): readonly string[] {
  return pools.flatMap(({ name, worker, state, problem, freeMib, totalMib }) => {
    const pool = `pool ${name} of worker ${worker}`;
    if (state === "unavailable") return `${pool} ${problem}; its VMs wait until it is back`;
    if (state !== "filling") return [];
    const free = `${formatMebibytes(freeMib)} of ${formatMebibytes(totalMib)} free`;
    return `${pool} has only ${free}, and guests pause when it is full; enlarge it, or move VMs with \`blixard vm migrate --storage\``;
  });
}
