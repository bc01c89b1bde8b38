/**
 * The port of a daemon. Other machines may reach it only if they must prove who they are. So a new node opens such a
 * port when it founds or joins a cluster whose nodes have keys. Until then, only its Unix socket accepts connections.
 */

import { UserError } from "../../base/errors.ts";
import { isLoopback } from "../../base/loopback-address.ts";
import { formatAddress, parseAddress } from "../../transport/address.ts";
import type { RunningServer } from "../../transport/server.ts";

export interface PortState {
  readonly isMember: boolean;
  readonly hasKeys: boolean;
}

export class DaemonPort {
  readonly #listen: string;
  readonly #server: Pick<RunningServer, "bind">;
  #opened: Promise<string> | null = null;

  constructor(listen: string, server: Pick<RunningServer, "bind">) {
    this.#listen = listen;
    this.#server = server;
  }

  /** Returns the address of this daemon. Opens the port, unless it must wait. */
  async start({ isMember, hasKeys }: PortState): Promise<string> {
    if (isMember || !this.#isOutside) return this.open(hasKeys);
    return formatAddress(parseAddress(this.#listen));
  }

  /** Returns true until `open` has succeeded. */
  get isWaiting(): boolean {
    return this.#opened === null;
  }

  /** Opens the port if it is not open. Throws if the nodes of the cluster have no keys. */
  async open(hasKeys: boolean): Promise<string> {
    if (this.#isOutside && !hasKeys)
      throw new UserError(
        "INVALID_CONFIG",
        `other machines can reach ${this.#listen}, but the nodes of this cluster have no keys`,
        { next: "Start the node with a loopback address, and run `blixard cluster secure`." },
      );
    this.#opened ??= this.#server.bind(this.#listen);
    try {
      return await this.#opened;
    } catch (error) {
      this.#opened = null;
      throw error;
    }
  }

  get #isOutside(): boolean {
    return !isLoopback(parseAddress(this.#listen, 0).host);
  }
}
