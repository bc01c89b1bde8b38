/** Asks for the level of the cluster. A daemon of 0.6.0 ignores the fields of a request that need level 10. */

import { levelTooLow } from "../../core/state-machine/model/level.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

/** Throws if the leader confirms a lower level. `what` says what is possible from the level `needed` on. */
export async function requireClusterLevel(
  daemon: Pick<DaemonSession, "read">,
  needed: number,
  what: string,
): Promise<void> {
  const { level } = await daemon.read((client, options) =>
    client.cluster.clusterStatus({ read: { consistent: true } }, options),
  );
  if (level < needed) throw levelTooLow(level, needed, what);
}
