/**
 * One bidirectional stream to a peer, opened by either side. It exchanges Hello messages, then delivers frames.
 * `PeerLink` decides which stream to use.
 */

import { status } from "@grpc/grpc-js";
import type { NodeId } from "../../core/raft/message.ts";
import type { MessageStream, Refusal as StreamRefusal, StreamEvents } from "../http2/message-stream.ts";
import { type Hello, type PeerFrame, readPeerFrame, writePeerFrame } from "../messages.generated.ts";
import { type Init, decode, encode } from "../wire.ts";
import { WireError } from "../wire-buffer.ts";

/** `dialled`: this node opened the stream. `accepted`: the peer did. */
export type Side = "dialled" | "accepted";

/** The end of a stream. `graceful`: the other side ended it normally, and all its messages have arrived. */
export interface StreamEnd {
  readonly graceful: boolean;
  /** The other side rejected this node. */
  readonly refused: boolean;
  /** The other side does not know the key of this node, or does not allow it the call. */
  readonly denied: boolean;
  readonly reason: string;
  /** The connection was refused: the peer's machine is up, but no process listens at the address. */
  readonly nobodyListens: boolean;
}

export interface PeerStreamEvents {
  /** Called with the other side's Hello. Throws `Refusal` to reject it. */
  hello(stream: PeerStream, hello: Hello): void;
  /** Called with every later frame, in order. Throws `WireError` if the frame is invalid. */
  frame(stream: PeerStream, frame: PeerFrame): void;
  ended(stream: PeerStream, end: StreamEnd): void;
  /** The other side sent an invalid frame; the stream is closed. */
  malformed(stream: PeerStream, reason: string): void;
}

/** Rejects a Hello. `message` is sent to the other side. */
export class Refusal extends Error {
  override readonly name = "Refusal";
}

export class PeerStream implements StreamEvents {
  readonly side: Side;
  readonly call: MessageStream;
  /** Id of the peer, known after its Hello. */
  peer: NodeId | undefined;
  /** Identifies the daemon of the peer, known after its Hello. */
  instance: string | undefined;
  readonly #events: PeerStreamEvents;
  #over = false;

  constructor(call: MessageStream, side: Side, events: PeerStreamEvents) {
    this.call = call;
    this.side = side;
    this.#events = events;
    call.listen(this);
  }

  sendHello(hello: Init<Hello>): void {
    this.call.write(encode(writePeerFrame, { frame: { kind: "hello", value: hello } }));
  }

  /** Ends this direction after all written messages. */
  retire(): void {
    this.call.end();
  }

  /** Closes the stream at once. Only the side that accepted the stream can send the status and the reason. */
  abort(code: status, reason: string): void {
    if (this.#over) return;
    this.#finish(false, reason);
    this.call.abort({ code, details: reason });
  }

  ended(): void {
    if (this.side === "accepted") this.call.end();
    this.#finish(true, "the peer ended the stream");
  }

  failed({ code, details, nobodyListens = false }: StreamRefusal): void {
    this.#finish(false, details, code, nobodyListens);
  }

  message(bytes: Buffer): void {
    if (this.#over) return;
    try {
      const frame = decode(readPeerFrame, bytes);
      this.#handle(frame);
      for (const further of frame.more) {
        if (this.#over) return;
        this.#handle(further);
      }
    } catch (error) {
      if (error instanceof Refusal) this.abort(status.FAILED_PRECONDITION, error.message);
      else if (error instanceof WireError) {
        this.#events.malformed(this, error.message);
        this.abort(status.INVALID_ARGUMENT, error.message);
      } else throw error;
    }
  }

  /** Reports the end of the stream once; no event follows. */
  #finish(graceful: boolean, reason: string, code = status.OK, nobodyListens = false): void {
    if (this.#over) return;
    this.#over = true;
    const refused = code === status.FAILED_PRECONDITION;
    const denied = code === status.UNAUTHENTICATED || code === status.PERMISSION_DENIED;
    this.#events.ended(this, { graceful, refused, denied, reason, nobodyListens });
  }

  #handle(frame: PeerFrame): void {
    if (frame.frame === null) throw new WireError("a frame is empty or of a kind that this version does not know");
    if (this.peer !== undefined) return this.#events.frame(this, frame);
    if (frame.frame.kind !== "hello") throw new WireError("a peer sends before it greets");
    this.instance = instanceOf(frame.frame.value);
    this.#events.hello(this, frame.frame.value);
    this.peer = frame.frame.value.nodeId;
  }
}

/** Older releases send no `instance`, only their `incarnation`. */
function instanceOf({ instance, incarnation }: Hello): string {
  return instance || `start ${incarnation}`;
}
