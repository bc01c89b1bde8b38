/** Identifies callers whose connections are not encrypted: they must come from this machine. */

import type { Socket } from "node:net";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { isLoopback } from "../../base/loopback-address.ts";
import { type Caller, local } from "./caller.ts";
import { type Ends, SocketOwners } from "./socket-owner.ts";

/** The other side is on another machine, or in a network namespace with an address of its own. */
const remote: Caller = {
  kind: "stranger",
  reason: "connections from other machines must use TLS",
  next: withFlags`Run \`blixard login\` and give ${flag("context")}, or run the command on the machine of the daemon.`,
};

/**
 * Returns a function that accepts connections of root and of the user of this process, and treats all others as
 * unauthenticated. `open`: accept all users of this machine.
 */
export function identifyOwner(open: boolean): (socket: Ends & Partial<Socket>) => Caller | Promise<Caller> {
  const owners = new SocketOwners();
  const own = process.geteuid?.() ?? 0;
  return async (socket) => {
    if (!isFromHere(socket)) return remote;
    if (open) return local;
    const uid = await owners.of(socket);
    if (uid === 0 || uid === own) return local;
    const reason =
      uid === null
        ? "the owner of the connection cannot be determined, and the daemon runs without --open"
        : `the connection belongs to the user with id ${uid}`;
    return { kind: "stranger", reason, next: "Run the command as the user of the daemon or as root." };
  };
}

/** A connection within this machine has the same address at both ends, unless the client has chosen another one. */
export function isFromHere({ remoteAddress = "", localAddress = "" }: Ends): boolean {
  return remoteAddress === localAddress || [remoteAddress, localAddress].some(isMappedLoopback);
}

/** An IPv6 socket shows IPv4 addresses in a form of its own. */
const isMappedLoopback = (address: string): boolean => isLoopback(address.replace(/^::ffff:/, ""));
