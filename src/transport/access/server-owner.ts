/**
 * Checks the server of a TCP connection that is not encrypted. Every user of a machine can listen at the port of a
 * daemon that has ended, and would get the values and tokens that are meant for it.
 */

import type { Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { flag, withFlags } from "../../base/flagged-text.ts";
import type { Phrase } from "../../base/phrase.ts";
import { nextBackoffMs } from "../../base/backoff.ts";
import { UserError } from "../../base/errors.ts";
import { isFromHere } from "./local-caller.ts";
import { type Ends, SocketOwners } from "./socket-owner.ts";
import type { CheckServer } from "./security.ts";

export interface Trust {
  /** A user who is trusted besides root and the user of this process. */
  readonly uid?: number | undefined;
  /** Returns what to do if the server is genuine. `uid` is its user; null if that is unknown. */
  readonly next: (uid: number | null) => string | Phrase;
}

const owners = new SocketOwners();
const pauses = { firstMs: 10, lastMs: 250, factor: 1.5 };

/** Returns a check that accepts processes of trusted users on this machine. */
export function checkServerOwner({ uid: trusted, next }: Trust): CheckServer {
  return async (socket) => {
    const { localAddress, localPort, remoteAddress = "", remotePort } = socket;
    const ends = { localAddress, localPort, remoteAddress, remotePort };
    const address = `${remoteAddress.includes(":") ? `[${remoteAddress}]` : remoteAddress}:${remotePort}`;
    const refusal = (code: "UNAUTHENTICATED" | "UNREACHABLE", why: string, next: string | Phrase): UserError =>
      new UserError(code, `nothing was sent to ${address}: ${why}`, { next });
    if (!isFromHere(ends)) {
      const login = withFlags`Run \`blixard login\` and give ${flag("context")}, or run the command on the machine of the daemon.`;
      throw refusal("UNAUTHENTICATED", "connections to other machines must use TLS", login);
    }
    const uid = await ownerOf(socket, ends);
    if (uid === 0 || uid === process.geteuid?.() || uid === trusted) return;
    if (uid === null) throw refusal("UNREACHABLE", "the owner of the program there cannot be determined", next(uid));
    throw refusal("UNAUTHENTICATED", `the program there belongs to the user with id ${uid}`, next(uid));
  };
}

/**
 * Waits until the server takes the connection from the kernel, or until the caller gives up and closes the socket. The
 * owner of the listening socket would prove nothing: it may have changed since the connection was made.
 */
async function ownerOf(socket: Socket, ends: Ends): Promise<number | null> {
  for (let pauseMs = pauses.firstMs; ; pauseMs = nextBackoffMs(pauses, pauseMs)) {
    const uid = await owners.find(ends);
    if (socket.destroyed) throw new Error("the connection closed");
    if (uid !== "unaccepted") return uid;
    await delay(pauseMs);
  }
}
