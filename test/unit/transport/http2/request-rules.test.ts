/** The rules of RFC 9113 for the states of streams and for malformed requests; see docs/internals/http2.md. */

import { describe, expect, test } from "vitest";
import {
  aheadBytes,
  errorCode,
  flag,
  frameOf,
  frameType,
  headerFrames,
  largestPayload,
  numberFrame,
  setting,
  settingsFrame,
} from "../../../../src/transport/http2/frames.ts";
import { type Field, HeaderReader, headerBlock } from "../../../../src/transport/http2/header-block.ts";
import { kvMethods, vmMethods } from "../../../../src/transport/messages.generated.ts";
import { handlersOf, startServer, until } from "../loopback.ts";
import { type RawClient, rawClient, requestFields } from "./raw-client.ts";

interface Client extends RawClient {
  /** The names of the handlers that have run. */
  readonly handled: readonly string[];
  /** Resolves when the server has answered a new call, and so has read all frames before it. */
  readonly expectService: (stream?: number) => Promise<void>;
  readonly resets: () => readonly (readonly [stream: number, code: number])[];
  readonly goAwayCode: () => Promise<number | undefined>;
}

/** Connects to a new server. It never answers `Get`. `Logs`, which grpc-js serves, sends 100 kB if `tail` is set. */
async function connected(): Promise<Client> {
  const handled: string[] = [];
  const { address } = await startServer(
    handlersOf({
      kv: {
        put: async () => (handled.push("put"), {}),
        get: () => new Promise(() => {}),
        list: async () => ({}),
        session: () => ({ request: () => {}, ended: () => void handled.push("session") }),
      },
      vm: {
        async *logs({ tail }) {
          handled.push("logs");
          yield { text: Buffer.alloc(tail > 0 ? 100_000 : 1) };
        },
      },
    }),
  );
  const client = rawClient(address);
  const framesOf = (wanted: number) => client.answers.filter(({ type }) => type === wanted);
  return {
    ...client,
    handled,
    async expectService(stream = 99) {
      client.send(open(stream, kvMethods.list.path), message(stream));
      await until(() => expect(client.statusOf(stream)).toBe("0"));
    },
    resets: () => framesOf(frameType.reset).map(({ stream, payload }) => [stream, payload.readUInt32BE(0)]),
    async goAwayCode() {
      await until(() => expect(client.closed()).toBe(true));
      return framesOf(frameType.goAway)[0]?.payload.readUInt32BE(4);
    },
  };
}

const field = (name: string, value: string): Field => ({ name, value });
const headers = (stream: number, fields: readonly Field[], flags = 0): Buffer =>
  headerFrames(stream, flags, headerBlock(fields));
const open = (stream: number, path: string, flags = 0): Buffer => headers(stream, requestFields(path), flags);
/** A message without fields has five bytes. */
const message = (stream: number, flags: number = flag.endStream): Buffer =>
  frameOf(frameType.data, flags, stream, Buffer.alloc(5));
const trailers = (stream: number, fields = [field("x", "y")]): Buffer => headers(stream, fields, flag.endStream);
const cancel = (stream: number): Buffer => numberFrame(frameType.reset, stream, errorCode.cancel);
const dependency = (on: number): Buffer => Buffer.from([0x80, 0, 0, on, 15]);
const priority = (stream: number, on: number): Buffer => frameOf(frameType.priority, 0, stream, dependency(on));

type Change = (fields: readonly Field[]) => readonly Field[];

function plus(...more: readonly Field[]): Change {
  return (fields) => [...fields, ...more];
}

function first(added: Field): Change {
  return (fields) => [added, ...fields];
}

function without(...names: readonly string[]): Change {
  return (fields) => fields.filter(({ name }) => !names.includes(name));
}

function replaced(name: string, value: string): Change {
  return (fields) => fields.map((one) => (one.name === name ? field(name, value) : one));
}

const pseudoHeaders = [":method", ":scheme", ":path", ":authority"];
const connectionFields = ["connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade"];

const malformed: readonly (readonly [what: string, section: string, change: Change])[] = [
  ["a content-length that is too small", "8.1.1", plus(field("content-length", "4"))],
  ["a content-length that is too large", "8.1.1", plus(field("content-length", "6"))],
  ["a content-length that is no number", "8.1.1", plus(field("content-length", "+5"))],
  ["two content-lengths", "8.1.1", plus(field("content-length", "6"), field("content-length", "5"))],
  ...["X-Upper", "", "a b", "a\0", "a\x7f", "\xe4", "a:b", "a(b"].map(
    (name) => [`the name ${JSON.stringify(name)}`, "8.2.1", plus(field(name, "v"))] as const,
  ),
  ...["a\0b", "a\rb", "a\nb", "a\n", "a\x01b", " a", "a ", "\ta", "a\t"].map(
    (value) => [`the value ${JSON.stringify(value)}`, "8.2.1", plus(field("x", value))] as const,
  ),
  ["a line break in a pseudo-header", "8.2.1", replaced(":authority", "a\r\nb")],
  ...connectionFields.map((name) => [`the field ${name}`, "8.2.2", plus(field(name, "x"))] as const),
  ["a te other than trailers", "8.2.2", plus(field("te", "trailers, deflate"))],
  ["an unknown pseudo-header", "8.3", first(field(":protocol", "x"))],
  ["the pseudo-header of a response", "8.3", first(field(":status", "200"))],
  ["a late pseudo-header", "8.3", (fields) => [...without(":authority")(fields), field(":authority", "test")]],
  ...pseudoHeaders.map((name): [string, string, Change] => [
    `a repeated ${name}`,
    "8.3",
    (fields) => [...fields.filter((one) => one.name === name), ...fields],
  ]),
  ...[":method", ":scheme", ":path"].map((name) => [`no ${name}`, "8.3.1", without(name)] as const),
  ...pseudoHeaders.map((name) => [`an empty ${name}`, "8.3.1", replaced(name, "")] as const),
  ...pseudoHeaders.map((name) => [`a space in ${name}`, "8.3.1", replaced(name, "/a b")] as const),
  ["a path without a slash", "8.3.1", replaced(":path", "blixard.v1.Kv/Put")],
  ["the path * without OPTIONS", "8.3.1", replaced(":path", "*")],
  ["a user in :authority", "8.3.1", replaced(":authority", "anna@test")],
  ["a host that differs from :authority", "8.3.1", plus(field("host", "other"))],
  ["two hosts", "8.3.1", plus(field("host", "other"), field("host", "test"))],
  ["CONNECT and a path", "8.5", replaced(":method", "CONNECT")],
];

const wellFormed: readonly (readonly [what: string, change: Change])[] = [
  ["the right content-length", plus(field("content-length", "5"))],
  ["te: trailers", plus(field("te", "Trailers"))],
  ["no :authority", without(":authority")],
  ["a host in place of :authority", (fields) => [...without(":authority")(fields), field("host", "test")]],
  ["a host that equals :authority but for case and default port", plus(field("host", "TEST:80"))],
  ["an IPv6 address as :authority", replaced(":authority", "[::1]:7001")],
  ["the path of a Unix socket as :authority", replaced(":authority", "/run/blixard/7001.sock")],
  ["the fields of a proxy", plus(field("x-forwarded-for", "10.0.0.1, 10.0.0.2"), field("via", "2 proxy"))],
  ["empty, repeated and 8-bit values", plus(field("x", ""), field("x", "a\tb"), field("x_1.y", "\xe4"))],
  ["a cookie in two fields", plus(field("cookie", "a=1"), field("cookie", "b=2"))],
];

describe.each([
  ["a unary call", kvMethods.put.path],
  ["a stream", kvMethods.session.path],
  ["a call that grpc-js serves", vmMethods.logs.path],
])("%s", (kind, path) => {
  const withLength = (bytes: number): readonly Field[] => [
    ...requestFields(path),
    field("content-length", String(bytes)),
  ];

  async function expectMalformed(...frames: readonly Buffer[]): Promise<void> {
    const client = await connected();
    client.send(...frames);
    await client.expectService();
    expect(client.resets()).toEqual([[1, errorCode.protocol]]);
    expect(client.statusOf(1)).toBe(undefined);
    // A session that has begun learns of its end.
    expect(client.handled.filter((name) => name !== "session")).toEqual([]);
  }

  test.each(malformed)("with %s is reset (RFC 9113, %s)", (_what, _section, change) =>
    expectMalformed(headers(1, change(requestFields(path))), message(1)),
  );

  test.each([
    ["no content despite a content-length", [headers(1, withLength(5), flag.endStream)]],
    ["too much content before its end", [headers(1, withLength(4)), message(1, 0)]],
    ["too little content before its trailers", [headers(1, withLength(6)), trailers(1)]],
    ["a pseudo-header in its trailers", [open(1, path), trailers(1, [field(":path", "/")])]],
    ["upper case in its trailers", [open(1, path), trailers(1, [field("X", "y")])]],
    ["a connection-specific field in its trailers", [open(1, path), trailers(1, [field("connection", "close")])]],
    ["a PRIORITY that depends on its own stream", [open(1, path), priority(1, 1), message(1)]],
  ])("with %s is reset", (_what, frames) => expectMalformed(...frames));

  if (kind === "a stream") return;

  test.each(wellFormed)("with %s is served", async (_what, change) => {
    const { send, statusOf } = await connected();
    send(headers(1, change(requestFields(path))), message(1));
    await until(() => expect(statusOf(1)).toBe("0"));
  });

  test("is served if its content-length counts several frames without their padding", async () => {
    const { send, statusOf } = await connected();
    const padded = frameOf(frameType.data, flag.padded, 1, Buffer.from([2, 0, 0, 0, 0]));
    send(headers(1, withLength(5)), padded, frameOf(frameType.data, 0, 1, Buffer.alloc(3)), trailers(1));
    await until(() => expect(statusOf(1)).toBe("0"));
  });

  test("gets a response with :status first, no other pseudo-header, and lower case (RFC 9113, 8.3.2)", async () => {
    const { send, statusOf, answers } = await connected();
    send(open(1, path), message(1));
    await until(() => expect(statusOf(1)).toBe("0"));
    const names = answers
      .filter(({ type }) => type === frameType.headers)
      .flatMap(({ payload }) => new HeaderReader().read(payload).fields.map(({ name }) => name));
    expect(names.join(" ")).toMatch(/^:status( [a-z-]+)+$/);
  });
});

test.each([
  ["OPTIONS *", [field(":method", "OPTIONS"), field(":scheme", "http"), field(":path", "*")]],
  ["CONNECT", [field(":method", "CONNECT"), field(":authority", "test:80")]],
])("%s is well-formed, and is refused because it is not gRPC", async (_what, fields) => {
  const client = await connected();
  client.send(headers(1, fields, flag.endStream));
  await client.expectService();
  expect([client.fieldOf(1, ":status"), client.resets()]).toEqual(["415", []]);
});

describe("states of a stream (RFC 9113, 5.1)", () => {
  /** grpc-js handles frames in order, so a further call shows that it has passed those before. */
  async function expectNoFurtherHandler({ send, statusOf, handled }: Client, completeCalls: number): Promise<void> {
    for (const stream of [11, 13]) {
      send(open(stream, vmMethods.logs.path), message(stream));
      await until(() => expect(statusOf(stream)).toBe("0"));
    }
    expect(handled).toHaveLength(completeCalls + 2);
  }

  const closings = [
    ["that both sides have ended", [open(3, "/nobody", flag.endStream)]],
    ["that the client has reset", [open(3, kvMethods.get.path), cancel(3)]],
    ["of grpc-js that the client has reset", [open(3, vmMethods.logs.path), cancel(3)]],
    ["that the client has skipped", [open(5, kvMethods.get.path)]],
  ] as const;

  test.each(closings)("DATA on a stream %s gets one STREAM_CLOSED", async (_what, frames) => {
    const client = await connected();
    client.send(...frames, message(3, 0), message(3));
    await client.expectService();
    expect(client.resets()).toEqual([[3, errorCode.streamClosed]]);
  });

  test.each(closings)("HEADERS on a stream %s end the connection", async (_what, frames) => {
    const client = await connected();
    client.send(...frames, open(3, kvMethods.put.path, flag.endStream));
    expect(await client.goAwayCode()).toBe(errorCode.protocol);
  });

  test.each([...closings, ["that is half-closed", [open(3, kvMethods.get.path), message(3)]] as const])(
    "WINDOW_UPDATE, PRIORITY and RST_STREAM are allowed on a stream %s",
    async (_what, frames) => {
      const client = await connected();
      client.send(...frames, numberFrame(frameType.windowUpdate, 3, 1), priority(3, 0), cancel(3));
      await client.expectService();
      expect(client.resets()).toEqual([]);
    },
  );

  test("frames in transit are discarded after a reset by the server, also after thousands of resets", async () => {
    const client = await connected();
    const streams = Array.from({ length: 3000 }, (_, at) => 2 * at + 1);
    client.send(...streams.map((stream) => open(stream, "/nobody")));
    client.send(...streams.flatMap((stream) => [message(stream, 0), trailers(stream)]));
    await client.expectService(9999);
    expect(client.resets()).toEqual(streams.map((stream) => [stream, errorCode.none]));
  });

  test("discarded frames still change the header table and return the window of the connection", async () => {
    const client = await connected();
    const full = frameOf(frameType.data, 0, 1, Buffer.alloc(largestPayload));
    const remembered = Buffer.concat([Buffer.from([0x40]), headerBlock([field("x", "y")]).subarray(1)]);
    const referring = Buffer.concat([headerBlock(requestFields(kvMethods.put.path)), Buffer.from([0x80 | 62])]);
    client.send(open(1, vmMethods.logs.path), message(1), ...Array<Buffer>(aheadBytes / 4 / largestPayload).fill(full));
    client.send(headerFrames(1, flag.endStream, remembered), headerFrames(3, 0, referring), message(3));
    await until(() => expect(client.statusOf(3)).toBe("0"));
    const windows = client.answers.filter(({ type }) => type === frameType.windowUpdate);
    expect(windows.map(({ payload }) => payload.readUInt32BE(0))).toContain(aheadBytes / 4);
  });

  test("a response of grpc-js that waits for the window is not sent after a reset", async () => {
    const client = await connected();
    const request = vmMethods.logs.requestSerialize({ tail: 1 });
    const body = Buffer.concat([Buffer.from([0, 0, 0, 0, request.length]), request]);
    const count = (): number => client.answers.filter(({ stream }) => stream === 3).length;
    const received = (): number =>
      client.answers.reduce((sum, { type, payload }) => sum + (type === frameType.data ? payload.length : 0), 0);
    // The first call takes a part of the window of the connection, which grpc-js does not know.
    await client.expectService(1);
    client.send(open(3, vmMethods.logs.path), frameOf(frameType.data, flag.endStream, 3, body));
    await until(() => expect(received()).toBeGreaterThan(40_000));
    client.send(open(5, "/nobody", flag.endStream));
    await until(() => expect(client.statusOf(5)).toBe("12"));
    const before = count();
    client.send(cancel(3), numberFrame(frameType.windowUpdate, 0, 1_000_000));
    await client.expectService(7);
    expect(count()).toBe(before);
  });

  test("a call that grpc-js answers before the end of its request is reset, so that no stream stays open", async () => {
    const client = await connected();
    client.send(headers(1, [...requestFields(vmMethods.logs.path), field("grpc-timeout", "20m")]), message(1, 0));
    await until(() => expect([client.statusOf(1), client.resets()]).toEqual(["4", [[1, errorCode.none]]]));
    await expectNoFurtherHandler(client, 0);
  });

  test.each([
    ["the client resets", cancel(1)],
    ["has malformed trailers", trailers(1, [field(":path", "/")])],
  ])("grpc-js runs no handler for a request that %s after its message", async (_what, ending) => {
    const client = await connected();
    client.send(open(1, vmMethods.logs.path), message(1, 0), open(3, vmMethods.logs.path), message(3));
    await until(() => expect(client.statusOf(3)).toBe("0"));
    client.send(ending);
    await expectNoFurtherHandler(client, 1);
  });

  test("a request that is refused at its last frame is not reset, because its stream is closed", async () => {
    const client = await connected();
    client.send(open(1, kvMethods.put.path), frameOf(frameType.data, flag.endStream, 1, Buffer.alloc(10)));
    await client.expectService();
    expect([client.statusOf(1), client.resets()]).toEqual(["12", []]);
  });
});

describe("priorities (RFC 9113, 6.3)", () => {
  const prioritised = (stream: number, on: number): Buffer =>
    Buffer.concat([
      frameOf(frameType.headers, flag.priority, stream, dependency(on)),
      frameOf(frameType.continuation, flag.endHeaders, stream, headerBlock(requestFields(kvMethods.put.path))),
      message(stream),
    ]);

  test("PRIORITY for an idle stream does not open it, and HEADERS may depend on another stream", async () => {
    const { send, statusOf } = await connected();
    send(priority(7, 0), priority(2, 7), prioritised(1, 7));
    await until(() => expect(statusOf(1)).toBe("0"));
  });

  test("HEADERS that depend on their own stream reset it", async () => {
    const client = await connected();
    client.send(prioritised(1, 1));
    await client.expectService();
    expect([client.resets(), client.handled]).toEqual([[[1, errorCode.protocol]], []]);
  });

  test("PRIORITY of 6 bytes resets a closed stream", async () => {
    const client = await connected();
    client.send(open(1, "/nobody", flag.endStream), frameOf(frameType.priority, 0, 1, Buffer.alloc(6)));
    await client.expectService();
    expect(client.resets()).toEqual([[1, errorCode.frameSize]]);
  });

  test.each([
    ["has 4 bytes", frameOf(frameType.priority, 0, 1, Buffer.alloc(4)), errorCode.frameSize],
    ["depends on itself", priority(1, 1), errorCode.protocol],
  ])("PRIORITY that %s ends the connection if its stream is idle", async (_what, frame, code) => {
    const client = await connected();
    client.send(frame);
    expect(await client.goAwayCode()).toBe(code);
  });
});

describe("size of the header table (RFC 7541, 4.2)", () => {
  const block = headerBlock(requestFields(kvMethods.put.path));
  const sizeZero = Buffer.from([0x20]);
  const size4096 = Buffer.from([0x3f, 0xe1, 0x1f]);

  test("it may change twice at the beginning of a block", async () => {
    const { send, statusOf } = await connected();
    send(headerFrames(1, 0, Buffer.concat([sizeZero, size4096, block])), message(1));
    await until(() => expect(statusOf(1)).toBe("0"));
  });

  test("a change after a field ends the connection", async () => {
    const client = await connected();
    client.send(headerFrames(1, 0, Buffer.concat([block, sizeZero])), message(1));
    expect(await client.goAwayCode()).toBe(errorCode.compression);
  });

  test("a smaller size evicts fields, although the next change restores it", () => {
    const reader = new HeaderReader();
    const newest = Buffer.from([0x80 | 62]);
    reader.read(Buffer.concat([Buffer.from([0x40]), headerBlock([field("x", "y")]).subarray(1)]));
    expect(reader.read(newest).fields).toEqual([field("x", "y")]);
    expect(() => reader.read(Buffer.concat([sizeZero, size4096, newest]))).toThrow("not there");
  });

  test("after the client has changed its limit, the next block of the server begins with a size", async () => {
    const { send, answers } = await connected();
    send(settingsFrame([[setting.headerTableSize, 100]]), open(1, kvMethods.put.path), message(1));
    await until(() => expect(answers.find(({ type }) => type === frameType.headers)?.payload).toEqual(sizeZero));
  });
});
