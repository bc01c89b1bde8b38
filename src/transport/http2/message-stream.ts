/**
 * Interface of a bidirectional stream of messages. `StreamCall` implements it for servers, `DialledStream` for clients.
 */

import type { Metadata, status } from "@grpc/grpc-js";
import type { Caller } from "../access/caller.ts";

/** Reason why a call or stream ends with an error. */
export interface Refusal {
  readonly code: status;
  readonly details: string;
  readonly metadata?: Metadata;
  /** The connection was refused: the machine is up, but no process listens on the port. */
  readonly nobodyListens?: boolean;
}

export interface StreamEvents {
  message(bytes: Buffer): void;
  /** The other side has ended its direction of the stream. */
  ended(): void;
  /** The stream has failed, and messages in transit may be lost. No event follows. */
  failed(reason: Refusal): void;
}

/**
 * A message, or the parts of a large one. Parts are sent without a copy, so the caller must not change them afterwards.
 */
export type Outgoing = Buffer | readonly Buffer[] | Portion;

/** Some parts of a message. The first portion has the length of the message; the others must follow it directly. */
export interface Portion {
  readonly messageBytes?: number;
  readonly parts: readonly Buffer[];
}

export interface MessageStream {
  /** The address of the other side. */
  readonly remote: string;
  /** Identity of the other side. */
  readonly caller: Caller;
  /** Must be called in the same turn of the event loop in which the stream was opened. */
  listen(events: StreamEvents): void;
  /**
   * Sends a message. `onFlushed` is called when the message has been flushed to the network; the next one should follow
   * then.
   */
  write(message: Outgoing, onFlushed?: () => void): void;
  /** Ends this direction after all written messages. */
  end(): void;
  /** Ends both directions at once. Only a server can send the reason. No event follows. */
  abort(reason: Refusal): void;
  /** Delivers no messages until `resume`. The other side stops sending when its window is used up. */
  pause(): void;
  resume(): void;
  /** Multiplies the time between pings, and the time for their answers, by a whole number. 1 restores them. */
  slowPings(factor: number): void;
}
