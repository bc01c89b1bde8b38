/** Asks the cluster about the pool of a VM that is cloned or restored. */

import { listedPools } from "../disks/pool-warnings.ts";
import { isUserOfProjects } from "../logins/project-user.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type { Copying } from "./copy-settings.ts";

/** Returns nothing if the user may not see the pools. The cluster then refuses what does not fit. */
export async function poolOfCopy(
  daemon: DaemonSession,
  { storage }: Pick<VmSpec, "storage">,
): Promise<Pick<Copying, "lacksPool" | "isCephPool">> {
  if (storage === undefined || (await isUserOfProjects(daemon))) return {};
  const pools = await daemon.read(listedPools);
  if (pools === null) return {};
  const pool = pools.find(({ name }) => name === storage);
  return { lacksPool: pool === undefined, isCephPool: pool !== undefined && pool.kind !== "directory" };
}
