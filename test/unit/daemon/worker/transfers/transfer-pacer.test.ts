/** The pacer in virtual time, in front of a link that has a rate, a round trip and a queue without an end. */

import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { sleep } from "../../../../../src/daemon/worker/transfers/send-path.ts";
import {
  type Flow,
  type PacerParts,
  TransferPacer,
} from "../../../../../src/daemon/worker/transfers/transfer-pacer.ts";
import type { JobSlot } from "../../../../../src/drivers/disks/copies/fill-pace.ts";

const mib = 2 ** 20;
const megabit = 125_000;
const chunk = new Uint8Array(mib);
/** Half of the default election timeout. */
const harmlessMs = 150;

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

class Link {
  bytesPerSecond: number;
  roundTripMs: number;
  longestQueueMs = 0;
  #emptyMs = 0;

  constructor(megabits: number, roundTripMs: number) {
    this.bytesPerSecond = megabits * megabit;
    this.roundTripMs = roundTripMs;
  }

  /** Returns the time until the answer. */
  send(bytes: number): number {
    this.#emptyMs = Math.max(this.#emptyMs, Date.now()) + (1_000 * bytes) / this.bytesPerSecond;
    this.longestQueueMs = Math.max(this.longestQueueMs, this.#emptyMs - Date.now());
    return Math.ceil(this.#emptyMs - Date.now() + this.roundTripMs);
  }
}

function pacerOn(link: Link, parts: Partial<PacerParts> = {}): TransferPacer {
  return new TransferPacer({
    bytesPerSecond: () => Infinity,
    addressOf: () => "192.0.2.2:7100",
    ping: () => sleep(link.send(100)),
    withPadding: (_node, work) => work((bytes) => sleep(link.send(bytes))),
    clock: () => Date.now(),
    ...parts,
  });
}

/** Sends for as long as time passes. */
function transfer(pacer: TransferPacer, link: Link, flow: Partial<Flow> = {}): { bytes: number } {
  const sent = { bytes: 0 };
  const portions = pacer.stream({ to: "n2", isLimited: () => true, ...flow });
  void (async () => {
    for (;;)
      for await (const { length } of portions(chunk)) {
        sent.bytes += length;
        link.send(length);
      }
  })();
  return sent;
}

/** Returns the bytes per second of each transfer in the next seconds. */
async function rates(seconds: number, ...transfers: readonly { bytes: number }[]): Promise<number[]> {
  const before = transfers.map(({ bytes }) => bytes);
  await vi.advanceTimersByTimeAsync(seconds * 1_000);
  return transfers.map(({ bytes }, at) => (bytes - before[at]!) / seconds);
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);
const useOf = async (link: Link, seconds: number, ...transfers: readonly { bytes: number }[]): Promise<number> =>
  sum(await rates(seconds, ...transfers)) / link.bytesPerSecond;

describe("without a limit", () => {
  test.each([
    { megabits: 2, roundTripMs: 1, startS: 0.1 },
    { megabits: 10, roundTripMs: 1, startS: 0.1 },
    { megabits: 10, roundTripMs: 100, startS: 2 },
    { megabits: 1_000, roundTripMs: 1, startS: 0.1 },
    { megabits: 10_000, roundTripMs: 1, startS: 0.1 },
    { megabits: 1_000, roundTripMs: 100, startS: 3 },
  ])("a transfer uses $megabits Mbit/s at $roundTripMs ms after $startS s, with a short queue", async (given) => {
    const link = new Link(given.megabits, given.roundTripMs);
    const sent = transfer(pacerOn(link), link);
    await rates(given.startS);
    // The probes take 4 % of the slowest link.
    expect(await useOf(link, 2, sent)).toBeGreaterThan(0.94);
    expect(link.longestQueueMs).toBeLessThan(harmlessMs);
  });

  test("many transfers to two nodes share one uplink, and the queue does not grow with time", async () => {
    const link = new Link(10, 20);
    const pacer = pacerOn(link);
    const early = Array.from({ length: 10 }, () => transfer(pacer, link));
    await rates(7);
    const late = transfer(pacer, link, { to: "n3" });
    const shares = await rates(95, ...early, late);
    expect(sum(shares) / link.bytesPerSecond).toBeGreaterThan(0.95);
    expect(Math.min(...shares) / link.bytesPerSecond).toBeGreaterThan(0.01);
    expect(link.longestQueueMs).toBeLessThan(harmlessMs);
  });

  test("the window shrinks when the link becomes slower, and recovers when the route becomes longer", async () => {
    const link = new Link(100, 5);
    const sent = transfer(pacerOn(link), link);
    await rates(2);
    link.bytesPerSecond /= 10;
    await rates(5);
    link.longestQueueMs = 0;
    expect(await useOf(link, 5, sent)).toBeGreaterThan(0.95);
    expect(link.longestQueueMs).toBeLessThan(harmlessMs);
    link.roundTripMs = 120;
    await rates(65);
    expect(await useOf(link, 5, sent)).toBeGreaterThan(0.95);
  });

  test("a transfer that was limited does not burst when the limit ends", async () => {
    const link = new Link(20, 1);
    let limit = mib;
    transfer(pacerOn(link, { bytesPerSecond: () => limit }), link);
    await rates(20);
    limit = Infinity;
    await rates(2);
    expect(link.longestQueueMs).toBeLessThan(harmlessMs);
  });

  test("pauses of a busy daemon do not shrink the window", async () => {
    const link = new Link(1_000, 1);
    const pauseMs = (atMs: number): number => Math.max(0, 100 - (atMs % 500));
    const ping = async (): Promise<void> => {
      await sleep(link.send(100));
      await sleep(pauseMs(Date.now()));
    };
    const sent = transfer(pacerOn(link, { ping }), link);
    await rates(1);
    // The pauses take a fifth of the time.
    expect(await useOf(link, 5, sent)).toBeGreaterThan(0.75);
  });

  test("a transfer goes on slowly while no probe is answered", async () => {
    const link = new Link(10, 1);
    const sent = transfer(pacerOn(link, { ping: () => Promise.reject(new Error("not connected")) }), link);
    await rates(1);
    expect(await useOf(link, 5, sent)).toBeGreaterThan(0.05);
    expect(link.longestQueueMs).toBeLessThan(harmlessMs);
  });

  test("data for a node on the same machine passes at once", async () => {
    const pacer = pacerOn(new Link(1, 1), { addressOf: () => "127.0.0.1:7102" });
    const { value } = await pacer
      .stream({ to: "n2", isLimited: () => true })(chunk)
      .next();
    expect(value).toHaveLength(mib);
  });
});

/** Begins a job that never ends by itself. */
async function job(pacer: TransferPacer, to: string, isLimited = true): Promise<JobSlot> {
  const slot = new Promise<JobSlot>((resolve) => {
    void pacer.resync(to, (pace) => new Promise(() => void pace.begin({ isLimited }).then(resolve)));
  });
  await rates(10);
  return slot;
}

describe("the limit", () => {
  test("holds for all transfers together, is shared evenly, and can change", async () => {
    const link = new Link(1_000, 1);
    let limit = 3 * mib;
    const pacer = pacerOn(link, { bytesPerSecond: () => limit });
    const transfers = [transfer(pacer, link), transfer(pacer, link, { to: "n3" }), transfer(pacer, link, { to: null })];
    for (limit of [3 * mib, 12 * mib, mib]) {
      const shares = await rates(10, ...transfers);
      expect(sum(shares) / limit).toBeCloseTo(1, 1);
      expect(Math.min(...shares) / limit).toBeGreaterThan(0.1);
    }
  });

  test("is not saved up while nothing is sent", async () => {
    const link = new Link(1_000, 1);
    const pacer = pacerOn(link, { bytesPerSecond: () => mib });
    await rates(3_600);
    expect((await rates(1, transfer(pacer, link)))[0]).toBeLessThan(1.15 * mib);
  });

  test("neither delays nor counts the writes of guests", async () => {
    const link = new Link(1_000, 1);
    const pacer = pacerOn(link, { bytesPerSecond: () => mib });
    const transfers = [transfer(pacer, link, { to: null }), transfer(pacer, link, { isLimited: () => false })];
    const [limited, writes] = await rates(5, ...transfers);
    expect(limited! / mib).toBeCloseTo(1, 1);
    expect(writes).toBeGreaterThan(100 * mib);
    expect((await job(pacer, "n3", false)).bytesPerSecond()).toBe(Infinity);
  });

  test("is divided between resyncs and streams", async () => {
    const link = new Link(1_000, 1);
    const pacer = pacerOn(link, { bytesPerSecond: () => 6 * mib });
    const first = await job(pacer, "n2");
    expect(first.bytesPerSecond()).toBe(6 * mib);
    const second = await job(pacer, "n3");
    const streams = await rates(10, transfer(pacer, link), transfer(pacer, link));
    expect([first.bytesPerSecond(), second.bytesPerSecond()]).toEqual([2 * mib, 2 * mib]);
    expect(sum(streams) / mib).toBeCloseTo(2, 1);
    second.end();
    expect(first.bytesPerSecond()).toBe(3 * mib);
  });
});

describe("a resync", () => {
  test.each([
    [10, 1],
    [100, 1],
    [100, 50],
    [1_000, 1],
    [1_000, 50],
  ])("gets a window that uses %d Mbit/s at %d ms, with a short queue", async (megabits, roundTripMs) => {
    const link = new Link(megabits, roundTripMs);
    const { windowBytes } = await job(pacerOn(link), "n2");
    const windowMs = (1_000 * windowBytes!) / link.bytesPerSecond;
    expect(windowMs).toBeGreaterThan(roundTripMs);
    expect(windowMs).toBeLessThan(harmlessMs);
  });

  test("keeps the defaults of QEMU on a fast link", async () => {
    const slot = await job(pacerOn(new Link(10_000, 1)), "n2");
    expect([slot.windowBytes, slot.bytesPerSecond()]).toEqual([null, Infinity]);
  });

  test("takes turns with the others to the same node", async () => {
    const pacer = pacerOn(new Link(10, 1));
    const slots = [await job(pacer, "n2"), await job(pacer, "n2"), await job(pacer, "n2")];
    const ran = new Set<JobSlot>();
    for (let second = 0; second < 6; second += 1) {
      const running = slots.filter((slot) => slot.bytesPerSecond() > 0);
      expect(running).toHaveLength(1);
      ran.add(running[0]!);
      await rates(1);
    }
    expect(ran.size).toBe(3);
  });
});
