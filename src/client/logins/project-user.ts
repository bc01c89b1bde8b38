import type { DaemonSession } from "../session/daemon-session.ts";

/** Ask this before an optional call about the whole cluster: its refusal would be an event in the user's name. */
export async function isUserOfProjects(daemon: DaemonSession): Promise<boolean> {
  const { caller } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  return caller !== null && caller.projects.length > 0;
}
