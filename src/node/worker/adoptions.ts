/**
 * The run directories that a new daemon has not examined yet (row P5). The daemon answers requests meanwhile, and a VM
 * in such a directory may run although it has no handle.
 */

import { setTimeout as delay } from "node:timers/promises";
import { UserError } from "../../base/errors.ts";
import { monotonicClock } from "../host/concrete.ts";

/** An adoption takes milliseconds. But without a quorum, that of another worker's VM does not begin. */
const adoptionWaitMs = 60_000;
const pollMs = 20;

export class Adoptions {
  /** By uuid. `all`: the directories were not listed yet. */
  #pending: Set<string> | "all" = new Set();

  /** Must be called before the daemon answers requests. */
  expectAll(): void {
    this.#pending = "all";
  }

  expect(uuids: readonly string[]): void {
    this.#pending = new Set(uuids);
  }

  noteDone(uuid: string): void {
    if (this.#pending !== "all") this.#pending.delete(uuid);
  }

  isPending(uuid: string): boolean {
    return this.#pending === "all" || this.#pending.has(uuid);
  }

  /** Waits until it is known whether the VM runs here. */
  async wait(uuid: string, withinMs = adoptionWaitMs): Promise<void> {
    const endMs = monotonicClock() + withinMs;
    while (this.isPending(uuid)) {
      if (monotonicClock() >= endMs)
        throw new UserError("WRONG_STATE", "the daemon of the worker has restarted and has not adopted the VM yet", {
          next: "See `blixard cluster health`, and run the command again.",
        });
      await delay(pollMs, undefined, { ref: false });
    }
  }
}
