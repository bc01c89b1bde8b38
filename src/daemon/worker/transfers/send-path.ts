/** The network path to one other node, shared by all transfers to it. It executes the decisions of `SendWindow`. */

import { SerialQueue } from "../../../base/serial-queue.ts";
import { timers } from "../../host/timers.ts";
import { SendSchedule } from "./send-schedule.ts";
import { type Probe, SendWindow } from "./send-window.ts";

/** After this time without data, the link may have changed, and the window begins small again. */
const idleMs = 5_000;
/** A probe fails at once if there is no connection. The data is counted as on its way for at least this time. */
const lossMs = 100;
const creditMs = 10;

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => void timers.after(ms, resolve));
}

export class SendPath {
  readonly #ping: () => Promise<unknown>;
  readonly #clock: () => number;
  readonly #window = new SendWindow();
  readonly #schedule = new SendSchedule(creditMs);
  /** Each sender waits for the one before, so that all get their share. */
  readonly #senders = new SerialQueue();
  #wake: () => void = () => undefined;
  #usedMs: number;

  /** `ping` resolves when the other node has answered, and must settle in any case. */
  constructor(ping: () => Promise<unknown>, clock: () => number) {
    this.#ping = ping;
    this.#clock = clock;
    this.#usedMs = clock();
  }

  get isIdle(): boolean {
    return this.#clock() - this.#usedMs > idleMs;
  }

  /** Divides data into portions, and yields each when it may be sent. */
  async *portions(data: Uint8Array): AsyncGenerator<Uint8Array> {
    for (let rest = data; rest.length > 0;) {
      const bytes = await this.#senders.run(() => this.#admit(rest.length));
      yield rest.subarray(0, bytes);
      rest = rest.subarray(bytes);
    }
  }

  /** Resolves when some of `mostBytes` may be sent. Returns how many. */
  async #admit(mostBytes: number): Promise<number> {
    while (!this.#window.admits(this.#clock())) {
      this.#probe();
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    const bytes = Math.min(mostBytes, this.#window.portionBytes);
    const waitMs = this.#schedule.reserve(bytes, this.#window.bytesPerSecond, this.#clock());
    if (waitMs >= 1) await sleep(waitMs);
    this.#usedMs = this.#clock();
    this.#window.noteSent(bytes);
    this.#probe();
    return bytes;
  }

  #probe(): void {
    const probe = this.#window.nextProbe(this.#clock());
    // The data reaches its socket in this turn of the event loop, and the probe must follow it.
    if (probe !== null) timers.nextTurn(() => void this.#send(probe));
  }

  async #send(probe: Probe): Promise<void> {
    try {
      await this.#ping();
      this.#window.noteAnswer(probe, this.#clock());
    } catch {
      // A ping that fails for any reason counts as lost.
      await sleep(lossMs);
      this.#window.noteLoss(probe, this.#clock());
    }
    this.#wake();
  }
}
