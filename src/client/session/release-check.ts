/**
 * Keeps changes from a daemon that is older than 0.6.0. It would ignore the fields that it does not know, and so write
 * a backup in clear, or give the user of a project the whole cluster.
 */

import { UserError } from "../../base/errors.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type { ProgramLevels } from "../../transport/messages.generated.ts";

/** The newest level of 0.6.0. */
const oldestKnownLevel = 9;

type TimedOptions = CallOptions & { readonly timeoutMs: number };

export class ReleaseCheck {
  readonly #now: () => number;
  #isPassed = false;

  constructor(now = () => performance.now()) {
    this.#now = now;
  }

  /** For the few commands that must work with every release. */
  waive(): void {
    this.#isPassed = true;
  }

  /** Saves the question, if another answer has described the daemon. The first release says nothing. */
  note(program: ProgramLevels | null): void {
    if ((program?.most ?? 1) >= oldestKnownLevel) this.#isPassed = true;
  }

  /** Sends an attempt of a change, with the time that the check leaves. It asks only if no daemon has passed yet. */
  async before<T>(connection: Connection, options: TimedOptions, send: (rest: CallOptions) => Promise<T>): Promise<T> {
    if (this.#isPassed) return send(options);
    const endMs = this.#now() + options.timeoutMs;
    const { program, isRetired } = await connection.cluster.identify({}, options);
    this.note(program);
    // A retired daemon names no program, and accepts only a stop and a join.
    if (!this.#isPassed && !isRetired) throw tooOld(connection.address, program?.version ?? "0.1.0");
    return send({ ...options, timeoutMs: Math.max(1, Math.ceil(endMs - this.#now())) });
  }
}

function tooOld(address: string, version: string): UserError {
  return new UserError("NOT_IMPLEMENTED", `the daemon at ${address} runs ${version}, which is too old for changes`, {
    next: "Nothing was changed. Install blixard 0.6.0 or newer there, or use the command of its own release.",
  });
}
