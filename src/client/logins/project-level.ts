/** A daemon of a former release ignores the projects in a request, and would give the role for the whole cluster. */

import { projectRightsLevel } from "../../machine/model/level.ts";
import { requireClusterLevel } from "../cluster/cluster-level.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

/** Must be called before a request that gives projects to a user, a token or a group, or ports to a project. */
export async function requireProjectLevel(
  daemon: Pick<DaemonSession, "read">,
  given: { readonly length: number } | null | undefined,
): Promise<void> {
  const what = "users can be limited to projects, and projects can have ports";
  if (given?.length) await requireClusterLevel(daemon, projectRightsLevel, what);
}
