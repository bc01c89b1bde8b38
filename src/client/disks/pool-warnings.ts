/** Warnings about pools that cannot be used, or fill up. */

import type { CallOptions, Connection } from "../../transport/client.ts";
import type { PoolView } from "../../transport/messages.generated.ts";
import { userErrorOf } from "../session/user-error.ts";
import { formatMebibytes } from "../values/size.ts";

/** Null: the user may not see them. */
export async function listedPools(client: Connection, options: CallOptions): Promise<readonly PoolView[] | null> {
  try {
    return (await client.worker.listPools({ read: { consistent: false } }, options)).pools;
  } catch (error) {
    const code = userErrorOf(error)?.code;
    if (code === "NOT_INITIALIZED") return [];
    if (code === "FORBIDDEN") return null;
    throw error;
  }
}

export function poolWarnings(pools: readonly PoolView[]): readonly string[] {
  const inCeph = pools.filter(({ kind }) => kind === "ceph");
  const names = [...new Set(inCeph.map(({ name }) => name))];
  return [
    ...pools.filter(({ kind }) => kind !== "ceph").flatMap(directoryWarning),
    ...names.flatMap((name) =>
      cephWarnings(
        name,
        inCeph.filter((pool) => pool.name === name),
      ),
    ),
  ];
}

function directoryWarning(view: PoolView): readonly string[] {
  const pool = `pool ${view.name} of worker ${view.worker}`;
  if (view.state === "unavailable") return [`${pool} ${view.problem}; its VMs wait until it is back`];
  if (view.state !== "filling") return [];
  const advice = "enlarge it, or move VMs with `blixard vm migrate --storage`";
  return [`${pool} has only ${freeText(view)}, and guests pause when it is full; ${advice}`];
}

/** All workers share the pool, so each warning is given once. */
function cephWarnings(name: string, views: readonly PoolView[]): readonly string[] {
  const problems = new Set(views.map(({ problem }) => problem).filter((problem) => problem !== ""));
  const warnings = [...problems].map((problem) => {
    const workers = views.filter((view) => view.problem === problem).map(({ worker }) => worker);
    return `on ${workers.join(", ")}, pool ${name} ${problem}; its VMs there wait until it is back`;
  });
  if (views.some(({ state }) => state === "unconfirmed"))
    warnings.push(
      `pool ${name} is unconfirmed after a recovery, so its VMs wait; when all machines of the former cluster are off, run \`blixard pool confirm ${name}\``,
    );
  const filling = views.find(({ state }) => state === "filling");
  if (filling !== undefined)
    warnings.push(
      `pool ${name} has only ${freeText(filling)}, and guests wait when it is full; see \`ceph df\`, and give Ceph more capacity`,
    );
  return warnings;
}

function freeText({ freeMib, totalMib }: PoolView): string {
  return `${formatMebibytes(freeMib)} of ${formatMebibytes(totalMib)} free`;
}
