/** Creates or changes a project, for all front ends. */

import { projectIdLevel } from "../../machine/model/level.ts";
import type { ProjectRequest, ProjectResponse } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { requireClusterLevel } from "../cluster/cluster-level.ts";
import { requireProjectLevel } from "../logins/project-level.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export async function changeProject(
  daemon: Pick<DaemonSession, "read" | "write">,
  call: "createProject" | "setProject",
  project: Init<ProjectRequest>,
): Promise<ProjectResponse> {
  await requireProjectLevel(daemon, project.ports);
  if (project.snapshots?.isLimited === true || Boolean(project.pools))
    await requireClusterLevel(daemon, projectIdLevel, "projects can have limits for snapshots and pools");
  return daemon.write((client, request, options) => client.cluster[call]({ ...project, request }, options));
}
