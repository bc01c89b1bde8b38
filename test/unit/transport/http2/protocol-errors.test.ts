/** Clients that violate the protocol. RFC 9113 defines which errors end the connection and which only a stream. */

import { connect } from "node:net";
import { Metadata } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { openChannel } from "../../../../src/transport/channel.ts";
import { insecure } from "../../../../src/transport/access/credentials.ts";
import {
  errorCode,
  flag,
  frameOf,
  frameType,
  headerFrames,
  largestWindow,
  numberFrame,
  preface,
  setting,
  settingsFrame,
} from "../../../../src/transport/http2/frames.ts";
import { type Field, headerBlock } from "../../../../src/transport/http2/header-block.ts";
import { kvMethods, vmMethods } from "../../../../src/transport/messages.generated.ts";
import { handlersOf, startServer, until } from "../loopback.ts";
import { rawClient, requestFields } from "./raw-client.ts";

/**
 * Starts a server. Calls of `Put` are answered; those of `Get` and sessions never are. grpc-js handles `Logs`, which
 * never answers either.
 */
async function served(): Promise<string> {
  const never = (): Promise<never> => new Promise(() => {});
  const logs = async function* (): AsyncGenerator<never> {
    yield await never();
  };
  return (
    await startServer(
      handlersOf({
        kv: { put: () => Promise.resolve({}), get: never, session: () => ({ request: () => {}, ended: () => {} }) },
        vm: { logs },
      }),
    )
  ).address;
}

const open = (stream: number, path: string, last = 0, more: readonly Field[] = []): Buffer =>
  headerFrames(stream, last, headerBlock([...requestFields(path), ...more]));
const waiting = (stream: number): Buffer => open(stream, kvMethods.get.path);
const relayed = (stream: number): Buffer => open(stream, vmMethods.logs.path);
const message = (stream: number, last = flag.endStream): Buffer =>
  frameOf(frameType.data, last, stream, Buffer.alloc(5));
const put = (stream: number): Buffer => Buffer.concat([open(stream, kvMethods.put.path), message(stream)]);
const bytes = (length: number): Buffer => Buffer.alloc(length);

test.each([
  ["DATA on stream 0", "6.1", errorCode.protocol, [frameOf(frameType.data, 0, 0, bytes(5))]],
  ["DATA on a stream that was never opened", "5.1", errorCode.protocol, [frameOf(frameType.data, 0, 5, bytes(5))]],
  [
    "HEADERS on a stream that has ended",
    "5.1.1",
    errorCode.protocol,
    [open(1, "/nobody", flag.endStream), open(1, kvMethods.put.path)],
  ],
  ["HEADERS on stream 0", "6.2", errorCode.protocol, [open(0, kvMethods.put.path, flag.endStream)]],
  [
    "HEADERS too short for their priority",
    "6.2",
    errorCode.frameSize,
    [frameOf(frameType.headers, flag.endHeaders | flag.priority, 1, bytes(4))],
  ],
  ["PRIORITY on stream 0", "6.3", errorCode.protocol, [frameOf(frameType.priority, 0, 0, bytes(5))]],
  ["RST_STREAM on stream 0", "6.4", errorCode.protocol, [numberFrame(frameType.reset, 0, errorCode.cancel)]],
  [
    "RST_STREAM on a stream that was never opened",
    "6.4",
    errorCode.protocol,
    [numberFrame(frameType.reset, 1, errorCode.cancel)],
  ],
  ["RST_STREAM of 3 bytes", "6.4", errorCode.frameSize, [waiting(1), frameOf(frameType.reset, 0, 1, bytes(3))]],
  ["SETTINGS on a stream", "6.5", errorCode.protocol, [frameOf(frameType.settings, 0, 1)]],
  ["SETTINGS of 5 bytes", "6.5", errorCode.frameSize, [frameOf(frameType.settings, 0, 0, bytes(5))]],
  [
    "an acknowledgement of SETTINGS that has settings",
    "6.5",
    errorCode.frameSize,
    [frameOf(frameType.settings, flag.ack, 0, bytes(6))],
  ],
  ["ENABLE_PUSH of 2", "6.5.2", errorCode.protocol, [settingsFrame([[setting.enablePush, 2]])]],
  ["MAX_FRAME_SIZE of 2^24", "6.5.2", errorCode.protocol, [settingsFrame([[setting.maxFrameSize, 2 ** 24]])]],
  [
    "PUSH_PROMISE of a client",
    "8.4",
    errorCode.protocol,
    [waiting(1), frameOf(frameType.pushPromise, flag.endHeaders, 1, bytes(4))],
  ],
  ["PING of 6 bytes", "6.7", errorCode.frameSize, [frameOf(frameType.ping, 0, 0, bytes(6))]],
  ["PING on a stream", "6.7", errorCode.protocol, [frameOf(frameType.ping, 0, 1, bytes(8))]],
  ["GOAWAY on a stream", "6.8", errorCode.protocol, [frameOf(frameType.goAway, 0, 1, bytes(8))]],
  ["GOAWAY of 4 bytes", "6.8", errorCode.frameSize, [frameOf(frameType.goAway, 0, 0, bytes(4))]],
  ["WINDOW_UPDATE of 0 for the connection", "6.9", errorCode.protocol, [numberFrame(frameType.windowUpdate, 0, 0)]],
  ["WINDOW_UPDATE of 5 bytes", "6.9", errorCode.frameSize, [frameOf(frameType.windowUpdate, 0, 0, bytes(5))]],
  [
    "WINDOW_UPDATE on a stream that was never opened",
    "5.1",
    errorCode.protocol,
    [numberFrame(frameType.windowUpdate, 1, 1)],
  ],
  [
    "a window of the connection beyond 2^31-1",
    "6.9.1",
    errorCode.flowControl,
    [numberFrame(frameType.windowUpdate, 0, largestWindow)],
  ],
  [
    "SETTINGS that take the window of a stream beyond 2^31-1",
    "6.9.2",
    errorCode.flowControl,
    [
      waiting(1),
      numberFrame(frameType.windowUpdate, 1, 100_000),
      settingsFrame([[setting.initialWindowSize, largestWindow]]),
    ],
  ],
])("%s ends the connection (RFC 9113, %s)", async (_what, _section, code, frames) => {
  const { send, answers, closed } = rawClient(await served());
  send(...frames);
  await until(() => expect(closed()).toBe(true));
  expect(answers.find(({ type }) => type === frameType.goAway)?.payload.readUInt32BE(4)).toBe(code);
});

test.each([
  ["WINDOW_UPDATE of 0", "6.9", errorCode.protocol, [waiting(1), numberFrame(frameType.windowUpdate, 1, 0)]],
  [
    "WINDOW_UPDATE of 0 for a call that grpc-js serves",
    "6.9",
    errorCode.protocol,
    [relayed(1), numberFrame(frameType.windowUpdate, 1, 0)],
  ],
  [
    "a window beyond 2^31-1",
    "6.9.1",
    errorCode.flowControl,
    [waiting(1), numberFrame(frameType.windowUpdate, 1, largestWindow)],
  ],
  [
    "a window beyond 2^31-1 for a call that grpc-js serves",
    "6.9.1",
    errorCode.flowControl,
    [relayed(1), numberFrame(frameType.windowUpdate, 1, largestWindow)],
  ],
  ["PRIORITY of 4 bytes", "6.3", errorCode.frameSize, [waiting(1), frameOf(frameType.priority, 0, 1, bytes(4))]],
  ["DATA behind the end of the request", "5.1", errorCode.streamClosed, [waiting(1), message(1), message(1)]],
  [
    "DATA behind the end of the request for a call that grpc-js serves",
    "5.1",
    errorCode.streamClosed,
    [relayed(1), message(1), message(1)],
  ],
  [
    "HEADERS behind the end of the request",
    "5.1",
    errorCode.streamClosed,
    [waiting(1), message(1), open(1, "/", flag.endStream)],
  ],
  ["a second HEADERS that does not end the request", "8.1", errorCode.protocol, [waiting(1), waiting(1)]],
])("%s ends the stream only (RFC 9113, %s)", async (_what, _section, code, frames) => {
  const { send, answers, statusOf, closed } = rawClient(await served());
  send(relayed(99), message(99), ...frames.map((frame) => shifted(frame)), put(103));
  await until(() => expect(statusOf(103)).toBe("0"));
  const resets = (): readonly unknown[] =>
    answers
      .filter(({ type }) => type === frameType.reset)
      .map(({ stream, payload }) => [stream, payload.readUInt32BE(0)]);
  await until(() => expect(resets()).toEqual([[101, code]]));
  expect([closed(), answers.some(({ type }) => type === frameType.goAway)]).toEqual([false, false]);
});

/** Moves the frames from stream 1 to stream 101, after a call that must not be affected. */
function shifted(frame: Buffer): Buffer {
  const copy = Buffer.from(frame);
  for (let at = 0; at < copy.length; at += 9 + copy.readUIntBE(at, 3))
    copy.writeUInt32BE(100 + copy.readUInt32BE(at + 5), at + 5);
  return copy;
}

test("the server does not answer RST_STREAM with RST_STREAM (RFC 9113, 5.4.2)", async () => {
  const { send, answers, statusOf } = rawClient(await served());
  send(open(1, kvMethods.session.path), numberFrame(frameType.reset, 1, errorCode.cancel), put(3));
  await until(() => expect(statusOf(3)).toBe("0"));
  expect(answers.filter(({ type }) => type === frameType.reset)).toEqual([]);
});

test("unknown frames and settings are ignored (RFC 9113, 5.5)", async () => {
  const { send, statusOf } = rawClient(await served());
  send(frameOf(0xbb, 0xff, 7, bytes(20)), settingsFrame([[0xbbbb, 1]]), put(1));
  await until(() => expect(statusOf(1)).toBe("0"));
});

test("a connection that does not begin with SETTINGS ends (RFC 9113, 3.4)", async () => {
  const socket = connect(Number((await served()).split(":")[1]), "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  const closed = new Promise((resolve) =>
    socket
      .on("close", resolve)
      .on("error", () => {})
      .resume(),
  );
  socket.write(Buffer.concat([preface, frameOf(frameType.ping, 0, 0, bytes(8))]));
  await closed;
});

test.each([15, 40, 200])(
  "a call with %i KiB of metadata gets an answer, and does not affect other calls of its connection",
  async (kib) => {
    const client = openChannel(await served(), insecure);
    onTestFinished(() => client.close());
    const call = (metadata: Metadata): Promise<unknown> => {
      const { path, requestSerialize, responseDeserialize } = kvMethods.put;
      return new Promise((resolve) =>
        client.makeUnaryRequest(path, requestSerialize, responseDeserialize, {}, metadata, {}, (error) =>
          resolve(error ?? "done"),
        ),
      );
    };
    const large = new Metadata();
    for (let at = 0; at < kib; at++) large.add(`x-${at}`, "v".repeat(950));
    const refused = { code: 8, details: expect.stringMatching(/metadata.* 16384 bytes/) };
    const outcomes = await Promise.all([call(new Metadata()), call(large), call(new Metadata())]);
    expect(outcomes).toMatchObject(["done", kib === 15 ? "done" : refused, "done"]);
  },
);

test.each([
  "GET / HTTP/1.1\r\nhost: x\r\n\r\n",
  "POST /blixard.v1.Kv/Get HTTP/1.1\r\nhost: x\r\ncontent-length: 2\r\n\r\n{}",
])("an HTTP/1.1 client gets an error that names gRPC: %j", async (request) => {
  const answer = await new Promise<string>((resolve, reject) => {
    served().then((address) => {
      let text = "";
      const socket = connect(Number(address.split(":")[1]), "127.0.0.1");
      socket
        .on("data", (piece) => (text += piece.toString("latin1")))
        .on("error", reject)
        .on("end", () => resolve(text));
      // Sent in two pieces, as by a slow client.
      socket.write(request.slice(0, 1), () => setImmediate(() => socket.write(request.slice(1))));
    }, reject);
  });
  const [head = "", body = ""] = answer.split("\r\n\r\n");
  expect(head).toMatch(/^HTTP\/1\.1 505 HTTP Version Not Supported\r\n/);
  expect(head).toContain(`content-length: ${body.length}`);
  expect(body).toContain("gRPC");
});
