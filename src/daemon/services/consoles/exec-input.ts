/**
 * Stdin of commands that run in guests.
 *
 * A client sends stdin in parts with `Feed`, beside the stream `Exec` that returns the output of the command. A session
 * id connects the two. At most one part is buffered for each session, so a command that does not read cannot fill the
 * memory.
 */

import { UserError } from "../../../base/errors.ts";
import type { Connection } from "../../../transport/client.ts";
import type { VmFeedRequest, VmFeedResponse } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { GuestInput } from "../../../drivers/driver.ts";

/** Maximum size of a part from the client, and of a part for the guest agent. */
const pieceBytes = 64 * 1024;
const agentBytes = 16 * 1024;
/** If the command does not read, the client gets a response after this time and sends the part again. */
const readTimeoutMs = 4_000;

/** Stdin of one command on this node. */
export class ExecInput implements GuestInput {
  #buffered: Buffer = Buffer.alloc(0);
  #received = 0;
  #ended = false;
  #closed = false;
  #wake: (() => void)[] = [];

  /** Returns the next bytes, or null at the end. */
  async next(): Promise<Buffer | null> {
    while (this.#buffered.length === 0 && !this.#ended && !this.#closed) await this.#change();
    if (this.#buffered.length === 0) return null;
    const piece = this.#buffered.subarray(0, agentBytes);
    this.#buffered = this.#buffered.subarray(piece.length);
    this.#notify();
    return piece;
  }

  /**
   * Accepts a part that begins at `offset`, and waits until there is room for it. Returns the number of bytes accepted
   * so far. A repeated part is ignored.
   */
  async offer(offset: number, data: Buffer, last: boolean): Promise<Init<VmFeedResponse>> {
    if (data.length > pieceBytes)
      throw new UserError("MESSAGE_TOO_LARGE", `more than ${pieceBytes} bytes of stdin at once`);
    const late = performance.now() + readTimeoutMs;
    while (this.#buffered.length > 0 && !this.#closed && performance.now() < late)
      await this.#change(late - performance.now());
    if (offset === this.#received && this.#buffered.length === 0 && !this.#ended && !this.#closed) {
      this.#buffered = data;
      this.#received += data.length;
      this.#ended = last;
      this.#notify();
    }
    return { received: this.#received, closed: this.#closed, complete: this.#ended };
  }

  /** Ends the input, because the command has ended. */
  close(): void {
    this.#closed = true;
    this.#buffered = Buffer.alloc(0);
    this.#notify();
  }

  #notify(): void {
    for (const wake of this.#wake.splice(0)) wake();
  }

  #change(longestMs?: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        resolve();
      };
      const late = (): void => {
        this.#wake = this.#wake.filter((other) => other !== wake);
        resolve();
      };
      const timer = longestMs === undefined ? undefined : setTimeout(late, longestMs);
      this.#wake.push(wake);
    });
  }
}

/**
 * Stdin sessions of this node: for commands that run here, and for commands on other workers that were requested
 * through this node.
 */
export class ExecInputs {
  readonly #here = new Map<string, ExecInput>();
  readonly #elsewhere = new Map<string, Connection>();

  /** Runs a command on this node with the stdin of a session. */
  async *serve<T>(session: string, run: (input: ExecInput | undefined) => AsyncIterable<T>): AsyncGenerator<T> {
    if (session === "") return yield* run(undefined);
    if (this.#here.has(session))
      throw new UserError("ALREADY_EXISTS", "another command has this session for its stdin");
    const input = new ExecInput();
    this.#here.set(session, input);
    try {
      yield* run(input);
    } finally {
      this.#here.delete(session);
      input.close();
    }
  }

  /** Forwards stdin of this session to the worker that runs the command. */
  async *relay<T>(session: string, owner: Connection, chunks: AsyncIterable<T>): AsyncGenerator<T> {
    if (session !== "") this.#elsewhere.set(session, owner);
    try {
      yield* chunks;
    } finally {
      this.#elsewhere.delete(session);
    }
  }

  async feed(request: VmFeedRequest): Promise<Init<VmFeedResponse>> {
    const { session, offset, data, last } = request;
    const owner = this.#elsewhere.get(session);
    if (owner !== undefined) return owner.vm.feed(request);
    const input = this.#here.get(session);
    // The command has ended. The client also learns this from the stream of `Exec`.
    return input === undefined ? { received: 0, closed: true } : input.offer(offset, data, last);
  }
}
