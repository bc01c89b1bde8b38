/**
 * Scheduled backups on this node. The worker that has the disk of a VM must write its backup, although that worker or
 * the leader may fail meanwhile. So the log grants each backup a *slot*
 * (`core/state-machine/decisions/backups/backup-slots.ts`).
 *
 * 1. The leader submits `backup-run` when a schedule is due, and `backup-advance` to assign and revoke slots.
 * 2. A worker starts one process for each of its slots.
 * 3. When the process has ended, the worker submits `backup-report` with the index of that slot.
 *
 * A worker keeps a process only while it has the slot, holds its lease and is not shutting down. Each pass derives its
 * commands from the applied state, so a lost command is submitted again. After a crash, the next daemon starts a new
 * process for each slot that it still has.
 */

import { GrowingPauses } from "../../base/backoff.ts";
import { advanceBackups } from "../state-machine/decisions/backups/backup-slots.ts";
import { drainOf } from "../state-machine/model/placement/drain-record.ts";
import { levelOf } from "../state-machine/model/level.ts";
import type { Name, NodeId } from "../state-machine/model/records.ts";
import type { BackupCommand, BackupRecord, ScheduleRecord } from "../state-machine/model/disks/schedule-record.ts";
import { momentOf } from "../state-machine/state/clock.ts";
import { getVmByUuid } from "../state-machine/state/query.ts";
import type { GroupMember } from "../member/group-member.ts";
import { dueRun } from "../retention/due-runs.ts";
import type { BackupJob, BackupOutcome } from "../retention/job.ts";
import { minuteMs, TimeZone } from "../retention/time-zone.ts";
import type { LogRequests } from "./log-requests.ts";
import { OwnSession } from "./own-session.ts";
import type { Clock, ShellLog } from "./ports.ts";
import { spawn, type Task } from "./task.ts";

/** The backup that runs for one slot. */
export interface RunningBackup {
  /** Null while it works. */
  readonly outcome: BackupOutcome | null;
  kill(): void;
}

export interface BackupPorts {
  readonly self: NodeId;
  readonly groupMember: GroupMember;
  readonly identity: { readonly epoch: number };
  readonly requests: Pick<LogRequests, "submit">;
  /** Unique id of the session with which commands are submitted. */
  readonly sessionId: string;
  /** Whether this worker holds its lease. */
  readonly mayRun: () => boolean;
  readonly begin: (job: Omit<BackupJob, "dataDir">) => RunningBackup;
  readonly clock: Clock;
  readonly wallClock: () => number;
  readonly log: ShellLog;
}

const everyMs = 500;
const submitTimeoutMs = 5_000;

export class BackupLoop {
  readonly #ports: BackupPorts;
  readonly #session: OwnSession;
  /** By key of the row and index of the backup slot. */
  readonly #processes = new Map<string, RunningBackup>();
  /** The minute in which a schedule was found not to be due. Cached, because time zone conversions are slow. */
  readonly #quietMinutes = new WeakMap<ScheduleRecord, number>();
  readonly #refusals = new GrowingPauses(everyMs, minuteMs);
  #nextMs = 0;
  #isSubmitting = false;

  constructor(ports: BackupPorts) {
    this.#ports = ports;
    this.#session = new OwnSession(ports.requests, ports.sessionId);
  }

  stop(): void {
    for (const running of this.#processes.values()) running.kill();
  }

  /** Must be called periodically. */
  maintain(): void {
    const { groupMember, clock } = this.#ports;
    if (groupMember.state.schedules.size + this.#processes.size === 0) return;
    // Stop the backups at once, because they would block the live migrations of the shutdown.
    if (this.#isShuttingDown()) this.stop();
    if (clock() < this.#nextMs) return;
    this.#nextMs = clock() + everyMs;
    const reports = this.#work();
    if (this.#isSubmitting) return;
    const commands = [...reports, ...(groupMember.raft.role === "Leader" ? this.#lead() : [])].filter(
      (command) => !this.#refusals.isPaused(JSON.stringify(command), clock()),
    );
    if (commands.length > 0) spawn(this.#submit(commands));
  }

  /** Backups stop at a shutdown, because they block live migrations. Each restarts on the next worker of its VM. */
  #isShuttingDown(): boolean {
    const { self, groupMember } = this.#ports;
    return drainOf(groupMember.state.workers.get(self))?.by === "shutdown";
  }

  #lead(): readonly BackupCommand[] {
    const { groupMember, wallClock } = this.#ports;
    const { state } = groupMember;
    const nowMs = wallClock();
    const minute = Math.floor(nowMs / minuteMs);
    const runs = state.schedules.keys().flatMap((name): readonly BackupCommand[] => {
      const schedule = state.schedules.get(name) as ScheduleRecord;
      if (this.#quietMinutes.get(schedule) === minute) return [];
      const { sinceMs, settings } = schedule;
      // Another version of Node.js may lack the zone. A backup at another hour is better than none.
      const zone = TimeZone.find(settings.zone) ?? new TimeZone("UTC");
      const due = dueRun({ minutes: settings.minutes, sinceMs }, zone, nowMs);
      if (due !== null) return [{ kind: "backup-run", name: name as Name, due: { sinceMs, ...due } }];
      this.#quietMinutes.set(schedule, minute);
      return [];
    });
    const changes = advanceBackups(state, momentOf(state, state.lastIndex + 1, nowMs));
    return changes.length === 0 ? runs : [...runs, { kind: "backup-advance" }];
  }

  /** Starts and ends processes. Returns the reports of those that have ended. */
  #work(): readonly BackupCommand[] {
    const { self, groupMember, mayRun } = this.#ports;
    const { backups } = groupMember.state;
    const own = new Set<string>();
    const reports: BackupCommand[] = [];
    for (const key of mayRun() && !this.#isShuttingDown() ? backups.keys() : []) {
      const record = backups.peek(key);
      if (record?.turn?.node !== self) continue;
      const slot = record.turn.index;
      const id = `${key} ${slot}`;
      own.add(id);
      const running = this.#processes.get(id) ?? this.#begin(key, record, slot);
      this.#processes.set(id, running);
      if (running.outcome !== null) reports.push({ kind: "backup-report", row: key, turn: slot, ...running.outcome });
    }
    for (const [id, running] of this.#processes) {
      if (own.has(id)) continue;
      running.kill();
      this.#processes.delete(id);
    }
    return reports;
  }

  #begin(key: string, backup: BackupRecord, slot: number): RunningBackup {
    const { schedule, vm, uuid, runMs, good, catalogue } = backup;
    const { begin, groupMember, identity, log } = this.#ports;
    const record = groupMember.state.schedules.get(schedule) as ScheduleRecord;
    const { id, settings, isUsed = false, encryption } = record;
    const { author } = backup.isAlone === true || runMs !== record.runMs ? backup : record;
    // A restored cluster has the same schedules, and must not delete the files of the original, which may still run.
    const scheduleId = `${id}/${identity.epoch}`;
    const name = getVmByUuid(groupMember.state, uuid)?.spec.name ?? vm;
    log.info("a backup begins", { schedule, vm: name, turn: slot });
    return begin({
      schedule,
      scheduleId,
      settings,
      isUsed,
      key,
      runMs,
      turn: slot,
      vm: uuid === "" ? null : { name, uuid },
      level: levelOf(groupMember.state),
      ...(encryption !== undefined && { encryption }),
      ...(good !== undefined && { lastGood: good }),
      ...(catalogue !== undefined && { catalogue }),
      ...(author !== undefined && { author }),
    });
  }

  /** Does not retry: a refused or lost command is derived from the state again. */
  *#submit(commands: readonly BackupCommand[]): Task<void> {
    this.#isSubmitting = true;
    try {
      for (const command of commands) {
        const reply = yield* this.#session.submit(command, submitTimeoutMs);
        if (!reply.ok) this.#refusals.begin(JSON.stringify(command), this.#ports.clock());
      }
    } catch (error) {
      this.#ports.log.debug("a step of a backup was not recorded", { error: String(error) });
    } finally {
      this.#isSubmitting = false;
    }
  }
}
