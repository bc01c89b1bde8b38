/** Counts the connections of unauthenticated peers (see `limits.ts`). */

import type { Socket } from "node:net";
import type { Limits } from "./limits.ts";

/** Identifies a connection. An encrypted socket and the one below it have the same ends. */
export interface Ends {
  readonly remoteAddress: string;
  readonly ports: string;
}

/** Must be called before the socket closes. */
export function endsOf({ remoteAddress = "", remotePort, localAddress, localPort }: Socket): Ends {
  // An IPv6 socket shows IPv4 addresses in this form.
  return { remoteAddress: remoteAddress.replace("::ffff:", ""), ports: `${remotePort} ${localAddress} ${localPort}` };
}

export class Strangers {
  readonly #limits: Limits;
  /** Ports by the address of the client. */
  readonly #connections = new Map<string, Set<string>>();
  #count = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Counts a connection, once. Returns false if there are too many, so it must be closed. */
  admit({ remoteAddress, ports }: Ends): boolean {
    const known = this.#connections.get(remoteAddress) ?? new Set();
    if (known.has(ports)) return true;
    if (known.size >= this.#limits.strangersPerAddress || this.#count >= this.#limits.strangers) return false;
    this.#connections.set(remoteAddress, known.add(ports));
    this.#count += 1;
    return true;
  }

  /** The connection has closed, or its other side has proved who it is. */
  forget({ remoteAddress, ports }: Ends): void {
    const known = this.#connections.get(remoteAddress);
    if (known?.delete(ports) !== true) return;
    this.#count -= 1;
    if (known.size === 0) this.#connections.delete(remoteAddress);
  }
}
