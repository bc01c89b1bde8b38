/**
 * Lets the daemon write a volume in Ceph that no guest uses. The worker takes the steps
 * (`core/worker/vms/fencing-epochs.ts`), and writes their trace lines. All errors are `UserError`s.
 *
 *     const epoch = await writers.begin(image);    // all former writers are fenced
 *     try {
 *       ...                                        // start the process, and learn its addresses
 *       await epoch.admit(addresses);
 *       ...                                        // note them in the metadata, write, flush, end the process
 *       await epoch.release(addresses, isOrderly);
 *     } finally {
 *       epoch.end();
 *     }
 */

import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import type { CephVolumeRecord, FencedStep } from "../state-machine/model/disks/ceph-volume-record.ts";
import type { VmEvent, WriterAnswer, WriterAsk } from "../worker/vms/event.ts";
import type { Pending, Timers } from "./ports.ts";

/** A fencing epoch: the right to change one image. Methods fail once the VM has a new owner, or a newer epoch began. */
export interface FencingEpoch {
  /** The row after the fence. If it has `replacing`, copy that snapshot back before anything else. */
  readonly volume: CephVolumeRecord;
  /** Commits the addresses of a process that has not written yet. One process is admitted at a time. */
  admit(addresses: readonly string[]): Pending<void>;
  /** Call it when that process has ended. If it fails or is not called, the worker does it after the epoch. */
  release(addresses: readonly string[], isOrderly: boolean): Pending<void>;
  /** The outcome is final: after an error, the step has not happened, unless the daemon stops. */
  commit(step: FencedStep): Pending<void>;
  /** Must be called when the process has ended. Until then, the VM does not start here. */
  end(): void;
}

type Settle = (outcome: WriterAnswer["outcome"]) => void;

export class VolumeWriters {
  readonly #report: (event: VmEvent) => void;
  readonly #timers: Timers;
  readonly #open = new Map<number, Settle>();
  #lastId = 0;
  #stopped = false;

  constructor(report: (event: VmEvent) => void, timers: Timers) {
    this.#report = report;
    this.#timers = timers;
  }

  /**
   * Commits the row of an image that may then be made. `vm-create` with `hasDisk` or the step `shared-use` makes it the
   * volume of its VM. Otherwise it is dropped: by `drop`, after an hour without a fencing epoch, or when the daemon
   * restarts.
   */
  draft({ uuid, pool, diskMib }: Pick<CephVolumeRecord, "uuid" | "pool" | "diskMib">): Pending<CephVolumeRecord> {
    return this.#ask({ kind: "draft", uuid, pool, diskMib }, (volume) => present(volume, "a draft has a row"));
  }

  /** Gives up a draft, which a worker then deletes. Fails with `WRONG_STATE` if it is the volume of its VM. */
  drop(image: string): Pending<void> {
    return this.#ask({ kind: "drop", image }, () => {});
  }

  /** Waits for this worker's previous epoch to end. Fails while the VM has a process here, except for a draft. */
  begin(image: string, signal?: AbortSignal): Pending<FencingEpoch> {
    const begun = this.#lastId + 1;
    const end = (): void => this.#send(0, { kind: "end", begun });
    const giveUp = (): void => {
      this.#settle(begun, { ok: false, code: "CONFLICT", message: "the work on the volume was cancelled" });
      end();
    };
    const nothing = (): void => {};
    const pending = this.#ask(
      { kind: "begin", image },
      (volume): FencingEpoch => ({
        volume: present(volume, "a fencing epoch has a row"),
        admit: (addresses) => this.#ask({ kind: "admit", begun, addresses }, nothing),
        release: (addresses, isOrderly) => this.#ask({ kind: "release", begun, addresses, isOrderly }, nothing),
        commit: (step) => this.#ask({ kind: "commit", begun, step }, nothing),
        end,
      }),
      () => signal?.removeEventListener("abort", giveUp),
    );
    if (signal?.aborted === true) giveUp();
    else signal?.addEventListener("abort", giveUp, { once: true });
    return pending;
  }

  carryOut({ id, outcome }: WriterAnswer): void {
    this.#settle(id, outcome);
  }

  /** Fails the requests that wait, and all further ones. */
  stop(): void {
    this.#stopped = true;
    for (const id of this.#open.keys()) this.#settle(id, daemonStops);
  }

  #ask<Value>(ask: WriterAsk, valueOf: (volume?: CephVolumeRecord) => Value, onSettled?: () => void): Pending<Value> {
    const id = ++this.#lastId;
    const waiting: Settle[] = [];
    let known: WriterAnswer["outcome"] | undefined;
    this.#open.set(id, (outcome) => {
      known = outcome;
      onSettled?.();
      for (const settle of waiting) this.#timers.nextTurn(() => settle(outcome));
    });
    this.#send(id, ask);
    return {
      // oxlint-disable-next-line unicorn/no-thenable -- the daemon awaits it
      then: (done, failed) => {
        const settle: Settle = (outcome) =>
          outcome.ok ? done(valueOf(outcome.volume)) : failed(new UserError(outcome.code, outcome.message));
        const outcome = known;
        if (outcome === undefined) waiting.push(settle);
        else this.#timers.nextTurn(() => settle(outcome));
      },
    };
  }

  #send(id: number, ask: WriterAsk): void {
    if (this.#stopped) this.#settle(id, daemonStops);
    else this.#report({ kind: "writer-asked", id, ask });
  }

  #settle(id: number, outcome: WriterAnswer["outcome"]): void {
    const settle = this.#open.get(id);
    this.#open.delete(id);
    settle?.(outcome);
  }
}

const daemonStops = { ok: false, code: "UNREACHABLE", message: "the daemon of the worker stops" } as const;
