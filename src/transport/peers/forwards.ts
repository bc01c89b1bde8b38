/** Requests that this node has forwarded to a peer and that await a response. */

import { UserError } from "../../base/errors.ts";
import type { GroupId, NodeId } from "../../core/raft/message.ts";
import type { ForwardRequest, ForwardResponse } from "../messages.generated.ts";
import type { Outgoing } from "./outbox.ts";
import type { PeerStream } from "./peer-stream.ts";
import { fromDetail } from "../status.ts";
import type { Init } from "../wire.ts";

interface Pending {
  readonly group: GroupId;
  /** Stream on which the request was sent. Once it is set, the peer may have executed the request. */
  writtenOn: PeerStream | undefined;
  settle(outcome: Uint8Array | UserError): void;
}

/** Queues a request; returns false if the queue is full or the peer is unreachable. */
export type PushForward = (request: Init<ForwardRequest>, outgoing: Omit<Outgoing<unknown>, "message">) => boolean;

export class Forwards {
  readonly #peer: NodeId;
  readonly #limit: number;
  readonly #pending = new Map<number, Pending>();
  #lastId = 0;

  constructor(peer: NodeId, limit: number) {
    this.#peer = peer;
    this.#limit = limit;
  }

  /** No request waits for its response. */
  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  /** Forwards `body` and waits up to `timeoutMs` for the response. */
  request(
    group: GroupId,
    body: Uint8Array,
    timeoutMs: number,
    push: PushForward,
    sender: () => PeerStream | undefined,
  ): Promise<Uint8Array> {
    const { promise, resolve, reject } = newPromise<Uint8Array>();
    if (this.#pending.size >= this.#limit) {
      reject(
        new UserError("OVERLOADED", `${this.#limit} requests to node ${this.#peer} are waiting already`, { group }),
      );
      return promise;
    }
    const id = ++this.#lastId;
    const settle = (outcome: Uint8Array | UserError): void => {
      clearTimeout(timer);
      this.#pending.delete(id);
      if (outcome instanceof UserError) reject(outcome);
      else resolve(outcome);
    };
    const pending: Pending = { group, writtenOn: undefined, settle };
    const timer = setTimeout(() => this.#fail(pending, `no answer within ${timeoutMs} ms`), timeoutMs);
    this.#pending.set(id, pending);
    const pushed = push(
      { group, id, body, timeoutMs },
      {
        bytes: body.length + 128,
        written: () => (pending.writtenOn = sender()),
        cancelled: () => !this.#pending.has(id),
      },
    );
    if (!pushed) settle(new UserError("UNREACHABLE", `node ${this.#peer} cannot be reached`, { group }));
    return promise;
  }

  /** Handles a response. Ignores it if the request has timed out. */
  answered({ id, group, body, error }: ForwardResponse): void {
    const pending = this.#pending.get(id);
    if (pending === undefined || pending.group !== group) return;
    pending.settle(error === null ? body : fromDetail(error));
  }

  /** Fails the requests that were sent on a broken stream: their outcome is unknown. */
  broke(stream: PeerStream, reason: string): void {
    for (const pending of this.#pending.values()) if (pending.writtenOn === stream) this.#fail(pending, reason);
  }

  /** Fails all requests, because there is no stream and none is being opened. */
  unreachable(reason: string): void {
    for (const pending of this.#pending.values()) this.#fail(pending, reason);
  }

  #fail(pending: Pending, reason: string): void {
    const { group } = pending;
    if (pending.writtenOn === undefined) {
      pending.settle(new UserError("UNREACHABLE", `node ${this.#peer} cannot be reached: ${reason}`, { group }));
      return;
    }
    const message = `node ${this.#peer} got the request, but its answer was lost: ${reason}`;
    pending.settle(new UserError("OUTCOME_UNKNOWN", message, { group, next: "Send the same request again." }));
  }
}

function newPromise<T>(): { promise: Promise<T>; resolve: (value: T) => void; reject: (error: Error) => void } {
  let resolve: (value: T) => void = () => {};
  let reject: (error: Error) => void = () => {};
  const promise = new Promise<T>((fulfil, refuse) => {
    resolve = fulfil;
    reject = refuse;
  });
  return { promise, resolve, reject };
}
