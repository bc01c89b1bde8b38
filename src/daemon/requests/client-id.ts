/** Client ids of requests in the log; see `core/state-machine/model/access/requester.ts`. */

import { clientOfLocal, clientOfNode, clientOfUser } from "../../core/state-machine/model/access/requester.ts";
import type { Caller } from "../../transport/access/caller.ts";

/** Returns the client id in the log for a request that `caller` has sent with the client id `id`. */
export function clientIdOf(caller: Caller, id: string): string {
  if (caller.kind === "user") return clientOfUser(caller.number, id);
  if (caller.kind === "local" && caller.author !== undefined) return clientOfUser(caller.author.number, id);
  return caller.kind === "node" ? clientOfNode(id) : clientOfLocal(id);
}
