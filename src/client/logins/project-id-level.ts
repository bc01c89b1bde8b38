/** A daemon of a former release ignores the fields that level 8 adds for projects, and would do something else. */

import { UserError } from "../../base/errors.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export const projectIdLevel = 8;

/** `what` says what is possible from this level on. */
export async function requireProjectIdLevel(daemon: Pick<DaemonSession, "read">, what: string): Promise<void> {
  const { level } = await daemon.read((asked, options) =>
    asked.cluster.clusterStatus({ read: { consistent: true } }, options),
  );
  if (level >= projectIdLevel) return;
  throw new UserError(
    "WRONG_STATE",
    `the cluster is at level ${level || 1}; from level ${projectIdLevel} on, ${what}`,
    {
      next: "Upgrade all nodes; see `blixard cluster upgrade`.",
    },
  );
}
