/** An HTTP/2 client that sends raw frames, which may be invalid, and can close the connection at any time. */

import { type Socket, connect } from "node:net";
import { onTestFinished } from "vitest";
import { insecure, openSocket } from "../../../../src/transport/access/credentials.ts";
import { FrameReader, frameType, preface, settingsFrame } from "../../../../src/transport/http2/frames.ts";
import { type Field, HeaderReader } from "../../../../src/transport/http2/header-block.ts";
import type { Security } from "../../../../src/transport/access/security.ts";

interface Answer {
  readonly type: number;
  readonly stream: number;
  readonly payload: Buffer;
}

export interface RawClient {
  readonly socket: Socket;
  readonly answers: readonly Answer[];
  /** Returns the value of a header or trailer on this stream. */
  readonly fieldOf: (stream: number, name: string) => string | undefined;
  readonly statusOf: (stream: number) => string | undefined;
  readonly closed: () => boolean;
  send(...frames: readonly Buffer[]): void;
}

/** `address`: host:port, or the path of a Unix socket. */
export function rawClient(address: string, security: Security = insecure): RawClient {
  const port = Number(address.split(":")[1]);
  const socket = address.startsWith("/") ? connect(address) : openSocket(security, { host: "127.0.0.1", port });
  onTestFinished(() => void socket.destroy());
  const answers: Answer[] = [];
  const reader = new FrameReader((type, _flags, stream, bytes, at, end) =>
    answers.push({ type, stream, payload: Buffer.from(bytes.subarray(at, end)) }),
  );
  let closed = false;
  socket
    .on("error", () => {})
    .on("close", () => (closed = true))
    .on("data", (bytes: Buffer) => reader.read(bytes));
  socket.write(Buffer.concat([preface, settingsFrame([])]));
  const fieldOf = (stream: number, field: string): string | undefined => {
    const blocks = answers.filter((answer) => answer.stream === stream && answer.type === frameType.headers);
    return blocks.flatMap(({ payload }) => new HeaderReader().read(payload).fields).find(({ name }) => name === field)
      ?.value;
  };
  const statusOf = (stream: number): string | undefined => fieldOf(stream, "grpc-status");
  return {
    socket,
    answers,
    fieldOf,
    statusOf,
    closed: () => closed,
    send: (...frames) => void socket.write(Buffer.concat(frames)),
  };
}

/** The headers of a gRPC request. */
export const requestFields = (path: string): readonly Field[] => [
  { name: ":method", value: "POST" },
  { name: ":scheme", value: "http" },
  { name: ":path", value: path },
  { name: ":authority", value: "test" },
  { name: "content-type", value: "application/grpc" },
];
