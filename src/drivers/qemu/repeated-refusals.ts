/**
 * Notices that QEMU refuses a command again and again. Many callers repeat a command or ignore its refusal, because it
 * may come too early or have been carried out already. A QEMU that never accepts it must not stay unnoticed.
 */

import type { QmpAnswer } from "./qmp-commands.ts";

const leastRepetitions = 10;
/** These are refused in normal operation: they remove what may not exist, or find out what QEMU can do. */
const trials = /^(?:yank|query-yank|query-accelerators|blockdev-set-active|.*-(?:del|remove|cancel))$/;

export class RepeatedRefusals {
  readonly #onRepetition: (problem: string) => void;
  /** By command: its refusals since QEMU has last accepted it. */
  readonly #refusals = new Map<string, { readonly count: number; readonly problem: string }>();

  constructor(onRepetition: (problem: string) => void) {
    this.#onRepetition = onRepetition;
  }

  note(command: string, answer: QmpAnswer): void {
    if (answer.kind === "ok") this.#refusals.delete(command);
    if (answer.kind !== "refused" || trials.test(command)) return;
    const count = (this.#refusals.get(command)?.count ?? 0) + 1;
    const problem = `QEMU keeps refusing ${command}: ${answer.text}`;
    this.#refusals.set(command, { count, problem });
    if (count === leastRepetitions) this.#onRepetition(problem);
  }

  get problems(): readonly string[] {
    return [...this.#refusals.values()].filter(({ count }) => count >= leastRepetitions).map(({ problem }) => problem);
  }
}
