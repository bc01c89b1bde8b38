/** Creates or changes a project, for all front ends. */

import type { ProjectRequest, ProjectResponse } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { requireProjectLevel } from "../logins/project-level.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export async function changeProject(
  daemon: Pick<DaemonSession, "read" | "write">,
  call: "createProject" | "setProject",
  project: Init<ProjectRequest>,
): Promise<ProjectResponse> {
  await requireProjectLevel(daemon, project.ports);
  return daemon.write((asked, request, options) => asked.cluster[call]({ ...project, request }, options));
}
