/** Runs expensive work for logins one at a time. scrypt shares its few threads with the writes of the log. */

import { UserError } from "../../../base/errors.ts";

const mostWaiting = 16;

export class LoginQueue {
  /** Browsers that have logged in before wait only for each other. */
  readonly #waiting = { known: [] as (() => void)[], others: [] as (() => void)[] };
  #isBusy = false;

  async run<T>(isKnown: boolean, work: () => Promise<T>): Promise<T> {
    const waiting = isKnown ? this.#waiting.known : this.#waiting.others;
    if (waiting.length >= mostWaiting)
      throw new UserError("OVERLOADED", "too many logins are waiting", { next: "Try again, or at another node." });
    if (this.#isBusy) await new Promise<void>((resolve) => waiting.push(resolve));
    this.#isBusy = true;
    try {
      return await work();
    } finally {
      const next = this.#waiting.known.shift() ?? this.#waiting.others.shift();
      if (next === undefined) this.#isBusy = false;
      else next();
    }
  }
}
