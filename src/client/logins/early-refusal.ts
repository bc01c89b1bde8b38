/**
 * Lets the daemon refuse a command for lack of rights before the command downloads, unpacks or converts anything. The
 * daemon checks the rights of an empty request, too, and records the attempt. Nothing else comes of such a request.
 */

import { briefMs } from "../../base/time-limits.ts";
import type { CallerStatus } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/user-error.ts";

export async function requireImageRights(daemon: DaemonSession): Promise<void> {
  const caller = await callerOf(daemon);
  if (caller === null || (caller.role !== "viewer" && caller.projects.length === 0)) return;
  await daemon.read((client, options) => client.image.upload({}, options)).catch(throwIfForbidden);
}

/** For a VM that is created with its disks. Returns the projects to which the user is limited, if any. */
export async function requireVmRights(daemon: DaemonSession): Promise<readonly string[]> {
  const { role, projects = [] } = (await callerOf(daemon)) ?? {};
  if (role === "viewer")
    await daemon.read((client, options) => client.vm.writeDisk({}, options)).catch(throwIfForbidden);
  return projects;
}

/** Returns null if the daemon does not answer, so that the command can first report errors in its input files. */
async function callerOf({ connection }: DaemonSession): Promise<CallerStatus | null> {
  try {
    return (await connection.cluster.nodeStatus({}, { timeoutMs: briefMs })).caller;
  } catch (error) {
    if (userErrorOf(error) === null) throw error;
    return null;
  }
}

function throwIfForbidden(error: unknown): void {
  if (userErrorOf(error)?.code === "FORBIDDEN") throw error;
}
