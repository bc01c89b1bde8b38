/** Connects the loop of scheduled backups with the daemon, which runs a process for each backup slot. */

import { randomUUID } from "node:crypto";
import { minuteMs } from "../../../core/retention/time-zone.ts";
import { BackupLoop, type BackupPorts } from "../../../core/loops/backup-loop.ts";
import type { LeaseLoop } from "../../../core/loops/lease-loop.ts";
import type { DaemonConfig } from "../../host/config.ts";
import type { Log } from "../../host/log.ts";
import { BackupProcess } from "./backup-process.ts";

export interface BackupDutyOptions extends Omit<BackupPorts, "sessionId" | "mayRun" | "begin" | "log"> {
  readonly config: Pick<DaemonConfig, "backupCommand" | "dataDir">;
  readonly leases: { readonly worker: Pick<LeaseLoop, "mayRun"> };
  readonly log: Log;
}

const silenceMs = 15 * minuteMs;

export class BackupDuty {
  readonly #options: BackupDutyOptions;
  #loop: BackupLoop | null = null;

  constructor(options: BackupDutyOptions) {
    this.#options = { ...options };
  }

  /** `address` is that at which the daemon listens. */
  start(address: string): void {
    const { config, leases, log } = this.#options;
    this.#loop = new BackupLoop({
      ...this.#options,
      sessionId: randomUUID(),
      mayRun: () => leases.worker.mayRun(),
      begin: (job) =>
        new BackupProcess([...config.backupCommand, address], { ...job, dataDir: config.dataDir }, silenceMs),
      log: log.for("backup"),
    });
  }

  stop(): void {
    this.#loop?.stop();
    this.#loop = null;
  }

  /** Must be called periodically. */
  maintain(): void {
    this.#loop?.maintain();
  }
}
