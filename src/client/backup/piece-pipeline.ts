/**
 * Works on a few pieces side by side, and uses their results one at a time, in their order. Node.js compresses, unpacks
 * and reads in other threads, so this keeps several processors busy, and the memory stays that of a few pieces.
 */

import { SerialQueue } from "../../base/serial-queue.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import { type Clock, realClock } from "../session/clock.ts";

/** Node.js has four threads for such work. The further pieces bridge the waits for disk and network. */
const piecesAtOnce = 8;

export class PiecePipeline {
  readonly #atOnce: number;
  readonly #uses = new SerialQueue();
  readonly #open: Promise<void>[] = [];
  #failure: { readonly error: unknown } | undefined;

  constructor(atOnce = piecesAtOnce) {
    this.#atOnce = atOnce;
  }

  /** Resolves when there is room for another piece. After a failure, no result is used, and this throws. */
  async add<T>(work: Promise<T>, use: (result: T) => Promise<void> | void = () => {}): Promise<void> {
    work.catch(reportedElsewhere);
    const finish = async (): Promise<void> => {
      const result = await work;
      if (this.#failure === undefined) await use(result);
    };
    this.#open.push(this.#uses.run(() => finish().catch((error: unknown) => void (this.#failure ??= { error }))));
    if (this.#open.length >= this.#atOnce) await this.#open.shift();
    if (this.#failure !== undefined) await this.drain();
  }

  /** Waits until no work is left, and throws the first failure. */
  async drain(): Promise<void> {
    await Promise.all(this.#open.splice(0));
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Waits until no work is left, and uses no further result. */
  async cancel(): Promise<void> {
    this.#failure ??= { error: new Error("the work was cancelled") };
    await Promise.all(this.#open.splice(0));
  }
}

const sendsAtOnce = 4;
/** Each request has a time limit, which a slow link would exceed with several. So it gets one piece at a time. */
const slowSendMs = 1_000;

/** Sends several pieces to a worker at a time, so that both sides work at once. */
export class PieceSends extends PiecePipeline {
  readonly #clock: Pick<Clock, "now">;
  #isSlow = true;

  constructor(clock: Pick<Clock, "now"> = realClock) {
    super(sendsAtOnce);
    this.#clock = clock;
  }

  /** Resolves when there is room for another piece. */
  async send(sendOne: () => Promise<void>): Promise<void> {
    const startMs = this.#clock.now();
    await this.add(sendOne(), () => void (this.#isSlow = this.#clock.now() - startMs > slowSendMs));
    if (this.#isSlow) await this.drain();
  }
}
