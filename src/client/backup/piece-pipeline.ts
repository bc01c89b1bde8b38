/**
 * Works on a few pieces side by side, and uses their results one at a time, in their order. Node.js compresses, unpacks
 * and reads in other threads, so this keeps several processors busy, and the memory stays that of a few pieces.
 */

import { SerialQueue } from "../../base/serial-queue.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";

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
