/** Commands that a node sends once. Those of its worker have a session: see `core/loops/own-session.ts`. */

import { randomUUID } from "node:crypto";
import type { Command, Envelope } from "../../core/state-machine/model/commands.ts";
import { clientOfNode } from "../../core/state-machine/model/access/requester.ts";

/** Returns an envelope with a session of its own for the command. `client`: for a command that a client has caused. */
export function oneTimeEnvelope(command: Command, client = clientOfNode(randomUUID())): Envelope {
  return { client, sequence: 1, acknowledged: 1, command };
}
