import { expect, test } from "vitest";
import { Followers, type Feed } from "../../../../src/daemon/requests/followers.ts";
import type { Requests } from "../../../../src/daemon/requests/requests.ts";

type Message = number | `marker ${number}`;

/** A feed of numbers. Each number is the message of the entry with this index. */
class Numbers implements Feed<Message> {
  readonly all = new Set<number>();
  reached = 0;
  pages = 0;

  page(after: number) {
    this.pages += 1;
    const found = [...this.all].filter((index) => index > after).slice(0, 3);
    const more = (found.at(-1) ?? Infinity) < Math.max(...this.all);
    return { messages: found, reached: more ? (found.at(-1) ?? 0) : Math.max(after, this.reached), more };
  }

  marker(index: number): Message {
    return `marker ${index}`;
  }
}

class Bench {
  wake: () => void = () => undefined;
  nowMs = 0;
  readonly feed = new Numbers();
  readonly end = new AbortController();
  readonly followers: Followers;

  constructor(limits = { readers: 2, markerMs: 1_000, markerEntries: 50 }) {
    const requests = { onWake: (listener: () => void) => (this.wake = listener) } as unknown as Requests;
    this.followers = new Followers(requests, () => this.nowMs, limits);
  }

  applied(reached: number, ...indices: number[]): void {
    for (const index of indices) this.feed.all.add(index);
    this.feed.reached = reached;
    this.wake();
  }

  read(since: number, follow = true): AsyncGenerator<Message> {
    return this.followers.read(this.feed, { since, follow, signal: this.end.signal });
  }
}

async function receive(from: AsyncGenerator<Message>, count: number): Promise<readonly Message[]> {
  const taken: Message[] = [];
  while (taken.length < count) taken.push((await from.next()).value as Message);
  return taken;
}

test("sends all existing messages, then a marker, then new messages", async () => {
  const bench = new Bench();
  bench.applied(9, 1, 2, 3, 4, 7);
  const reader = bench.read(1);
  expect(await receive(reader, 5)).toEqual([2, 3, 4, 7, "marker 9"]);
  const next = receive(reader, 2);
  bench.applied(11, 10, 11);
  expect(await next).toEqual([10, 11]);
  bench.end.abort();
  expect((await reader.next()).done).toBe(true);
});

test(
  "sends what was applied while the reader handled the last message without further waiting",
  { timeout: 5_000 },
  async () => {
    const bench = new Bench();
    bench.applied(3, 3);
    const reader = bench.read(0);
    expect(await receive(reader, 2)).toEqual([3, "marker 3"]);
    bench.applied(5, 5);
    expect(await receive(reader, 1)).toEqual([5]);
  },
);

test("without --follow the stream ends with a marker that has the last index", async () => {
  const bench = new Bench();
  bench.applied(9, 1, 2, 3, 4, 7);
  const received: Message[] = [];
  for await (const message of bench.read(0, false)) received.push(message);
  expect(received).toEqual([1, 2, 3, 4, 7, "marker 9"]);
});

test("an idle reader gets the current index after a while, or after many entries", async () => {
  const bench = new Bench();
  const reader = bench.read(0);
  expect(await receive(reader, 1)).toEqual(["marker 0"]);
  const many = receive(reader, 1);
  bench.applied(60);
  expect(await many).toEqual(["marker 60"]);
  const late = receive(reader, 1);
  bench.applied(61);
  bench.nowMs = 2_000;
  bench.applied(62);
  expect(await late).toEqual(["marker 62"]);
  bench.end.abort();
});

test("no messages are prepared for a reader that does not read", async () => {
  const bench = new Bench();
  bench.applied(9, ...Array.from({ length: 9 }, (_, at) => at + 1));
  const reader = bench.read(0);
  await reader.next();
  const { pages } = bench.feed;
  for (let index = 10; index < 200; index += 1) bench.applied(index, index);
  expect(bench.feed.pages).toBe(pages);
  await reader.return(undefined);
});

test("the number of readers is limited, and a reader that leaves makes room", async () => {
  const bench = new Bench();
  const one = bench.read(0);
  const two = bench.read(0);
  await Promise.all([one.next(), two.next()]);
  await expect(bench.read(0).next()).rejects.toMatchObject({ code: "OVERLOADED" });
  await one.return(undefined);
  expect((await bench.read(0, false).next()).value).toBe("marker 0");
  bench.end.abort();
});
