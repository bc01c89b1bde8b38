/** Each limit holds on a server of the test, while one client of this machine goes on writing. */

import { Socket, connect } from "node:net";
import { type TLSSocket, connect as connectTls } from "node:tls";
import { status } from "@grpc/grpc-js";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { Allowance } from "../../../../src/transport/serving/allowance.ts";
import { type Caller, local, stranger } from "../../../../src/transport/access/caller.ts";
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
import { headerBlock } from "../../../../src/transport/http2/header-block.ts";
import { type Limits, defaultLimits, mostConnections } from "../../../../src/transport/serving/limits.ts";
import { clusterMethods, kvMethods } from "../../../../src/transport/messages.generated.ts";
import type { ServiceHandlers } from "../../../../src/transport/service.ts";
import { HandshakeQueue } from "../../../../src/transport/tls/handshake-queue.ts";
import { type RawClient, rawClient, requestFields } from "../http2/raw-client.ts";
import { handlersOf, startServer, until } from "../loopback.ts";
import { createAuthority, keysOf } from "../tls/test-keys.ts";
import type { Security } from "../../../../src/transport/access/security.ts";

const authority = createAuthority();
/** Identity of the next plain connections. */
let next: Caller = local;
beforeEach(() => void (next = local));

/** Starts a server, and a client that writes until the end of the test. Returns a function that waits for its writes. */
async function serve(
  limits: Partial<Limits>,
  { security = { ...insecure, identify: () => next }, cluster = {} }: { security?: Security; cluster?: object } = {},
) {
  const put: ServiceHandlers["kv"]["put"] = () => Promise.resolve({ index: 1, version: 1 });
  const handlers = handlersOf({ kv: { put }, cluster });
  const { address } = await startServer(handlers, undefined, undefined, security, limits);
  const client = connectClient(address, { timeoutMs: 10_000 });
  onTestFinished(() => client.close());
  let written = 0;
  let failure: unknown;
  const writer = new AbortController();
  onTestFinished(() => writer.abort());
  const write = async (): Promise<void> => {
    while (!writer.signal.aborted) {
      await client.kv.put({ key: "/k" });
      written += 1;
      await new Promise(setImmediate);
    }
  };
  write().catch((error: unknown) => (failure = error));
  const expectProgress = async (): Promise<void> => {
    const before = written;
    await until(() => expect(written).toBeGreaterThan(before + 3));
    expect(failure).toBe(undefined);
  };
  await expectProgress();
  return { address, expectProgress };
}

const openCount = (clients: readonly RawClient[]): number => clients.filter(({ closed }) => !closed()).length;

const opened = (path: string, stream: number): Buffer => headerFrames(stream, 0, headerBlock(requestFields(path)));

/** A frame with a part of a message that has `announced` bytes. */
function piece(stream: number, announced: number, bytes: number): Buffer {
  const payload = Buffer.alloc(5 + bytes);
  payload.writeUInt32BE(announced, 1);
  return frameOf(frameType.data, 0, stream, payload);
}

describe("handshakes", () => {
  const begin = (address: string): Socket => {
    const [host, port] = address.split(":");
    const socket = connect(Number(port), host).on("error", () => {});
    onTestFinished(() => void socket.destroy());
    socket.write(Buffer.from([0x16]));
    return socket;
  };
  const shakeHands = (address: string): Promise<void> => {
    const [host, port] = address.split(":");
    return new Promise((resolve, reject) => {
      const socket: TLSSocket = connectTls({ host, port: Number(port), rejectUnauthorized: false }, resolve);
      socket.on("error", reject);
      onTestFinished(() => void socket.destroy());
    });
  };

  test("the oldest are closed if too many wait, and a complete handshake succeeds", async () => {
    const { address, expectProgress } = await serve(
      { handshakes: 2, waitingHandshakes: 3 },
      { security: keysOf("n1", authority) },
    );
    const silent = Array.from({ length: 9 }, () => begin(address));
    await until(() => expect(silent.filter(({ destroyed }) => destroyed).length).toBeGreaterThanOrEqual(4));
    await shakeHands(address);
    await expectProgress();
  });

  test("a client that closes its connection while it waits does not keep others from their handshake", async () => {
    const { address, expectProgress } = await serve({ handshakes: 1 }, { security: keysOf("n1", authority) });
    const silent = Array.from({ length: 20 }, () => begin(address));
    await expectProgress();
    for (const socket of silent) socket.resetAndDestroy();
    await Promise.all(Array.from({ length: 5 }, () => shakeHands(address)));
    await expectProgress();
  });

  test("a connection that has closed while it waited does not take the place of another", () => {
    const first = new Socket();
    const closed = new Socket();
    const last = new Socket();
    const begun: Socket[] = [];
    const queue = new HandshakeQueue({ ...defaultLimits, handshakes: 1 }, (socket) => begun.push(socket));
    for (const socket of [first, closed, last]) queue.add(socket, true);
    closed.destroy();
    queue.end(first);
    expect(begun).toEqual([first, last]);
  });

  test("have a limited rate from addresses without a member", async () => {
    const security = keysOf("n1", authority, { areMembersHere: false });
    const { address, expectProgress } = await serve({ handshakesPerSecond: 4 }, { security });
    const startMs = performance.now();
    await Promise.all(Array.from({ length: 6 }, () => shakeHands(address)));
    // Four at once, then one each 250 ms.
    expect(performance.now() - startMs).toBeGreaterThan(450);
    await expectProgress();
  });
});

test("the number of connections from an address is limited for strangers, not for administrators", async () => {
  const { address, expectProgress } = await serve({ strangersPerAddress: 3 });
  const known = Array.from({ length: 50 }, () => rawClient(address));
  await until(() => expect(known.every(({ answers }) => answers.length > 0)).toBe(true));
  next = stranger;
  const strangers = Array.from({ length: 8 }, () => rawClient(address));
  await until(() => expect(openCount(strangers)).toBe(3));
  strangers.find(({ closed }) => !closed())?.socket.destroy();
  await until(() => expect(openCount(strangers)).toBe(2));
  const another = rawClient(address);
  await until(() => expect(another.answers.length).toBeGreaterThan(0));
  expect(openCount(known)).toBe(50);
  await expectProgress();
});

test("a stranger may have one call at a time, small requests and a short connection", async () => {
  const { path: identify } = clusterMethods.identify;
  const never = (): Promise<never> => new Promise(() => {});
  const { address, expectProgress } = await serve(
    { strangerTimeoutS: 1 },
    { cluster: { identify: never, addMember: never } },
  );
  next = stranger;
  const asking = rawClient(address);
  const request = frameOf(frameType.data, flag.endStream, 1, Buffer.alloc(5));
  asking.send(opened(identify, 1), request, opened(identify, 3));
  await until(() =>
    expect(asking.answers).toContainEqual(expect.objectContaining({ type: frameType.reset, stream: 3 })),
  );
  const large = rawClient(address);
  large.send(opened(clusterMethods.addMember.path, 1), piece(1, 17_000, 10));
  await until(() => expect(large.statusOf(1)).toBe(String(status.RESOURCE_EXHAUSTED)));
  const slow = rawClient(address);
  slow.send(opened(identify, 1), piece(1, 100, 10));
  await until(() => expect([slow.closed(), large.closed()]).toEqual([true, true]));
  // This one waits for the server, so it may stay.
  expect(asking.closed()).toBe(false);
  await expectProgress();
});

test("the memory for unfinished requests is limited over all connections", async () => {
  const { address, expectProgress } = await serve({ unfinishedBytes: 25_000 });
  const { path } = kvMethods.put;
  const first = rawClient(address);
  const second = rawClient(address);
  const third = rawClient(address);
  first.send(opened(path, 1), piece(1, 1_000_000, 15_000));
  await expectProgress();
  second.send(opened(path, 1), piece(1, 1_000_000, 15_000));
  await until(() => expect(second.statusOf(1)).toBe(String(status.RESOURCE_EXHAUSTED)));
  first.socket.destroy();
  await expectProgress();
  third.send(opened(path, 1), piece(1, 1_000_000, 15_000));
  await expectProgress();
  expect(third.statusOf(1)).toBe(undefined);
});

test("a stranger that resets many streams is disconnected, an administrator is not", async () => {
  const { address, expectProgress } = await serve({ resets: 5, resetsPerSecond: 0 });
  const reset = (client: RawClient): void => {
    for (let stream = 1; stream < 40; stream += 2)
      client.send(opened(clusterMethods.identify.path, stream), numberFrame(frameType.reset, stream, errorCode.cancel));
  };
  const known = rawClient(address);
  reset(known);
  await expectProgress();
  next = stranger;
  const unknown = rawClient(address);
  reset(unknown);
  await until(() => expect(unknown.closed()).toBe(true));
  expect(known.closed()).toBe(false);
  await expectProgress();
});

test("an allowance is refilled over time", () => {
  const allowance = new Allowance(2, 10);
  const times = [1_000, 1_000, 1_000, 1_050, 1_100, 1_101, 9_000, 9_000, 9_000];
  expect(times.map((ms) => allowance.use(ms))).toEqual([true, true, false, false, true, false, true, true, false]);
});

test("the limit for connections leaves file descriptors for the daemon", () => {
  const limits = (files: string): string =>
    `Limit   Soft Limit   Hard Limit   Units\nMax open files   ${files}   ${files}   files\n`;
  expect(["1024", "20000", "unlimited"].map((files) => mostConnections(limits(files)))).toEqual([
    512,
    19_488,
    Infinity,
  ]);
});
