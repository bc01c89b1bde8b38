/** For work that this process does before the daemon gets a call that it could refuse, such as a download. */

import { rightsInWords } from "../../core/state-machine/texts/rights-text.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { WebRefusal } from "../api/web-refusal.ts";

/**
 * Asks the daemon for the role of the user. A cluster without users takes everybody as an admin. Users of projects are
 * refused, unless the work is about one VM.
 */
export async function requireRole(
  session: DaemonSession,
  needed: "operator" | "admin",
  what: string,
  about: "cluster" | "vm" = "cluster",
): Promise<void> {
  const { caller } = await session.read((daemon, options) => daemon.cluster.nodeStatus({}, options));
  if (about === "cluster" && caller !== null && caller.projects.length > 0)
    throw new WebRefusal(`you are ${rightsInWords(caller)}; users of projects cannot ${what}`, {
      next: "Ask a user who is not limited to projects.",
    });
  const role = caller?.role ?? "admin";
  if (role === "admin" || role === needed) return;
  throw new WebRefusal(`you are ${role} in this cluster; to ${what}, you need the role ${needed}`, {
    next: "Ask an admin.",
  });
}
