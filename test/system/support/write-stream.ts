/** A stream of writes, and the checks afterwards: every acknowledged write must exist exactly once. */

import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { type Session, openSession } from "../../../src/transport/session.ts";
import { eventually, within } from "./eventually.ts";
import type { TestNode } from "./test-node.ts";

/**
 * By default, it writes as fast as the cluster allows while a test waits for more writes, and shortly afterwards, so
 * that a fault hits many writes that are under way. Later it writes more slowly, because a full load during each
 * restart of a daemon would cost most of the processor time of these tests, and more to verify its traces. Long tests
 * should limit the rate.
 */
export interface WriteStreamOptions {
  /** Number of concurrent writers. */
  readonly lanes?: number;
  /** Pause between two writes of a writer. */
  readonly pauseMs?: number;
  /** The function of the client library that opens a session, by default that of this checkout. */
  readonly open?: typeof openSession;
}

/** Time after `more` for which the writers do not pause. */
const atFullSpeedMs = 250;
/** Pause of a writer after each write, while the test does not wait for more of them. */
const unhurriedMs = 30;

export interface Acknowledged {
  readonly key: string;
  readonly index: number;
  readonly atMs: number;
}

/**
 * Writes until it is stopped. Every writer puts to its own new keys one by one (`put-if-absent` would fail if it were
 * applied twice), and all increment a shared counter (which would be too high if a write were applied twice).
 */
export class WriteStream {
  readonly acknowledged: Acknowledged[] = [];
  readonly #nodes: readonly TestNode[];
  readonly #session: Session;
  readonly #name: string;
  readonly #work: Promise<unknown>;
  #counted = 0;
  #stopping = false;
  /** How many calls of `more` wait, and when the last one ended. */
  #waiting = 0;
  #waitedAtMs = performance.now();

  constructor(
    name: string,
    nodes: readonly TestNode[],
    { lanes = 8, pauseMs = 0, open = openSession }: WriteStreamOptions = {},
  ) {
    this.#name = name;
    this.#nodes = nodes;
    this.#session = open(
      nodes.map(({ address }) => address),
      { timeoutMs: 60_000 },
    );
    this.#work = Promise.all(Array.from({ length: lanes }, (_, lane) => this.#writeLane(lane, pauseMs)));
    // The error is reported by the functions that wait for the work.
    this.#work.catch(() => undefined);
  }

  async #writeLane(lane: number, pauseMs: number): Promise<void> {
    for (let at = 0; !this.#stopping; at++) {
      const key = `/${this.#name}/${lane}/${at}`;
      const [{ index, version }] = await Promise.all([
        this.#session.putIfAbsent(key, key),
        this.#session.put(`/${this.#name}-count`, key),
      ]);
      expect(version).toBe(1);
      this.acknowledged.push({ key, index, atMs: performance.now() });
      this.#counted += 1;
      const isHurried = this.#waiting > 0 || performance.now() - this.#waitedAtMs < atFullSpeedMs;
      const restMs = isHurried ? pauseMs : Math.max(pauseMs, unhurriedMs);
      if (restMs > 0) await sleep(restMs);
    }
  }

  /** Waits until `count` more writes have been acknowledged. */
  async more(count: number, deadlineMs = 90_000): Promise<void> {
    const goal = this.acknowledged.length + count;
    const enough = eventually(
      () => this.acknowledged.length >= goal,
      deadlineMs,
      `${count} more writes are acknowledged`,
    );
    const broken = this.#work.then(() => new Promise<never>(() => undefined));
    this.#waiting += 1;
    await Promise.race([enough, broken]).finally(() => {
      this.#waiting -= 1;
      this.#waitedAtMs = performance.now();
    });
  }

  /** Ends the stream. All writes must be acknowledged in the end. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await within(this.#work, 90_000, "all writes under way are acknowledged");
    this.#session.close();
  }

  /** Reads all written keys through `node` and checks them. */
  async check(node: TestNode): Promise<void> {
    const session = openSession(node.address, { timeoutMs: 60_000 });
    try {
      const { item: count } = await session.get(`/${this.#name}-count`);
      expect(count?.version, "the shared key was written once for each acknowledgement").toBe(this.#counted);
      const found = await Promise.all(this.acknowledged.map(({ key }) => session.get(key, false)));
      for (const [at, { key, index }] of this.acknowledged.entries()) {
        expect(found[at]?.item, `${key} at ${node.name}`).toMatchObject({
          value: key,
          version: 1,
          createdIndex: index,
        });
      }
    } finally {
      session.close();
    }
  }

  get nodes(): readonly TestNode[] {
    return this.#nodes;
  }
}
