/**
 * Asks every member again and again during a validation. Most checks wait minutes for a busy machine, so they cannot
 * tell it from a dead or frozen one in time.
 */

import { briefMs, hungDaemonMs } from "../../base/time-limits.ts";
import type { Connection } from "../../transport/client.ts";
import { type Clock, realClock } from "../session/clock.ts";
import { requireUserError } from "../session/user-error.ts";
import { formatDuration } from "../values/duration.ts";
import { type CheckResult, failed } from "./results.ts";
import type { Worker } from "./validation-run.ts";

/** It outlasts the restart of a daemon, and leaves the command time to end within a minute. */
const silenceMs = hungDaemonMs + 5_000;
const pauseMs = 3_000;
/** The member has left the cluster. */
const noSilence = ["NOT_FOUND"];

export class MemberWatch {
  readonly #daemon: Pick<Connection, "cluster">;
  readonly #members: readonly Worker[];
  readonly #ownId: string;
  readonly #onSilence: (failures: readonly CheckResult[]) => void;
  readonly #clock: Clock;
  #isStopped = false;

  /** `ownId` is the member at `daemon`, which asks the others. `onSilence` is called at most once. */
  constructor(
    daemon: Pick<Connection, "cluster">,
    members: readonly Worker[],
    ownId: string,
    onSilence: (failures: readonly CheckResult[]) => void,
    clock = realClock,
  ) {
    this.#daemon = daemon;
    this.#members = members;
    this.#ownId = ownId;
    this.#onSilence = onSilence;
    this.#clock = clock;
    void this.#watch();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves when each member has answered once more, or after `onSilence`. */
  async allAnswer(): Promise<void> {
    const reasons = await Promise.all(this.#members.map((member) => this.#whySilent(member)));
    if (reasons.every((reason) => reason === null)) return;
    // Without the own daemon, nothing is known about the others.
    const own = this.#members.find(({ nodeId }) => nodeId === this.#ownId);
    const ownReason = own === undefined ? null : await this.#ask(own, briefMs);
    const failures =
      own !== undefined && ownReason !== null
        ? [silenceOf(own, ownReason)]
        : this.#members.flatMap((member, at) => (reasons[at] == null ? [] : [silenceOf(member, reasons[at])]));
    if (this.#isStopped) return;
    this.stop();
    this.#onSilence(failures);
  }

  async #watch(): Promise<void> {
    while (!this.#isStopped) {
      await this.#clock.sleep(pauseMs);
      if (!this.#isStopped) await this.allAnswer();
    }
  }

  async #whySilent(member: Worker): Promise<string | null> {
    const endMs = this.#clock.now() + silenceMs;
    for (; ; await this.#clock.sleep(1_000)) {
      const reason = await this.#ask(member, Math.max(pauseMs, endMs - this.#clock.now()));
      if (reason === null || this.#clock.now() >= endMs) return reason;
    }
  }

  /** Returns why the member has not answered, or null. After `stop`, the connection may be closed. */
  async #ask({ nodeId }: Worker, timeoutMs: number): Promise<string | null> {
    if (this.#isStopped) return null;
    try {
      await this.#daemon.cluster.probeNode({ nodeId }, { timeoutMs: Math.ceil(timeoutMs) });
      return null;
    } catch (thrown) {
      const { code, message } = requireUserError(thrown);
      return noSilence.includes(code) ? null : message;
    }
  }
}

function silenceOf({ name }: Worker, reason: string): CheckResult {
  const text = `it has not answered for ${formatDuration(silenceMs)}, so the run has ended: ${reason}`;
  const next = `Bring ${name} back, or remove it with \`blixard cluster remove\`. Then validate again.`;
  return { check: "member", nodes: [name], ...failed(text, next) };
}
