/** Creates or changes a project, for all front ends. */

import type { ProjectRequest, ProjectResponse } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export async function changeProject(
  daemon: Pick<DaemonSession, "read" | "write">,
  call: "createProject" | "setProject",
  project: Init<ProjectRequest>,
): Promise<ProjectResponse> {
  return daemon.write((client, request, options) => client.cluster[call]({ ...project, request }, options));
}
