/**
 * Slows down the guessing of passwords. Failures count against their source address, never against the user alone, so
 * an attacker cannot lock a user out. A browser that has logged in before has its own count, even if it shares its
 * address with an attacker.
 */

import { backoffMs } from "../../../base/backoff.ts";
import { parseIp } from "../../../base/ip-address.ts";

export interface Guesser {
  /** IP address. */
  readonly source: string;
  readonly name: string;
  /** The verified `deviceToken` of a browser that has logged in before, or null. */
  readonly device: string | null;
}

interface Count {
  readonly failures: number;
  readonly atMs: number;
}

/** Failures allowed before throttling: for one name, and for all names from one address. */
const free = { name: 5, source: 20 };
const firstMs = 1_000;
/** The longest pause, and the time after which failures are forgotten. */
const ofPasswords = { lastMs: 60_000, forgetMs: 15 * 60_000 };
const mostCounts = 10_000;

export class GuessLimit {
  /** Ordered by the last attempt, oldest first. */
  readonly #counts = new Map<string, Count>();
  readonly #times: typeof ofPasswords;

  constructor(times = ofPasswords) {
    this.#times = times;
  }

  /**
   * Returns how long the client must wait, or 0 if it may try. An allowed attempt counts as a failure until `succeed`
   * is called, so that concurrent attempts cannot exceed the limit.
   */
  begin(guesser: Guesser, nowMs: number): number {
    const { lastMs, forgetMs } = this.#times;
    const counts = keysOf(guesser).map(([key, allowed]) => {
      const known = this.#counts.get(key);
      const { failures, atMs } =
        known !== undefined && nowMs - known.atMs < forgetMs ? known : { failures: 0, atMs: 0 };
      const pauseMs = backoffMs({ firstMs, lastMs }, failures - allowed);
      return { key, failures, waitMs: failures < allowed ? 0 : atMs + pauseMs - nowMs };
    });
    const waitMs = Math.max(0, ...counts.map((count) => count.waitMs));
    if (waitMs > 0) return waitMs;
    for (const { key, failures } of counts) {
      this.#counts.delete(key);
      this.#counts.set(key, { failures: failures + 1, atMs: nowMs });
    }
    for (const key of this.#counts.keys()) {
      if (this.#counts.size <= mostCounts) break;
      this.#counts.delete(key);
    }
    return 0;
  }

  /** Refunds only this attempt to the address. Otherwise attackers could reset its count with their own account. */
  succeed(guesser: Guesser): void {
    for (const [key, allowed] of keysOf(guesser)) {
      const count = this.#counts.get(key);
      if (count === undefined || allowed === free.name) this.#counts.delete(key);
      else this.#counts.set(key, { ...count, failures: count.failures - 1 });
    }
  }
}

function keysOf({ source, name, device }: Guesser): readonly (readonly [key: string, allowed: number])[] {
  if (device !== null) return [[`device ${device}`, free.name]];
  const address = parseIp(source);
  // One machine may have a whole /64.
  const network =
    address === null ? "" : `${address.family}/${address.family === 6 ? address.value >> 64n : address.value}`;
  return [
    [`name ${network} ${name.slice(0, 64)}`, free.name],
    [`source ${network}`, free.source],
  ];
}
