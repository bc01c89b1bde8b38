/** The objects of a file besides VMs and services. */

import type { DaemonSession } from "../session/daemon-session.ts";
import { images } from "./images.ts";
import { networks } from "./networks.ts";
import { projects } from "./projects.ts";
import { schedules } from "./schedules.ts";

export const resourceKinds = { project: projects, network: networks, image: images, schedule: schedules } as const;

export type ResourceName = keyof typeof resourceKinds;

/** Returns whether the user may change all that the cluster has. */
export async function mayChangeAll(daemon: DaemonSession): Promise<boolean> {
  const { caller } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  return caller === null || caller.role === "admin";
}
