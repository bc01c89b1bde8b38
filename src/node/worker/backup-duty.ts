/**
 * Scheduled backups on this node. As the leader, it begins the runs that are due and gives the turns. As a worker, it
 * runs a process for each turn that it has. Both follow from the state alone, so a restart loses nothing.
 */

import { randomUUID } from "node:crypto";
import { GrowingPauses } from "../../base/growing-pauses.ts";
import { dueRun } from "../../schedule/due-runs.ts";
import type { BackupJob } from "../../schedule/job.ts";
import { minuteMs, TimeZone } from "../../schedule/time-zone.ts";
import { advanceBackups } from "../../machine/decisions/backup-turns.ts";
import type { Name, NodeId } from "../../machine/model/records.ts";
import type { BackupCommand, BackupRecord, ScheduleRecord } from "../../machine/model/schedule-record.ts";
import { momentOf } from "../../machine/state/clock.ts";
import { getVmByUuid } from "../../machine/state/query.ts";
import type { Replica } from "../../replica/replica.ts";
import type { LeaseLoop } from "../../shell/lease-loop.ts";
import { OwnSession } from "../../shell/own-session.ts";
import type { Clock } from "../../shell/ports.ts";
import type { DaemonConfig } from "../host/config.ts";
import type { Log } from "../host/log.ts";
import { promiseOf } from "../host/task-promise.ts";
import type { Requests } from "../requests/requests.ts";
import { BackupProcess } from "./backup-process.ts";

export interface BackupDutyOptions {
  readonly self: NodeId;
  readonly config: Pick<DaemonConfig, "backupCommand" | "dataDir">;
  readonly replica: Replica;
  readonly identity: { readonly epoch: number };
  readonly requests: Requests;
  readonly leases: { readonly worker: Pick<LeaseLoop, "mayRun"> };
  readonly clock: Clock;
  readonly wallClock: () => number;
  readonly log: Log;
}

const everyMs = 500;
const submitTimeoutMs = 5_000;
const silenceMs = 15 * minuteMs;

export class BackupDuty {
  readonly #options: BackupDutyOptions;
  readonly #session: OwnSession;
  /** By key of the row and index of the turn. */
  readonly #processes = new Map<string, BackupProcess>();
  /** The minute in which a schedule was found not to be due. The rules of a time zone are slow. */
  readonly #quietMinutes = new WeakMap<ScheduleRecord, number>();
  readonly #refusals = new GrowingPauses(everyMs, minuteMs);
  #address: string | null = null;
  #nextMs = 0;
  #isSubmitting = false;

  constructor(options: BackupDutyOptions) {
    this.#options = { ...options, log: options.log.for("backup") };
    this.#session = new OwnSession(options.requests, randomUUID());
  }

  /** `address` is that at which the daemon listens. */
  start(address: string): void {
    this.#address = address;
  }

  stop(): void {
    this.#address = null;
    for (const running of this.#processes.values()) running.kill();
  }

  /** Must be called periodically. */
  maintain(): void {
    const { replica, clock } = this.#options;
    if (replica.machine.schedules.size + this.#processes.size === 0) return;
    if (this.#address === null || clock() < this.#nextMs) return;
    this.#nextMs = clock() + everyMs;
    const reports = this.#work(this.#address);
    if (this.#isSubmitting) return;
    const commands = [...reports, ...(replica.raft.role === "Leader" ? this.#lead() : [])].filter(
      (command) => !this.#refusals.isPaused(JSON.stringify(command), clock()),
    );
    if (commands.length > 0) void this.#submit(commands);
  }

  #lead(): readonly BackupCommand[] {
    const { replica, wallClock } = this.#options;
    const { machine } = replica;
    const nowMs = wallClock();
    const minute = Math.floor(nowMs / minuteMs);
    const runs = machine.schedules.keys().flatMap((name): readonly BackupCommand[] => {
      const schedule = machine.schedules.get(name) as ScheduleRecord;
      if (this.#quietMinutes.get(schedule) === minute) return [];
      const { sinceMs, settings } = schedule;
      // Another version of Node.js may lack the zone. A backup at another hour is better than none.
      const zone = TimeZone.find(settings.zone) ?? new TimeZone("UTC");
      const due = dueRun({ minutes: settings.minutes, sinceMs }, zone, nowMs);
      if (due !== null) return [{ kind: "backup-run", name: name as Name, due: { sinceMs, ...due } }];
      this.#quietMinutes.set(schedule, minute);
      return [];
    });
    const changes = advanceBackups(machine, momentOf(machine, machine.lastIndex + 1, nowMs));
    return changes.length === 0 ? runs : [...runs, { kind: "backup-advance" }];
  }

  /** Starts and ends processes. Returns the reports of those that have ended. */
  #work(address: string): readonly BackupCommand[] {
    const { self, replica, leases } = this.#options;
    const { backups } = replica.machine;
    const own = new Set<string>();
    const reports: BackupCommand[] = [];
    for (const key of leases.worker.mayRun() ? backups.keys() : []) {
      const record = backups.peek(key);
      if (record?.turn?.node !== self) continue;
      const turn = record.turn.index;
      const id = `${key} ${turn}`;
      own.add(id);
      const running = this.#processes.get(id) ?? this.#begin(key, record, turn, address);
      this.#processes.set(id, running);
      if (running.outcome !== null) reports.push({ kind: "backup-report", row: key, turn, ...running.outcome });
    }
    for (const [id, running] of this.#processes) {
      if (own.has(id)) continue;
      running.kill();
      this.#processes.delete(id);
    }
    return reports;
  }

  #begin(key: string, { schedule, vm, uuid, runMs }: BackupRecord, turn: number, address: string): BackupProcess {
    const { config, replica, identity, log } = this.#options;
    const { id, settings, isUsed = false } = replica.machine.schedules.get(schedule) as ScheduleRecord;
    // A restored cluster has the same schedules, and must not delete the files of the original, which may still run.
    const scheduleId = `${id}/${identity.epoch}`;
    const name = getVmByUuid(replica.machine, uuid)?.spec.name ?? vm;
    const job: BackupJob = {
      ...{ schedule, scheduleId, settings, isUsed, dataDir: config.dataDir, key, runMs, turn },
      vm: uuid === "" ? null : { name, uuid },
    };
    log.info("a backup begins", { schedule, vm: name, turn });
    return new BackupProcess([...config.backupCommand, address], job, silenceMs);
  }

  /** What is refused or lost is computed again. */
  async #submit(commands: readonly BackupCommand[]): Promise<void> {
    this.#isSubmitting = true;
    try {
      for (const command of commands) {
        const reply = await promiseOf(this.#session.submit(command, submitTimeoutMs));
        if (!reply.ok) this.#refusals.begin(JSON.stringify(command), this.#options.clock());
      }
    } catch (error) {
      this.#options.log.debug("a step of a backup was not recorded", { error: String(error) });
    } finally {
      this.#isSubmitting = false;
    }
  }
}
