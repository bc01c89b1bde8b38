/** A daemon of a former release ignores the projects in a request, and would give the role for the whole cluster. */

import { UserError } from "../../base/errors.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

const projectRightsLevel = 7;

/** Must be called before a request that gives projects to a user, a token or a group, or ports to a project. */
export async function requireProjectLevel(
  daemon: Pick<DaemonSession, "read">,
  given: { readonly length: number } | null | undefined,
): Promise<void> {
  if (!given?.length) return;
  const { level } = await daemon.read((asked, options) =>
    asked.cluster.clusterStatus({ read: { consistent: true } }, options),
  );
  if (level >= projectRightsLevel) return;
  const what = "users can be limited to projects, and projects can have ports";
  throw new UserError(
    "WRONG_STATE",
    `the cluster is at level ${level || 1}; from level ${projectRightsLevel} on, ${what}`,
    {
      next: "Upgrade all nodes; see `blixard cluster upgrade`.",
    },
  );
}
