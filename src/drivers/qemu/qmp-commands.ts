/** Runs QMP commands, and says what a refusal, the end of QEMU and a missing answer mean for the caller. */

import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../base/errors.ts";
import { hangMs } from "../../base/time-limits.ts";

export type QmpArguments = Readonly<Record<string, unknown>>;

/**
 * - `refused`: QEMU has not carried out the command, and `text` is its reason.
 * - `ended`: QEMU has ended, or this daemon has detached from it.
 * - `late`: the outcome is unknown. QEMU may still carry out the command, but only before those that are sent later.
 */
export interface QmpFailure {
  readonly kind: "refused" | "ended" | "late";
  readonly text: string;
}

export type QmpAnswer = { readonly kind: "ok"; readonly value: unknown } | QmpFailure;

/**
 * Runs a command, and never rejects. It is late when QEMU has answered nothing for `silenceMs`. A command that is out
 * of band overtakes the others, and runs also while QEMU waits for a disk.
 */
export type AskQemu = (
  command: string,
  args: QmpArguments,
  silenceMs: number,
  isOutOfBand?: boolean,
) => Promise<QmpAnswer>;

const wording = {
  refused: { verb: "refused", next: "Correct the cause that QEMU names, and try again." },
  ended: { verb: "ended before it answered", next: "If the VM has just stopped or restarted, try again." },
  late: { verb: "has not answered", next: "It may still do so. Check the load and the disks of the worker." },
} as const;

export class QmpError extends UserError {
  readonly kind: QmpFailure["kind"];
  readonly reason: string;

  constructor(command: string, { kind, text }: QmpFailure) {
    super("DRIVER_FAILED", `QEMU ${wording[kind].verb} ${command}: ${text}`, { next: wording[kind].next });
    this.kind = kind;
    this.reason = text;
  }
}

export function isQmpError(error: unknown, kind: QmpFailure["kind"]): error is QmpError {
  return error instanceof QmpError && error.kind === kind;
}

const repeatMs = 100;

export class Qmp {
  readonly #ask: AskQemu;
  readonly #silenceMs: number;

  constructor(ask: AskQemu, silenceMs = hangMs) {
    this.#ask = ask;
    this.#silenceMs = silenceMs;
  }

  /** Returns the same connection with another time limit, which may be infinite. */
  withLimit(silenceMs: number): Qmp {
    return new Qmp(this.#ask, silenceMs);
  }

  ask(command: string, args: QmpArguments = {}, isOutOfBand = false): Promise<QmpAnswer> {
    return this.#ask(command, args, this.#silenceMs, isOutOfBand);
  }

  /** Returns the result of the command. Throws `QmpError` if there is none. */
  async must<Result = unknown>(command: string, args: object = {}): Promise<Result> {
    const answer = await this.ask(command, args as QmpArguments);
    if (answer.kind !== "ok") throw new QmpError(command, answer);
    return answer.value as Result;
  }

  /** For a step that may have been done already. Returns QEMU's refusal, or null. Throws if there is no answer. */
  async attempt(command: string, args: QmpArguments = {}): Promise<QmpError | null> {
    const answer = await this.ask(command, args);
    if (answer.kind === "ok") return null;
    if (answer.kind === "refused") return new QmpError(command, answer);
    throw new QmpError(command, answer);
  }

  /**
   * Runs `work` without a time limit, until it is complete or QEMU has ended. It must be idempotent, because it begins
   * again if the connection breaks. Nothing that ends a VM or excludes a copy may wait for this.
   */
  async cleanUp(work: (qmp: Qmp) => Promise<unknown>): Promise<void> {
    for (; ; await delay(repeatMs)) {
      try {
        return void (await work(this.withLimit(Infinity)));
      } catch (error) {
        if (isQmpError(error, "ended")) return;
        if (!isQmpError(error, "late")) throw error;
      }
    }
  }

  /** Returns QMP's RunState (qapi/run-state.json). */
  async runState(): Promise<string> {
    return (await this.must<{ readonly status: string }>("query-status")).status;
  }
}
