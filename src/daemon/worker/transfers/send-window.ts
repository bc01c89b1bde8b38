/**
 * Bounds the data that is on its way to another node, so that the queue of the slowest link stays short. TCP alone
 * fills that queue, and the heartbeats of Raft wait in it.
 *
 * A *probe* is a small request on the connection of Raft. It follows the data through the queue, so its answer says
 * that this data has left the queue, and its round trip says how long a heartbeat waits.
 *
 *     data ──► ▓▓▓p▓▓▓p▓▓▓p ──► slowest link ──► other node
 *       ▲                                            │
 *       └────────────── answers to probes ───────────┘
 *
 * As in LEDBAT (RFC 6817), the window grows while the delay of the queue is below a target, and shrinks above it.
 */

/** Far below the default election timeout, and above the delays of a busy machine. */
export const targetDelayMs = 40;

const windowBytes = { least: 8 * 1024, first: 16 * 1024, most: 64 * 1024 * 1024 } as const;
/** A probe queues behind the preceding portion, so a portion must take much less time than `targetDelayMs`. */
const portionMs = targetDelayMs / 4;
/** The largest part by which the window changes in one round trip. */
const mostChange = 0.5;
/** At this interval the sender drains the queue and measures the base round trip, because a route may change. */
const periodMs = 30_000;

export interface Probe {
  /** The data that was sent between the former probe and this one. */
  readonly bytes: number;
  readonly sentMs: number;
}

export class SendWindow {
  #bytes: number = windowBytes.first;
  #inFlightBytes = 0;
  #unprobedBytes = 0;
  #openProbes = 0;
  #isDraining = true;
  #periodEndMs = Infinity;
  /** The shortest round trips of this period and of the one before. */
  #shortestMs = Infinity;
  #formerShortestMs = Infinity;
  /** When the window last made a sender wait. */
  #fullMs = -Infinity;
  /** Since when all answers were late. */
  #lateSinceMs = Infinity;

  /** The most that should be sent at once. */
  get portionBytes(): number {
    return Math.ceil((this.#bytes * portionMs) / (this.#baseMs + targetDelayMs));
  }

  /** The rate that spreads a window over a round trip. On a long link, a whole window at once would fill the queue. */
  get bytesPerSecond(): number {
    return ((1 + mostChange) * this.#bytes * 1_000) / this.#baseMs;
  }

  /** The round trip without a queue; 0 if no probe was answered. */
  get #baseMs(): number {
    const shortestMs = Math.min(this.#shortestMs, this.#formerShortestMs);
    return shortestMs === Infinity ? 0 : shortestMs;
  }

  /** Returns whether a portion may be sent. If not, `nextProbe` has a probe, or one is open. */
  admits(nowMs: number): boolean {
    this.#isDraining ||= nowMs >= this.#periodEndMs;
    if (this.#isDraining) return false;
    if (this.#inFlightBytes < this.#bytes) return true;
    this.#fullMs = nowMs;
    return false;
  }

  noteSent(bytes: number): void {
    this.#inFlightBytes += bytes;
    this.#unprobedBytes += bytes;
  }

  /** Returns the probe that the caller must send now, if there is one. */
  nextProbe(nowMs: number): Probe | null {
    const bytes = this.#unprobedBytes;
    const isDue = this.#isDraining ? bytes > 0 || this.#openProbes === 0 : bytes >= this.portionBytes;
    if (!isDue) return null;
    this.#unprobedBytes = 0;
    this.#openProbes += 1;
    return { bytes, sentMs: nowMs };
  }

  noteAnswer(probe: Probe, nowMs: number): void {
    this.#close(probe);
    const roundTripMs = nowMs - probe.sentMs;
    if (probe.bytes === 0) {
      this.#formerShortestMs = this.#shortestMs;
      this.#shortestMs = roundTripMs;
      this.#periodEndMs = nowMs + periodMs;
    }
    this.#shortestMs = Math.min(this.#shortestMs, roundTripMs);
    const delayMs = roundTripMs - this.#baseMs;
    if (delayMs <= targetDelayMs) {
      this.#lateSinceMs = Infinity;
      // Probes overtake data that waits in the socket, and so understate the delay. A linear gain would overshoot.
      const gain = (1 - delayMs / targetDelayMs) ** 2;
      // A window that is not used up says nothing about the link.
      if (this.#fullMs >= probe.sentMs) this.#resize(probe.bytes * mostChange * gain);
      return;
    }
    // A pause of a daemon delays all open probes once. A queue also delays the probes that are sent afterwards.
    this.#lateSinceMs = Math.min(this.#lateSinceMs, nowMs);
    if (probe.sentMs >= this.#lateSinceMs)
      this.#resize(-probe.bytes * Math.min(mostChange, 1 - targetDelayMs / delayMs));
  }

  /** The probe got no answer. The transfer goes on slowly, and its own connection detects a node that is gone. */
  noteLoss(probe: Probe, nowMs: number): void {
    this.#close(probe);
    this.#resize(-probe.bytes * mostChange);
    if (probe.bytes === 0) this.#periodEndMs = nowMs + periodMs;
  }

  /** A probe that follows no data has found the queue empty, which ends the draining. */
  #close({ bytes }: Probe): void {
    this.#inFlightBytes -= bytes;
    this.#openProbes -= 1;
    if (bytes === 0) this.#isDraining = false;
  }

  #resize(changeBytes: number): void {
    this.#bytes = Math.min(windowBytes.most, Math.max(windowBytes.least, this.#bytes + changeBytes));
  }
}
