/** No request may end a daemon, whatever it contains and wherever it is interrupted. */

import { once } from "node:events";
import { setImmediate as turn } from "node:timers/promises";
import { beforeAll, expect, test } from "vitest";
import { type Random, seededRandom } from "../../../src/core/raft/random.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { errorCode, flag, frameOf, frameType, headerFrames, numberFrame } from "../../../src/transport/http2/frames.ts";
import { type Field, headerBlock } from "../../../src/transport/http2/header-block.ts";
import * as generated from "../../../src/transport/messages.generated.ts";
import { openSession } from "../../../src/transport/session.ts";
import type { AnyMethod } from "../../../src/transport/wire.ts";
import { rawClient, requestFields } from "../../unit/transport/http2/raw-client.ts";
import type { Cluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(1);
  await cluster.work("--cpus", "2", "--memory", "512", "--disk", "512");
  await cluster.any.json(["vm", "create", "web", "--driver", "process", "--wait"]);
  // More data than a client accepts at once if it does not send window updates.
  const session = openSession(cluster.any.address, { timeoutMs: 60_000 });
  await Promise.all(Array.from({ length: 100 }, (_, at) => session.put(`/large/${at}`, "v".repeat(4_000))));
  session.close();
});

const { clusterMethods, kvMethods, vmMethods } = generated;
const services = Object.entries(generated).filter(([name]) => name.endsWith("Methods"));
const known = services.flatMap(([, methods]) =>
  Object.values(methods as Readonly<Record<string, AnyMethod>>).map(({ path }) => path),
);
const reflection = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
const paths = [
  // This method stops the daemon, as intended.
  ...known.filter((path) => path !== clusterMethods.stopNode.path),
  "/grpc.health.v1.Health/Check",
  "/grpc.health.v1.Health/Watch",
  "/grpc.health.v1.Health/List",
  reflection,
  "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
  "/blixard.v1.Kv/FromTheFuture",
  "/blixard.v2.Kv/Put",
  "/",
  "",
];

/**
 * Requests that cause work. All other methods get an empty request, so that the daemon does not dial a random address.
 */
const requests: Readonly<Record<string, Buffer>> = {
  [kvMethods.put.path]: kvMethods.put.requestSerialize({ key: "/a", value: "v".repeat(1000) }),
  [kvMethods.watch.path]: kvMethods.watch.requestSerialize({ prefix: "/", since: 0, follow: true }),
  [kvMethods.list.path]: kvMethods.list.requestSerialize({ prefix: "/" }),
  [kvMethods.session.path]: kvMethods.session.requestSerialize({ operation: { kind: "open", value: "broken" } }),
  [clusterMethods.events.path]: clusterMethods.events.requestSerialize({ follow: true }),
  [vmMethods.logs.path]: vmMethods.logs.requestSerialize({ name: "web", follow: true }),
  [vmMethods.exec.path]: vmMethods.exec.requestSerialize({ name: "web", argv: ["cat", "/proc/self/status"] }),
  [vmMethods.inspect.path]: vmMethods.inspect.requestSerialize({ name: "web" }),
  // ServerReflectionRequest { file_containing_symbol: "blixard.v1.Kv" }
  [reflection]: Buffer.from("\x22\x0dblixard.v1.Kv"),
};

const changes: readonly Readonly<Record<string, string>>[] = [
  { "content-type": "" },
  { "content-type": "text/html" },
  { ":method": "GET" },
  { ":method": "HEAD" },
  { "grpc-timeout": "1m" },
  { "grpc-timeout": "soon" },
  { "grpc-encoding": "gzip" },
  { "grpc-encoding": "none such" },
];

/** Random requests, with the times at which their frames are sent and interrupted, drawn from a seed. */
class Requests {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  chance(share: number): boolean {
    return this.#random.next() < share;
  }

  one<T>(of: readonly T[]): T {
    return of[Math.floor(this.#random.next() * of.length)] as T;
  }

  /** Yields the frames of a request up to a random point, often followed by its cancellation. */
  *frames(stream: number): Generator<Buffer> {
    const path = this.one(paths);
    yield headerFrames(stream, this.chance(0.2) ? flag.endStream : 0, headerBlock(this.#fields(path)));
    for (const frame of this.#body(stream, path)) {
      if (this.chance(0.2)) break;
      yield frame;
    }
    if (this.chance(0.7))
      yield numberFrame(frameType.reset, stream, this.one([errorCode.none, errorCode.cancel, errorCode.internal]));
  }

  #fields(path: string): readonly Field[] {
    const changed = this.chance(0.4) ? this.one(changes) : {};
    const fields = { ...Object.fromEntries(requestFields(path).map(({ name, value }) => [name, value])), ...changed };
    return Object.entries(fields)
      .map(([name, value]) => ({ name, value }))
      .filter(({ value }) => value !== "");
  }

  #body(stream: number, path: string): readonly Buffer[] {
    const message = requests[path] ?? Buffer.alloc(0);
    const prefix = Buffer.from([this.chance(0.1) ? 1 : 0, 0, 0, message.length >> 8, message.length]);
    const bytes = this.one([
      Buffer.concat([prefix, message]),
      Buffer.concat([prefix, message]),
      Buffer.from([0, 0, 0, 0, 1, 0xff]),
      Buffer.alloc(3),
    ]);
    const half = Math.floor(bytes.length / 2);
    return [
      frameOf(frameType.data, 0, stream, bytes.subarray(0, half)),
      numberFrame(frameType.windowUpdate, stream, 1000),
      frameOf(frameType.data, this.chance(0.7) ? flag.endStream : 0, stream, bytes.subarray(half)),
    ];
  }
}

/** Sends some requests on one connection and then closes it in a random way. */
async function breakOff(address: string, drawn: Requests): Promise<void> {
  const { socket, send } = rawClient(address);
  const closed = new Promise((resolve) => socket.on("close", resolve));
  await once(socket, "connect");
  const streams = Array.from({ length: drawn.one([1, 1, 2, 10]) }, (_, at) => [...drawn.frames(2 * at + 1)]);
  const together = drawn.chance(0.5);
  const pieces = together ? [Buffer.concat(streams.flat())] : streams.flat();
  for (const piece of pieces) {
    send(piece);
    if (drawn.chance(0.3)) await turn();
  }
  if (drawn.chance(0.3)) await new Promise((resolve) => setTimeout(resolve, 5));
  drawn.one([() => socket.destroy(), () => socket.destroySoon(), () => socket.resetAndDestroy()])();
  await closed;
}

test.each([1, 2, 3, 4])("requests that break off anywhere, seed %i", async (seed) => {
  const node = cluster.any;
  const { pid } = node;
  const drawn = new Requests(seededRandom(seed));
  for (let round = 0; round < 100; round++) {
    await Promise.all(Array.from({ length: 5 }, () => breakOff(node.address, drawn)));
    expect(node.isUp, `the daemon goes on after round ${round}\n${node.isUp ? "" : node.log.slice(-2000)}`).toBe(true);
  }
  const client = connectClient(node.address, { timeoutMs: 60_000 });
  try {
    const put = {
      request: { client: "after", sequence: seed, acknowledged: seed },
      key: "/after",
      value: String(seed),
    };
    await eventually(() => client.kv.put(put), 90_000, "the daemon answers");
    expect((await client.kv.get({ key: "/after", read: { consistent: true } })).item?.value).toBe(String(seed));
  } finally {
    client.close();
  }
  expect(node.pid).toBe(pid);
  expect(node.log).not.toMatch(/"level":"error"/);
});
