import { type ClientHttp2Session, type SecureClientSessionOptions, connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { Client, Metadata, type ServiceError, compressionAlgorithms, credentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { openChannel } from "../../../../src/transport/channel.ts";
import { connectClient } from "../../../../src/transport/client.ts";
import { insecure } from "../../../../src/transport/access/credentials.ts";
import {
  errorCode,
  flag,
  frameOf,
  frameType,
  headerFrames,
  numberFrame,
} from "../../../../src/transport/http2/frames.ts";
import { type Field, headerBlock } from "../../../../src/transport/http2/header-block.ts";
import { kvMethods, peerMethods } from "../../../../src/transport/messages.generated.ts";
import type { ServiceHandlers } from "../../../../src/transport/service.ts";
import { handlersOf, startServer, until } from "../loopback.ts";
import { sampleBytes } from "../../../seeds.ts";
import { rawClient, requestFields } from "./raw-client.ts";

type Kv = Partial<ServiceHandlers["kv"]>;
const served = async (kv: Kv): Promise<string> => (await startServer(handlersOf({ kv }))).address;
const never = (): Promise<never> => new Promise(() => {});
const value = (length: number): Kv => ({
  get: ({ key }) => Promise.resolve({ item: { key, value: "v".repeat(length) } }),
});

/** Calls `Put` and returns its error, or the status. */
function put(
  client: Client,
  request: { readonly key: string; readonly value?: string },
): Promise<ServiceError | number> {
  const { path, requestSerialize, responseDeserialize } = kvMethods.put;
  return new Promise((resolve) => {
    client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      new Metadata(),
      { deadline: Date.now() + 25_000 },
      (error, answer) => resolve(error ?? answer?.index ?? 0),
    );
  });
}

test("a client of grpc-js gets answers and errors unchanged", async () => {
  const address = await served({
    put: ({ key, value: text }) =>
      key === ""
        ? Promise.reject(new UserError("CONFLICT", "schon da: ü", { node: "n1" }))
        : Promise.resolve({ index: text.length }),
  });
  const client = openChannel(address, insecure);
  onTestFinished(() => client.close());
  expect(await put(client, { key: "k", value: "v".repeat(3e6) })).toBe(3e6);
  const refused = (await put(client, { key: "" })) as ServiceError;
  expect([refused.code, refused.details]).toEqual([10, "schon da: ü"]);
  expect(JSON.parse(String(refused.metadata.get("blixard-error-bin")[0]))).toMatchObject({
    code: "CONFLICT",
    node: "n1",
  });
});

test("compressed requests are decompressed, also many at once", async () => {
  const client = new Client(
    `ipv4:${await served({ put: ({ value: text }) => Promise.resolve({ index: text.length }) })}`,
    credentials.createInsecure(),
    {
      "grpc.default_compression_algorithm": compressionAlgorithms.gzip,
    },
  );
  onTestFinished(() => client.close());
  const text = sampleBytes(150_000).toString("hex");
  expect(await Promise.all(Array.from({ length: 20 }, () => put(client, { key: "k", value: text })))).toEqual(
    Array(20).fill(300_000),
  );
});

test("calls and streams share a connection without blocking each other", async () => {
  const { address } = await startServer(
    handlersOf({
      kv: value(100_000),
      vm: {
        async *logs({ tail }) {
          for (let line = 0; line < tail; line++) yield { text: Buffer.alloc(10_000, line) };
        },
      },
    }),
  );
  const client = connectClient(address, { timeoutMs: 25_000 });
  onTestFinished(() => client.close());
  const calls = Array.from({ length: 50 }, (_, at) => client.kv.get({ key: String(at) }));
  let bytes = 0;
  for await (const { text } of client.vm.logs({ tail: 500 })) {
    bytes += text.length;
    if (bytes % 1e6 === 0) calls.push(client.kv.get({ key: String(calls.length) }));
  }
  expect(bytes).toBe(5e6);
  expect((await Promise.all(calls)).map(({ item }) => item?.key)).toEqual(calls.map((_, at) => String(at)));
});

function http2Session(address: string, options: SecureClientSessionOptions): ClientHttp2Session {
  const session = connectHttp2(`http://${address}`, options);
  onTestFinished(() => session.destroy());
  return session;
}

/** Calls `Get` and returns the length and the status of its answer. */
function get(session: ClientHttp2Session): Promise<readonly [bytes: number, status: unknown]> {
  const stream = session.request({
    ":method": "POST",
    ":path": kvMethods.get.path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  const message = kvMethods.get.requestSerialize({ key: "k" });
  stream.end(Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]));
  return new Promise((resolve, reject) => {
    let bytes = 0;
    stream
      .on("error", reject)
      .on("data", (piece: Buffer) => (bytes += piece.length))
      .on("trailers", (trailers) => resolve([bytes, trailers["grpc-status"]]));
  });
}

test("a client with a small flow-control window and no header table gets large answers", async () => {
  const address = await served(value(300_000));
  const session = http2Session(address, { settings: { initialWindowSize: 1000, headerTableSize: 0 } });
  const answers = await Promise.all(Array.from({ length: 10 }, () => get(session)));
  for (const [bytes, code] of answers) expect([bytes > 300_000, code]).toEqual([true, "0"]);
});

const open = (stream: number, more: readonly Field[] = []): Buffer =>
  headerFrames(stream, 0, headerBlock([...requestFields(kvMethods.put.path), ...more]));
const emptyMessage = Buffer.alloc(5);
const whole = (stream: number): Buffer => frameOf(frameType.data, flag.endStream, stream, emptyMessage);

test("a request in padded frames of one byte, followed by trailers, is accepted", async () => {
  const handler = vi.fn<ServiceHandlers["kv"]["put"]>(() => Promise.resolve({}));
  const { send, statusOf } = rawClient(await served({ put: handler }));
  const message = kvMethods.put.requestSerialize({ key: "k", value: "v" });
  const bytes = Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]);
  const pieces = [...bytes].map((byte) => frameOf(frameType.data, flag.padded, 1, Buffer.from([2, byte, 0, 0])));
  send(open(1), ...pieces, headerFrames(1, flag.endStream, headerBlock([{ name: "x", value: "y" }])));
  await until(() => expect(statusOf(1)).toBe("0"));
  expect(handler.mock.calls[0]?.[0]).toMatchObject({ key: "k", value: "v" });
});

test("the server ends a call at its deadline and aborts its handler", async () => {
  let signal: AbortSignal | undefined;
  const { send, statusOf } = rawClient(await served({ put: (_, context) => ((signal = context.signal), never()) }));
  send(open(1, [{ name: "grpc-timeout", value: "50m" }]), whole(1));
  await until(() => expect([statusOf(1), signal?.aborted]).toEqual(["4", true]));
});

test("a request with a message that is too large, wrongly compressed, truncated or repeated is refused", async () => {
  const { send, statusOf, answers } = rawClient(await served({ put: never }));
  send(open(1), frameOf(frameType.data, 0, 1, Buffer.from([0, 0, 0x40, 0, 1])));
  await until(() => expect(statusOf(1)).toBe("8"));
  expect(answers.some(({ type, stream }) => type === frameType.reset && stream === 1)).toBe(true);
  send(
    open(3),
    frameOf(frameType.data, 0, 3, Buffer.from([1, 0, 0, 0, 0])),
    open(5),
    frameOf(frameType.data, flag.endStream, 5, Buffer.from([0, 0, 0, 0, 9])),
  );
  send(open(7), frameOf(frameType.data, 0, 7, Buffer.alloc(10)));
  await until(() => expect([statusOf(3), statusOf(5), statusOf(7)]).toEqual(["13", "12", "12"]));
});

test("a client that resets its calls at once can occupy at most 4,096 handlers", async () => {
  let calls = 0;
  const { send, answers } = rawClient(await served({ put: () => ((calls += 1), never()) }));
  for (let stream = 1; stream < 10_000; stream += 2)
    send(open(stream), whole(stream), numberFrame(frameType.reset, stream, errorCode.cancel));
  await until(() =>
    expect(
      answers.filter(({ type, payload }) => type === frameType.reset && payload[3] === errorCode.refusedStream),
    ).toHaveLength(904),
  );
  expect(calls).toBe(4096);
});

const continuation = (stream: number): Buffer => frameOf(frameType.continuation, 0, stream, Buffer.alloc(10_000));

test.each([
  ["a frame above the limit", errorCode.frameSize, [Buffer.from([1, 0, 0, 0, 0, 0, 0, 0, 1])]],
  [
    "headers without an end",
    errorCode.calm,
    [frameOf(frameType.headers, 0, 1, Buffer.alloc(10_000)), ...Array.from({ length: 30 }, () => continuation(1))],
  ],
  [
    "a frame within headers",
    errorCode.protocol,
    [frameOf(frameType.headers, 0, 1), frameOf(frameType.ping, 0, 0, Buffer.alloc(8))],
  ],
  [
    "an invalid header block",
    errorCode.compression,
    [frameOf(frameType.headers, flag.endHeaders, 1, Buffer.from([0xff]))],
  ],
  ["a CONTINUATION frame without HEADERS", errorCode.protocol, [continuation(1)]],
  ["a stream with an even number", errorCode.protocol, [open(2)]],
  ["more padding than data", errorCode.protocol, [open(1), frameOf(frameType.data, flag.padded, 1, Buffer.from([9]))]],
  ["a window beyond 2^31", errorCode.flowControl, [numberFrame(frameType.windowUpdate, 0, 2 ** 31 - 1)]],
])("%s ends the connection with its error code", async (_what, code, frames) => {
  const { send, answers, closed } = rawClient(await served({ put: never }));
  send(...frames);
  await until(() => expect(closed()).toBe(true));
  expect(answers.find(({ type }) => type === frameType.goAway)?.payload.readUInt32BE(4)).toBe(code);
});

test("an internal error ends only the connection that caused it, and is reported", async () => {
  const { address, server, reports } = await startServer(handlersOf({ kv: { put: () => Promise.resolve({}) } }));
  const connect = (): never => {
    throw new Error("bug");
  };
  server.servePeers({ connect, pullSnapshot: () => {} });
  const first = rawClient(address);
  first.send(headerFrames(1, 0, headerBlock(requestFields(peerMethods.connect.path))));
  await until(() => expect(first.closed()).toBe(true));
  expect(first.answers.find(({ type }) => type === frameType.goAway)?.payload.readUInt32BE(4)).toBe(errorCode.internal);
  expect(reports).toMatchObject([{ error: { message: "bug" } }]);
  const { send, statusOf } = rawClient(address);
  send(open(1), whole(1));
  await until(() => expect(statusOf(1)).toBe("0"));
});

test("a connection with another protocol than HTTP/2 is closed", async () => {
  const address = await served({});
  const socket = connect(Number(address.split(":")[1]), "127.0.0.1");
  const closed = new Promise((resolve) =>
    socket
      .on("close", resolve)
      .on("error", () => {})
      .resume(),
  );
  socket.write("GET / HTTP/1.1\r\nhost: x\r\n\r\n");
  await closed;
});

test("a daemon that stops refuses new calls, answers those in progress, and then closes its connections", async () => {
  let answer: (response: { readonly index: number }) => void = () => {};
  const { address, server } = await startServer(
    handlersOf({ kv: { put: () => new Promise((resolve) => (answer = resolve)) } }),
  );
  const { send, statusOf, answers, closed } = rawClient(address);
  const silent = connect(Number(address.split(":")[1]), "127.0.0.1").on("error", () => {});
  onTestFinished(() => void silent.destroy());
  send(open(1), whole(1));
  await until(() => expect(answers.some(({ type }) => type === frameType.settings)).toBe(true));
  const stopped = server.close(20_000);
  await until(() => expect(answers.some(({ type }) => type === frameType.goAway)).toBe(true));
  send(open(3), whole(3));
  await until(() => expect(answers.some(({ type, stream }) => type === frameType.reset && stream === 3)).toBe(true));
  expect([statusOf(1), closed()]).toEqual([undefined, false]);
  answer({ index: 1 });
  await stopped;
  await until(() => expect([statusOf(1), closed()]).toEqual(["0", true]));
}, 15_000);

const nobody = "/blixard.v1.Kv/FromTheFuture";
const page: readonly Field[] = [
  { name: ":method", value: "GET" },
  { name: ":scheme", value: "http" },
  { name: ":path", value: "/" },
  { name: ":authority", value: "x" },
];

test("an unknown method and a request that is not gRPC are refused, also if the client cancels them at once", async () => {
  const { send, fieldOf, statusOf } = rawClient(await served({ put: () => Promise.resolve({}) }));
  const begin = (stream: number, fields: readonly Field[], last: number): Buffer =>
    headerFrames(stream, last, headerBlock(fields));
  const cancel = (stream: number): Buffer => numberFrame(frameType.reset, stream, errorCode.cancel);
  send(begin(1, requestFields(nobody), 0), whole(1), cancel(1), begin(3, page, flag.endStream), cancel(3));
  send(begin(5, requestFields(nobody), 0), whole(5), begin(7, page, flag.endStream), open(9), whole(9));
  await until(() => expect([statusOf(5), fieldOf(7, ":status"), statusOf(9)]).toEqual(["12", "415", "0"]));
  expect(decodeURI(fieldOf(5, "grpc-message") ?? "")).toBe(`The server does not implement the method ${nobody}`);
});
