/**
 * Keeps a second daemon with a copy of a data directory from replacing the first. The duplicate has the same id and
 * key, and a higher incarnation, so it looks like a restart. After a real restart, however, the old connection is
 * closed, or the new instance answers at the recorded address.
 */

import { type PeerStream, Refusal } from "./peer-stream.ts";

export interface GuardedLink {
  /** Returns the instance to which the link is connected. */
  connected(): string | undefined;
  /** Returns the instance that answers at the recorded address of the peer, or null if none does. */
  askAddress(): Promise<string | null>;
  disconnect(): void;
  /** Called with the address from which a second daemon has connected. */
  report(from: string): void;
}

/** A second daemon that keeps trying is examined again after this time. */
const verdictMs = 10_000;

export class DuplicateGuard {
  readonly #link: GuardedLink;
  #isAsking = false;
  #refused: { readonly instance: string | undefined; readonly untilMs: number } | null = null;

  constructor(link: GuardedLink) {
    this.#link = link;
  }

  /** Throws `Refusal` while another instance is connected. The newcomer tries again within milliseconds. */
  admit(stream: PeerStream): void {
    const connected = this.#link.connected();
    if (connected === undefined || connected === stream.instance) return;
    if (this.#refused?.instance === stream.instance && performance.now() < (this.#refused?.untilMs ?? 0))
      throw new Refusal(
        "another daemon with the id of this node answers at its address; this one has a copy of its data",
      );
    if (!this.#isAsking) void this.#examine(connected, stream);
    throw new Refusal("an earlier daemon of this node is still connected");
  }

  /** Asks which instance runs at the recorded address. Without an answer, failed pings close a dead connection. */
  async #examine(connected: string, { instance, call }: PeerStream): Promise<void> {
    const { remote } = call;
    this.#isAsking = true;
    const answering = await this.#link.askAddress();
    this.#isAsking = false;
    if (answering === null || this.#link.connected() !== connected) return;
    if (answering !== connected) return this.#link.disconnect();
    this.#refused = { instance, untilMs: performance.now() + verdictMs };
    this.#link.report(remote);
  }
}
