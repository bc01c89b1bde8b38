/**
 * How long the other side of a connection may be silent, for example while its process is stopped or its machine
 * sleeps.
 */

import { expect, onTestFinished, test, vi } from "vitest";
import { connectClient } from "../../../../src/transport/client.ts";
import { flag, frameOf, frameType, headerFrames } from "../../../../src/transport/http2/frames.ts";
import { headerBlock } from "../../../../src/transport/http2/header-block.ts";
import type { MessageStream } from "../../../../src/transport/http2/message-stream.ts";
import { kvMethods, peerMethods } from "../../../../src/transport/messages.generated.ts";
import { handlersOf, startRelay, startServer, until } from "../loopback.ts";
import { type RawClient, rawClient, requestFields } from "./raw-client.ts";

/**
 * Replaces the timers. The returned function advances them second by second, and lets both ends read their data in each
 * second.
 */
function fakeTime(): (seconds: number) => Promise<void> {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date"] });
  onTestFinished(() => void vi.useRealTimers());
  return async (seconds) => {
    for (let second = 0; second < seconds; second++) {
      vi.advanceTimersByTime(1000);
      for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
    }
  };
}

const begin = ({ send }: RawClient, path: string): void => send(headerFrames(1, 0, headerBlock(requestFields(path))));

test("client and daemon keep a connection that is silent for 20 s, and a write in progress gets its answer", async () => {
  const pass = fakeTime();
  const { address } = await startServer(handlersOf({ kv: { put: () => Promise.resolve({ index: 7 }) } }));
  const relay = await startRelay(address);
  const client = connectClient(relay.address, { timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  await client.kv.put({ key: "/a" });
  const release = relay.pause();
  const written = client.kv.put({ key: "/a" });
  await pass(20);
  release();
  expect(await written).toMatchObject({ index: 7 });
});

test("a client that is silent for 30 s is disconnected, and the handler of its call is aborted", async () => {
  const pass = fakeTime();
  let signal: AbortSignal | undefined;
  const { address } = await startServer(
    handlersOf({ kv: { put: (_, context) => ((signal = context.signal), new Promise(() => {})) } }),
  );
  const client = rawClient(address);
  begin(client, kvMethods.put.path);
  client.send(frameOf(frameType.data, flag.endStream, 1, Buffer.alloc(5)));
  await until(() => expect(signal?.aborted).toBe(false));
  await pass(30);
  await until(() => expect([client.closed(), signal?.aborted]).toEqual([true, true]));
});

test("a peer that is silent for 8 s is disconnected, so that the cluster notices it", async () => {
  const pass = fakeTime();
  const { address, server } = await startServer(handlersOf({}));
  const ends: string[] = [];
  const connect = vi.fn<(stream: MessageStream) => void>((stream) =>
    stream.listen({ message: () => {}, ended: () => {}, failed: ({ details }) => ends.push(details) }),
  );
  server.servePeers({ connect, pullSnapshot: () => {} });
  const peer = rawClient(address);
  begin(peer, peerMethods.connect.path);
  await until(() => expect(connect).toHaveBeenCalled());
  await pass(8);
  await until(() => expect([peer.closed(), ends]).toEqual([true, ["the other side disconnected"]]));
});
