/** The marks of a bitmap are read in few round trips, however the protocol lets a server answer (row D10). */

import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { Chance } from "../../../src/sim/world/chance.ts";
import { NbdClient } from "../../../src/drivers/disks/volumes/nbd-client.ts";
import { seed } from "../../seeds.ts";

const blockBytes = 2 ** 28;

const words = (...values: readonly number[]): Buffer =>
  Buffer.from(values.map((value) => value.toString(16).padStart(8, "0")).join(""), "hex");
const long = (value: number): Buffer => words(Math.floor(value / 2 ** 32), value % 2 ** 32);

/** Returns the reply to a request for marks, with an extent for each of these blocks. */
const replyOf = (cookie: number, blocks: readonly boolean[]): Buffer =>
  Buffer.concat([
    words(0x668e33ef, 0x10005),
    long(cookie),
    words(4 + 8 * blocks.length, 0, ...blocks.flatMap((isDirty) => [blockBytes, Number(isDirty)])),
  ]);

/** Reads all marks from a server that answers the requests of each round trip in reverse order. */
async function readBitmaps(blocks: number, answer: (cookie: number, first: number, count: number) => Buffer) {
  let roundTrips = 0;
  const socket = new Duplex({
    read: () => undefined,
    write(sent: Buffer, _encoding, done) {
      if (sent.readUInt32BE(0) !== 0x25609513) return done();
      roundTrips += 1;
      for (let at = sent.length - 28; at >= 0; at -= 28) {
        const first = Number(sent.readBigUInt64BE(at + 16)) / blockBytes;
        this.push(answer(Number(sent.readBigUInt64BE(at + 8)), first, sent.readUInt32BE(at + 24) / blockBytes));
      }
      done();
    },
  });
  const optionReplies = [1, 4, 1].map((type) => words(0, 0, 0, type, 0));
  socket.push(
    Buffer.concat([Buffer.from("NBDMAGICIHAVEOPT\0\0"), ...optionReplies, long(blocks * blockBytes), Buffer.alloc(2)]),
  );
  const client = await NbdClient.open(socket as Socket, "disk", { context: "marks" });
  const marked: number[] = [];
  for await (const { position, length } of client.flaggedRanges()) {
    expect(length).toBe(blockBytes);
    marked.push(position / blockBytes);
  }
  return { marked: marked.sort((one, other) => one - other), roundTrips };
}

test("2 TiB take few round trips, because the guest of a live migration waits for them", async () => {
  const blocks = Array.from({ length: 2 ** 41 / blockBytes }, (_, at) => at % 4_000 === 1);
  const read = await readBitmaps(blocks.length, (cookie, at, count) => replyOf(cookie, blocks.slice(at, at + count)));
  expect(read.marked).toEqual([1, 4_001, 8_001]);
  expect(read.roundTrips).toBeLessThanOrEqual(4);
});

test(`each mark is read once if replies cover less or more than was asked (seed ${seed})`, async () => {
  const chance = new Chance(seed);
  for (let round = 0; round < 10; round += 1) {
    const blocks = Array.from({ length: 1 + chance.below(3_000) }, () => chance.below(5) === 0);
    const { marked } = await readBitmaps(blocks.length, (cookie, at, count) =>
      replyOf(cookie, blocks.slice(at, at + 1 + chance.below(count + 1))),
    );
    expect(marked).toEqual(blocks.flatMap((isDirty, at) => (isDirty ? [at] : [])));
  }
});

test("a reply to another request is refused", async () => {
  await expect(readBitmaps(1, (cookie) => replyOf(cookie + 1, [true]))).rejects.toThrow("malformed");
});
