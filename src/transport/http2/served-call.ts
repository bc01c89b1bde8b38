/** Interfaces between a connection and the calls that it serves, and the frames that all responses share. */

import type { Caller } from "../access/caller.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { flag, frameOf, frameType, headBytes } from "./frames.ts";
import { type Field, headerBlock } from "./header-block.ts";
import type { Refusal } from "./message-stream.ts";

/** The connection of a call. */
export interface CallConnection {
  readonly writer: FrameWriter;
  /** The address of the client. */
  readonly remote: string;
  readonly caller: Caller;
  /** Requests that handlers are working on, including those that the client has cancelled. */
  working: number;
  /** Seconds between pings. The client's silence timeout is multiplied by the same number. */
  pingEveryS: number;
  /** Upper limit for the size of a request. */
  readonly largestRequest: number;
  /** Must be called when `bufferedBytes` of a call has changed. */
  count(call: ServedCall): void;
  /** The call was answered, refused or cancelled and sends nothing more. */
  finished(call: ServedCall): void;
}

export interface ServedCall {
  readonly stream: number;
  /** Milliseconds since the epoch, as `Date.now` returns. */
  readonly deadline: number;
  /** Received bytes that are held in memory and not yet passed to a handler. */
  readonly bufferedBytes: number;
  /** The part of `bufferedBytes` that the connection has counted. Only the connection changes it. */
  counted: number;
  /** The client has ended its side of the stream. */
  ended: boolean;
  /** Processes received data. Returns a refusal if the call must end. */
  receive(piece: Buffer): Refusal | undefined;
  /** Returns the flow-control window for `bytes` of received data, so that the client can send more. */
  returnWindow(bytes: number): void;
  /** Called when the client ends its side of the stream. */
  requestEnded(): void;
  /**
   * The client extends the window of this stream by `bytes`. Throws `StreamError` if the window exceeds the protocol's
   * limit.
   */
  widen(bytes: number): void;
  /** Ends the call with a status other than OK. */
  refuse(reason: Refusal): void;
  /** Ends the call without a status, because the client has cancelled it or has disconnected. */
  cancel(): void;
  /** Called when the deadline has passed. */
  expire(): void;
}

const answerFields: readonly Field[] = [
  { name: ":status", value: "200" },
  { name: "content-type", value: "application/grpc+proto" },
];

/**
 * Frames for the headers of every response and for the trailers of a successful one. `withStream` inserts the stream's
 * number.
 */
export const answerHead = frameOf(frameType.headers, flag.endHeaders, 0, headerBlock(answerFields));
export const goodEnd = frameOf(
  frameType.headers,
  flag.endHeaders | flag.endStream,
  0,
  headerBlock([{ name: "grpc-status", value: "0" }]),
);

/** Header block of a response that ends with an error. `begun`: the response headers were already sent. */
export function statusBlock({ code, details, metadata }: Refusal, begun: boolean): Buffer {
  const fields = [
    { name: "grpc-status", value: String(code) },
    { name: "grpc-message", value: encodeURI(Buffer.from(details).toString()) },
  ];
  for (const [name, value] of Object.entries(metadata?.toHttp2Headers() ?? {})) {
    for (const one of Array.isArray(value) ? value : [value]) fields.push({ name, value: String(one) });
  }
  return headerBlock(begun ? fields : [...answerFields, ...fields]);
}

export function withStream(frame: Buffer, stream: number): Buffer {
  const copy = Buffer.from(frame);
  copy.writeUInt32BE(stream, headBytes - 4);
  return copy;
}
