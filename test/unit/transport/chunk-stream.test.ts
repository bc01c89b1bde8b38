/** The chunks of a restore and the sections of a backup travel on HTTP/2 frames, in memory that is used again. */

import { hash } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { returnMemory } from "../../../src/base/chunk-memory.ts";
import { UserError } from "../../../src/base/errors.ts";
import { connectClient } from "../../../src/transport/client.ts";
import type { ServiceHandlers } from "../../../src/transport/service.ts";
import { sampleBytes } from "../../seeds.ts";
import { handlersOf, startRelay, startServer } from "./loopback.ts";

const mib = 2 ** 20;
const random = sampleBytes(2 * mib);
const sha256Of = (data: Uint8Array): Buffer => hash("sha256", data, "buffer");

async function connected(vm: Partial<ServiceHandlers["vm"]>) {
  const { server, address } = await startServer(handlersOf({ vm }));
  const relay = await startRelay(address);
  // The time of a chunk includes its wait behind all others.
  const client = connectClient(relay.address, { timeoutMs: 150_000 });
  onTestFinished(() => client.close());
  await client.cluster.identify({});
  return { server, relay, client };
}

test("chunks of any sizes stay intact while the daemon works on several, and need few buffers", async () => {
  const intact = new Map<number, boolean>();
  const buffers = new Set<unknown>();
  const work = { open: 0, most: 0 };
  const { server, client } = await connected({
    async writeDisk({ place, sha256, data }) {
      work.most = Math.max(work.most, ++work.open);
      if (data.length > mib / 8) buffers.add(data.buffer);
      await delay(place % 7);
      intact.set(place, sha256Of(data).equals(sha256));
      work.open -= 1;
      return {};
    },
  });
  const sizes = Array.from({ length: 150 }, (_, at) => [0, 1, mib][at % 10] ?? random.readUInt32BE(4 * at) % mib);
  await Promise.all(
    sizes.map((size, place) => {
      const data = random.subarray(place, place + size);
      return client.sendChunk({ place, sha256: sha256Of(data), data });
    }),
  );
  expect([...intact.values()]).toEqual(sizes.map(() => true));
  expect(work.most).toBeLessThanOrEqual(4);
  expect(buffers.size).toBeLessThan(16);
  expect(server.statistics().streams.get("Vm.WriteChunks")).toBe(1);
  client.close();
  await expect.poll(() => server.statistics().streams.size).toBe(0);
});

test("a refused chunk gets its own error, and the others arrive", async () => {
  const stored = new Set<number>();
  const { client } = await connected({
    async writeDisk({ place }) {
      if (place === 3) throw new UserError("DISK_FULL", "it does not fit");
      return (stored.add(place), {});
    },
  });
  const send = (place: number) => client.sendChunk({ place, data: random.subarray(0, mib) }).catch(({ code }) => code);
  expect(await Promise.all([1, 2, 3, 4, 5].map(send))).toEqual([
    undefined,
    undefined,
    "DISK_FULL",
    undefined,
    undefined,
  ]);
  await send(6);
  expect([...stored].sort()).toEqual([1, 2, 4, 5, 6]);
});

test("a chunk is never confirmed before it is stored: its time ends, or its connection breaks", async () => {
  const { relay, client } = await connected({
    writeDisk: ({ place }) => (place === 0 ? Promise.resolve({}) : new Promise(() => {})),
  });
  await client.sendChunk({ place: 0 });
  await expect(client.sendChunk({ place: 1 }, { timeoutMs: 50 })).rejects.toMatchObject({ code: "TIMEOUT" });
  await client.sendChunk({ place: 0 });
  const sending = client.sendChunk({ place: 1 }, { timeoutMs: 1_000 });
  relay.cut();
  await expect(sending).rejects.toMatchObject({ code: expect.stringMatching(/UNREACHABLE|TIMEOUT/) });
});

test("a section arrives in few buffers, and ends with the error of the daemon", async () => {
  const { client } = await connected({
    async *readHeldDisk() {
      for (let place = 0; place < 40; place += 1)
        yield { kind: "chunk", place, data: random.subarray(place, place + mib) };
      throw new UserError("CONFLICT", "the hold on the disk has ended");
    },
  });
  const buffers = new Set<unknown>();
  const equal: boolean[] = [];
  const read = async (): Promise<void> => {
    for await (const { place, data } of client.readSection({})) {
      equal.push(random.subarray(place, place + mib).equals(data));
      buffers.add(data.buffer);
      returnMemory(data);
    }
  };
  await expect(read()).rejects.toMatchObject({ code: "CONFLICT" });
  expect(equal.length).toBeGreaterThan(30);
  expect(equal).not.toContain(false);
  expect(buffers.size).toBeLessThan(16);
});

test("a section obeys its time limit", async () => {
  const { client } = await connected({
    async *readHeldDisk() {
      yield await new Promise<never>(() => {});
    },
  });
  await expect(Array.fromAsync(client.readSection({}, { timeoutMs: 50 }))).rejects.toMatchObject({ code: "TIMEOUT" });
});
