import { type AddressInfo, connect, createServer } from "node:net";
import {
  Client,
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServiceDefinition,
  credentials,
  status,
} from "@grpc/grpc-js";
import { fc, test as property } from "@fast-check/vitest";
import { expect, onTestFinished, test } from "vitest";
import { parseAddress } from "../../../../src/transport/address.ts";
import { insecure } from "../../../../src/transport/access/credentials.ts";
import { type Dial, DialledStream } from "../../../../src/transport/http2/dialled-stream.ts";
import {
  FrameReader,
  frameType,
  headerFrames,
  numberFrame,
  preface,
  setting,
  settingsFrame,
} from "../../../../src/transport/http2/frames.ts";
import { headerBlock } from "../../../../src/transport/http2/header-block.ts";
import { MessageReader } from "../../../../src/transport/http2/message-reader.ts";
import type { MessageStream, Refusal, StreamEvents } from "../../../../src/transport/http2/message-stream.ts";
import { peerMethods } from "../../../../src/transport/messages.generated.ts";
import { handlersOf, startRelay, startServer, until } from "../loopback.ts";

const { path } = peerMethods.connect;
const asIs = (bytes: Buffer): Buffer => bytes;
const sizes = [0, 1, 16_378, 16_379, 16_380, 70_000, 4 * 1024 * 1024, 5, 300_000];
const messages = sizes.map((size, at) => Buffer.alloc(size, at + 1));

interface RecordedEvents extends StreamEvents {
  readonly messages: Buffer[];
  readonly ends: ("ended" | Refusal)[];
}

function listener(onMessage: (message: Buffer) => void = () => {}): RecordedEvents {
  const recorded: RecordedEvents = {
    messages: [],
    ends: [],
    message(bytes) {
      recorded.messages.push(bytes);
      onMessage(bytes);
    },
    ended: () => recorded.ends.push("ended"),
    failed: (reason) => recorded.ends.push(reason),
  };
  return recorded;
}

function dial(
  address: string,
  events: StreamEvents,
  silenceMs = 5_000,
  options: Pick<Dial, "readBytes"> = {},
): DialledStream {
  const stream = new DialledStream({ address: parseAddress(address), security: insecure, path, silenceMs, ...options });
  stream.listen(events);
  onTestFinished(() => stream.abort());
  return stream;
}

/** Starts our server, which calls `open` for each stream. */
async function serve(open: (stream: MessageStream) => void): Promise<string> {
  const { server, address } = await startServer(handlersOf({}));
  server.servePeers({ connect: open, pullSnapshot: () => {} });
  return address;
}

const echo = (stream: MessageStream): void =>
  stream.listen({ message: (bytes) => stream.write(bytes), ended: () => stream.end(), failed: () => {} });

/** Starts a server of grpc-js with the same method. */
async function serveByLibrary(open: (call: ServerDuplexStream<Buffer, Buffer>) => void): Promise<string> {
  const server = new Server();
  const codec = {
    requestSerialize: asIs,
    requestDeserialize: asIs,
    responseSerialize: asIs,
    responseDeserialize: asIs,
  };
  server.addService({ connect: { path, requestStream: true, responseStream: true, ...codec } } as ServiceDefinition, {
    connect: open,
  });
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    ),
  );
  onTestFinished(() => server.forceShutdown());
  return `127.0.0.1:${port}`;
}

const echoByLibrary = (call: ServerDuplexStream<Buffer, Buffer>): void =>
  void call.on("data", (bytes) => call.write(bytes)).on("end", () => call.end());

test.each([
  ["this implementation", () => serve(echo)],
  ["grpc-js", () => serveByLibrary(echoByLibrary)],
])("a server of %s returns messages of all sizes unchanged and in order", async (_name, start) => {
  const recorded = listener();
  const stream = dial(await start(), recorded);
  for (const message of messages) stream.write(message);
  stream.end();
  await until(() => expect(recorded.ends).toEqual(["ended"]));
  expect(recorded.messages.map(({ length }) => length)).toEqual(sizes);
  expect(recorded.messages.every((message, at) => message.equals(messages[at] as Buffer))).toBe(true);
});

test.each([100, 70_000])(
  "messages that are written in parts arrive whole, and stay intact when the read buffer of %i bytes is reused",
  async (readBytes) => {
    const recorded = listener();
    const stream = dial(await serve(echo), recorded, 5_000, { readBytes });
    for (const message of messages) stream.write([message.subarray(0, 3), message.subarray(3, 3), message.subarray(3)]);
    stream.end();
    await until(() => expect(recorded.ends).toEqual(["ended"]));
    expect(recorded.messages.map(({ length }) => length)).toEqual(sizes);
    expect(recorded.messages.every((message, at) => message.equals(messages[at] as Buffer))).toBe(true);
  },
);

test("frames have the size that the client allows, up to 64 KiB, and a size below the minimum of the protocol is refused", async () => {
  const address = await serve((stream) => stream.write([Buffer.alloc(300_000)]));
  const largest = async (frameBytes: number | undefined): Promise<number> => {
    const socket = connect(Number(address.split(":")[1]), "127.0.0.1");
    onTestFinished(() => void socket.destroy());
    const lengths: number[] = [];
    let bytes = 0;
    const reader = new FrameReader((type, _flags, _stream, _bytes, at, end) => {
      if (type === frameType.data) lengths.push(end - at);
      bytes += type === frameType.data ? end - at : 0;
    }, 2 ** 24);
    let closed = false;
    socket
      .on("error", () => {})
      .on("close", () => (closed = true))
      .on("data", (chunk: Buffer) => reader.read(chunk));
    const settings = [
      [setting.initialWindowSize, 1e6] as const,
      ...(frameBytes === undefined ? [] : [[setting.maxFrameSize, frameBytes] as const]),
    ];
    const fields = [
      { name: ":method", value: "POST" },
      { name: ":scheme", value: "http" },
      { name: ":path", value: path },
      { name: "content-type", value: "application/grpc" },
    ];
    socket.write(
      Buffer.concat([
        preface,
        settingsFrame(settings),
        numberFrame(frameType.windowUpdate, 0, 1e6),
        headerFrames(1, 0, headerBlock(fields)),
      ]),
    );
    await until(() => expect(closed || bytes === 300_005).toBe(true));
    return Math.max(0, ...lengths);
  };
  expect(await Promise.all([undefined, 30_000, 2 ** 24 - 1, 16_383].map(largest))).toEqual([16_384, 30_000, 65_536, 0]);
});

test("a client of grpc-js gets messages of all sizes unchanged and in order", async () => {
  const client = new Client(`ipv4:${await serve(echo)}`, credentials.createInsecure());
  onTestFinished(() => client.close());
  const call = client.makeBidiStreamRequest(path, asIs, asIs, new Metadata(), {});
  const back: Buffer[] = [];
  const ended = new Promise((resolve) => call.on("data", (bytes: Buffer) => back.push(bytes)).on("status", resolve));
  for (const message of messages) call.write(message);
  call.end();
  expect(await ended).toMatchObject({ code: status.OK });
  expect(Buffer.concat(back).equals(Buffer.concat(messages))).toBe(true);
});

test("a refusal of a stream reaches the client with its reason, also after a message", async () => {
  const metadata = new Metadata();
  metadata.set("why-bin", Buffer.from("so: ü"));
  const reason = { code: status.ABORTED, details: "schon da: ü, 100 %", metadata };
  const byLibrary = await serveByLibrary((call) => call.emit("error", reason));
  for (const address of [
    byLibrary,
    await serve((stream) => stream.abort(reason)),
    await serve((stream) => (stream.write(Buffer.from("a")), stream.abort(reason))),
  ]) {
    const recorded = listener();
    dial(address, recorded);
    await until(() => expect(recorded.ends).toMatchObject([{ code: status.ABORTED, details: reason.details }]));
    expect(String((recorded.ends[0] as Refusal).metadata?.get("why-bin")[0])).toBe("so: ü");
  }
});

test("a paused reader gets no more than its flow-control window, and the rest after it resumes", async () => {
  let taken = 0;
  const recorded = listener();
  const address = await serve((stream) => {
    stream.listen(listener());
    const next = (): void => {
      taken += 1;
      if (taken < 200) stream.write(Buffer.alloc(50_000, taken), next);
      else stream.end();
    };
    stream.write(Buffer.alloc(50_000), next);
  });
  const stream = dial(address, recorded);
  stream.pause();
  await until(() => expect(taken).toBeGreaterThan(15));
  await new Promise((resolve) => setTimeout(resolve, 200));
  expect([taken < 25, recorded.messages.length]).toEqual([true, 0]);
  stream.resume();
  await until(() => expect(recorded.ends).toEqual(["ended"]));
  expect(recorded.messages.map((message) => message[49_999])).toEqual(Array.from({ length: 200 }, (_, at) => at));
});

test("client and server get the end of the stream after the last message, also if they pause", async () => {
  const order: string[] = [];
  const slow = (name: string, stream: MessageStream): StreamEvents => ({
    message(bytes) {
      stream.pause();
      order.push(`${name} ${bytes.toString()}`);
      setTimeout(() => stream.resume(), 20);
    },
    ended: () => (order.push(`${name} ended`), stream.end()),
    failed: ({ details }) => order.push(`${name} ${details}`),
  });
  const writeThree = (stream: MessageStream): void =>
    ["1", "2", "3"].forEach((text) => stream.write(Buffer.from(text)));
  const address = await serve((stream) => {
    stream.listen(slow("server", stream));
    writeThree(stream);
  });
  const stream = new DialledStream({ address: parseAddress(address), security: insecure, path, silenceMs: 5_000 });
  stream.listen(slow("client", stream));
  writeThree(stream);
  stream.end();
  await until(() => expect(order).toHaveLength(8));
  for (const name of ["server", "client"]) {
    expect(order.filter((line) => line.startsWith(name))).toEqual([
      `${name} 1`,
      `${name} 2`,
      `${name} 3`,
      `${name} ended`,
    ]);
  }
});

test("a stream ends with the reason: connection refused, connection lost, silence, no gRPC", async () => {
  const refused = listener();
  dial("127.0.0.1:1", refused);
  await until(() =>
    expect(refused.ends).toMatchObject([
      { code: status.UNAVAILABLE, details: expect.stringContaining("ECONNREFUSED") },
    ]),
  );

  const relay = await startRelay(await serve(echo));
  const broken = listener();
  const silent = listener();
  dial(relay.address, broken).write(Buffer.from("a"));
  await until(() => expect(broken.messages).toHaveLength(1));
  relay.cut();
  await until(() => expect(broken.ends).toMatchObject([{ code: status.UNAVAILABLE }]));
  dial(relay.address, silent, 50).write(Buffer.from("a"));
  await until(() => expect(silent.messages).toHaveLength(1));
  // A silent client stays connected as long as its machine responds.
  await new Promise((resolve) => setTimeout(resolve, 300));
  expect(silent.ends).toEqual([]);
  relay.freeze();
  await until(() => expect(silent.ends).toMatchObject([{ details: "the other side does not answer" }]));

  const web = createServer((socket) =>
    socket.on("error", () => {}).end("HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n".repeat(1000)),
  );
  await new Promise<void>((resolve) => web.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void web.close());
  const foreign = listener();
  dial(`127.0.0.1:${(web.address() as AddressInfo).port}`, foreign);
  await until(() => expect(foreign.ends).toMatchObject([{ details: expect.stringContaining("does not use gRPC") }]));
});

test("the server is notified once when the client aborts a stream", async () => {
  const recorded = listener();
  const address = await serve((stream) => stream.listen(recorded));
  const stream = dial(address, listener());
  stream.write(Buffer.from("a"));
  await until(() => expect(recorded.messages).toHaveLength(1));
  stream.abort();
  await until(() => expect(recorded.ends).toMatchObject([{ code: status.CANCELLED }]));
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect(recorded.ends).toHaveLength(1);
});

property.prop([
  fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 8 }),
  fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1 }),
])("messages are read whole, whatever pieces they arrive in", (bodies, cuts) => {
  const prefixed = bodies.map((body) => Buffer.concat([Buffer.from([0, 0, 0, 0, body.length]), body]));
  const out: Buffer[] = [];
  const reader = new MessageReader({ message: (bytes) => void out.push(bytes) });
  let rest = Buffer.concat(prefixed);
  for (let at = 0; rest.length > 0; at++) {
    const cut = cuts[at % cuts.length] as number;
    expect(reader.read(Buffer.from(rest.subarray(0, cut)))).toBeUndefined();
    rest = rest.subarray(cut);
  }
  expect([out.map((bytes) => [...bytes]), reader.bufferedBytes]).toEqual([bodies.map((body) => [...body]), 0]);
});
