/** Keeps the latest backups of the schedules while a list of VMs is open. */

import { groupBy } from "../../base/lists.ts";
import { listBackups } from "../../client/backups/backup-list.ts";
import type { BackupView, ScheduleView } from "../../transport/messages.generated.ts";
import type { DaemonLink } from "./daemon-link.ts";
import { Repeater } from "./repeater.ts";

const pollMs = 10_000;

export class BackupMirror {
  /** By the uuid of the VM. Undefined until they are read, and after a failure. */
  backups: ReadonlyMap<string, readonly BackupView[]> | undefined;
  schedules: readonly ScheduleView[] = [];
  readonly #poller = new Repeater();
  #seenMs = 0;

  constructor(link: DaemonLink, changed: () => void, signal: AbortSignal) {
    const poll = async (): Promise<void> => {
      let read: BackupMirror["backups"];
      try {
        if (!this.#isInSight) return;
        const { backups, schedules } = await listBackups(link.session, {});
        read = groupBy(backups, ({ uuid }) => uuid);
        this.schedules = schedules;
      } finally {
        this.backups = read;
        if (this.#isInSight) changed();
      }
    };
    this.#poller.start(poll, () => pollMs, signal);
  }

  /** Records that a list is open, which keeps the poll running. */
  see(): void {
    const wasInSight = this.#isInSight;
    this.#seenMs = Date.now();
    if (!wasInSight) this.#poller.wake();
  }

  get #isInSight(): boolean {
    return Date.now() - this.#seenMs < pollMs;
  }
}
