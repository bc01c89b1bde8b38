/** The session of a program that a daemon has started with its address as the argument. */

import { DaemonSession, unattendedRequestMs } from "../session/daemon-session.ts";
import type { RunAuthor } from "../../core/state-machine/model/disks/schedule-record.ts";
import { actingFor } from "../../transport/access/caller.ts";
import { connectCommand } from "../../transport/admin-socket.ts";
import { notify } from "./program-output.ts";

/** The events of its requests name `author`. */
export function programSession(author: RunAuthor | undefined): DaemonSession {
  return new DaemonSession({
    address: process.argv[2] ?? "",
    timeoutMs: null,
    requestMs: unattendedRequestMs,
    notify,
    connect: (address, options) =>
      connectCommand(address, { ...options, ...(author && { client: actingFor(author) }) }),
  });
}
