/**
 * Keeps a second daemon with a copy of a data directory from taking the place of the first. It has the same id and key,
 * and a higher number of starts, so it looks like a restart. But the connection of a daemon that has ended is closed,
 * or its address answers with the new instance.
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

  /** Without an answer nothing is known. The connection of a daemon that has ended is then closed by its pings. */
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
