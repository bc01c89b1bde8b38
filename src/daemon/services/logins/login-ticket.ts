/**
 * Moves a login to another node. A browser sends its cookie only to one host, so its page keeps a ticket for the case
 * that this node fails. Scripts can read a ticket, so it opens nothing while its node serves the console.
 */

import { createHmac } from "node:crypto";
import { UserError } from "../../../base/errors.ts";
import type { NodeId } from "../../../core/raft/message.ts";
import type { DialNode } from "../../host/connections.ts";
import { tryCall } from "../../host/member-call.ts";
import { isSame } from "./passwords.ts";

/** Detects a failed console. If its node was only slow, a login with a valid ticket moves needlessly. */
const answerMs = 3_000;

/** `login` is the hash of the secret. All voters have `sealKey`. */
export function ticketOf(login: string, node: NodeId, sealKey: Buffer): string {
  const proof = createHmac("sha256", sealKey).update(`login ticket ${login} ${node}`).digest("base64url");
  return [login, node, proof].join(".");
}

/** Returns the login of a ticket whose node does not serve the console. Throws for all other tickets. */
export async function loginOfTicket(ticket: string, sealKey: Buffer | null, dialNode: DialNode): Promise<string> {
  const [login = "", node = ""] = ticket.split(".");
  if (sealKey === null || !isSame(ticketOf(login, node, sealKey), ticket)) throw notMoved("its ticket is not valid");
  const status = await tryCall(dialNode(node, answerMs), ({ cluster }) => cluster.nodeStatus({}));
  if (status?.web?.state === "serving") throw notMoved(`${status.name} still serves the console`);
  return login;
}

export function notMoved(reason: string): UserError {
  return new UserError("UNAUTHENTICATED", `your login was not moved to this node: ${reason}`, {
    next: "Log in again.",
  });
}
