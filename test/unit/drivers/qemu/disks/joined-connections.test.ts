import { once } from "node:events";
import { Duplex, type Readable } from "node:stream";
import { expect, test } from "vitest";
import { JoinedConnections } from "../../../../../src/drivers/qemu/disks/joined-connections.ts";

/** Two ends of a connection. */
function pair(): [Duplex, Duplex] {
  const ends: Duplex[] = [0, 1].map(
    (one) =>
      new Duplex({
        read: () => undefined,
        write: (data: Buffer, _, done) => void (ends[1 - one]!.push(data), setImmediate(done)),
        final: (done) => void (ends[1 - one]!.push(null), done()),
        destroy: (error, done) => void (ends[1 - one]!.push(null), done(error)),
      }),
  );
  return ends as [Duplex, Duplex];
}

/** Two sides that are joined by one stream, which carries its data in pieces of any size. */
function joined(pieceBytes: number) {
  const accepted: Duplex[] = [];
  const there = new JoinedConnections(() => {
    const [near, far] = pair();
    accepted.push(far);
    return near;
  });
  const here = new JoinedConnections();
  const carry = async (from: Readable, to: Duplex): Promise<void> => {
    for await (const data of from as AsyncIterable<Buffer>)
      for (let at = 0; at < data.length; at += pieceBytes)
        await new Promise<void>((resolve) => void to.write(data.subarray(at, at + pieceBytes), () => resolve()));
  };
  for (const run of [carry(here, there), carry(there, here)]) run.catch(() => undefined);
  const connect = async (): Promise<[Duplex, Duplex]> => {
    const [near, far] = pair();
    here.add(near);
    const before = accepted.length;
    while (accepted.length === before) await new Promise(setImmediate);
    return [far, accepted.at(-1)!];
  };
  return { here, there, connect };
}

async function read(from: Readable, bytes: number): Promise<string> {
  let text = "";
  while (text.length < bytes) text += String((await once(from, "data"))[0]);
  return text;
}

test.each([1, 3, 1_000])("several connections share a stream that carries %i bytes at a time", async (pieceBytes) => {
  const { connect } = joined(pieceBytes);
  // The server speaks first, as that of NBD does.
  const [one, oneThere] = await connect();
  oneThere.write("greeting");
  expect(await read(one, 8)).toBe("greeting");
  const [other, otherThere] = await connect();
  const answers = [read(oneThere, 300), read(otherThere, 300), read(other, 2)];
  for (let at = 0; at < 100; at += 1) void (one.write("abc"), other.write("xyz"));
  otherThere.write("ok");
  expect(await Promise.all(answers)).toEqual(["abc".repeat(100), "xyz".repeat(100), "ok"]);
});

test("the end of a connection does not affect the others, and that of the stream ends all", async () => {
  const { here, connect } = joined(100);
  const [one, oneThere] = await connect();
  const [two, twoThere] = await connect();
  const ended = once(oneThere.resume(), "end");
  one.destroy();
  await ended;
  two.write("more");
  expect(await read(twoThere, 4)).toBe("more");
  const closed = once(two.resume(), "end");
  here.destroy();
  await closed;
  const [late, far] = pair();
  here.add(late);
  expect([late.destroyed, far.destroyed]).toEqual([true, false]);
});

test("a connection that always has data leaves the others their share of a slow stream", async () => {
  const here = new JoinedConnections();
  for (const letter of ["a", "b"]) {
    const [near, far] = pair();
    here.add(near);
    for (let count = 0; count < 20; count += 1) near.push(Buffer.alloc(65_536, letter));
    far.resume();
  }
  let text = "";
  for await (const data of here as AsyncIterable<Buffer>) {
    text += data.toString("latin1");
    if (text.length > 10 * 65_536) break;
    await new Promise(setImmediate);
  }
  expect(text.split("b").length).toBeGreaterThan(3 * 65_536);
  expect(text.split("a").length).toBeGreaterThan(3 * 65_536);
});
