/**
 * Decides who writes which backup now. The leader proposes `backup-advance` whenever this would change a row, so the
 * next leader continues a run where it is.
 *
 *     waiting ──► running ──► done
 *        ▲          │ │
 *        └──────────┘ └─────► failed ──► running, after a pause
 *     lease or disk is gone
 */

import type { Write } from "../../model/decision.ts";
import { scheduleLimits } from "../../model/disks/schedule-limits.ts";
import { largeBackupLevel, levelOf, projectIdLevel } from "../../model/level.ts";
import type { Moment } from "../../model/moment.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import type { BackupRecord } from "../../model/disks/schedule-record.ts";
import { identityOf } from "../../state/event-subject.ts";
import { recordEvent } from "../../state/events.ts";
import { getVmByUuid } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Text } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";

/** Maximum number of concurrent backups of all schedules: per worker, or below `largeBackupLevel` per cluster. */
const mostSlots = 2;

type Row = readonly [key: string, record: BackupRecord];

export function advanceBackups(state: ReplicatedState, moment: Moment): readonly Write[] {
  const rows = new Map<string, BackupRecord | null>();
  const events: Write[] = [];
  const running: BackupRecord[] = [];
  const ready: Row[] = [];
  for (const key of state.backups.keys()) {
    const stored = state.backups.peek(key) as BackupRecord;
    const vm = getVmByUuid(state, stored.uuid);
    if (stored.uuid !== "" && (vm === undefined || vm.desired === "deleted")) {
      rows.set(key, null);
      events.push(...unrenewedLockEvents(state, stored));
      continue;
    }
    const { turn, ...rest } = stored;
    const isTaken = turn !== undefined && !(hasLease(state, turn.node) && (vm?.owner ?? turn.node) === turn.node);
    const record: BackupRecord = isTaken ? { ...rest, state: "waiting" } : stored;
    if (isTaken) rows.set(key, record);
    if (record.state === "running") running.push(record);
    if (record.state !== "waiting" && (record.retryMs ?? Infinity) > moment.nowMs) continue;
    if (workerFor(state, record, vm) !== undefined) {
      if (vm?.migration === undefined) ready.push([key, record]);
    } else if (record.problem === undefined) {
      const owner = vm && (state.workers.get(vm.owner)?.name ?? vm.owner);
      const text = owner === undefined ? phrase("backup-without-workers") : phrase("backup-without-worker", owner);
      rows.set(key, { ...record, problem: { kind: "missing", text } });
      events.push(backupEvent(state, record, "missing", text, vm?.owner));
    }
  }
  for (const [key, record] of slotsFor(state, ready, running, moment.index)) rows.set(key, record);
  return [...[...rows].map(([key, record]): Write => ({ table: "backup", key, record })), ...events];
}

/** The oldest backup is renewed first, so runs that take too long do not always leave out the same VMs. */
function slotsFor(
  state: ReplicatedState,
  ready: Row[],
  running: readonly BackupRecord[],
  index: number,
): readonly Row[] {
  const given: Row[] = [];
  const isFree = levelOf(state) < largeBackupLevel ? isFreeInCluster : isFreeOnWorker;
  const active = [...running];
  // Only one backup at a time can read the disk of a VM.
  const busy = new Set(running.map(({ uuid }) => uuid));
  ready.sort(([, one], [, other]) => (one.good?.takenMs ?? 0) - (other.good?.takenMs ?? 0));
  for (const [key, { retryMs: _, ...record }] of ready) {
    const node = workerFor(state, record, getVmByUuid(state, record.uuid));
    if (node === undefined || busy.has(record.uuid)) continue;
    if (!isFree(active, node, record.schedule, state)) continue;
    const begun: BackupRecord = { ...record, state: "running", turn: { node, index } };
    busy.add(record.uuid);
    active.push(begun);
    given.push([key, begun]);
  }
  return given;
}

function isFreeInCluster(active: readonly BackupRecord[]): boolean {
  return active.length < mostSlots;
}

/** A worker writes one backup per schedule at a time, so the schedule's bandwidth limit applies per worker. */
function isFreeOnWorker(active: readonly BackupRecord[], node: NodeId, name: string, state: ReplicatedState): boolean {
  const { parallel = scheduleLimits.defaultParallel } = state.schedules.peek(name)?.settings ?? {};
  if (active.filter(({ schedule }) => schedule === name).length >= parallel) return false;
  const own = active.filter(({ turn }) => turn?.node === node);
  return own.length < mostSlots && own.every(({ schedule }) => schedule !== name);
}

/** Chooses the worker for a backup: the VM's owner, or for the cluster state the next worker after each failure. */
export function workerFor(
  state: ReplicatedState,
  { failures }: BackupRecord,
  vm: VmRecord | undefined,
): NodeId | undefined {
  if (vm !== undefined) return hasLease(state, vm.owner) ? vm.owner : undefined;
  const workers = state.workers.keys().filter((node) => hasLease(state, node));
  return workers[failures % Math.max(1, workers.length)];
}

function hasLease(state: ReplicatedState, node: NodeId): boolean {
  return state.workers.has(node) && state.leases.get(node)?.held === true;
}

export function backupEvent(
  state: ReplicatedState,
  record: BackupRecord,
  what: string,
  text: Text,
  node?: NodeId,
): Write {
  const { schedule, vm, uuid } = record;
  const subject = vm === "" ? "(cluster)" : vm;
  const event = {
    kind: "backup",
    what,
    subject,
    node: node ?? null,
    text: phrase("backup-of", schedule, text),
  } as const;
  if (uuid === "" || levelOf(state) < projectIdLevel) return recordEvent(event);
  // Another VM may have got the name since the run began.
  const saved = getVmByUuid(state, uuid);
  return recordEvent({ ...event, ...(saved === undefined ? { vmUuid: uuid } : identityOf(saved)) });
}

export function lockText(untilMs: number): Text {
  return phrase("backup-locked", untilMs);
}

/** For a row that is deleted: no run extends the lock of its last backup any more. */
export function unrenewedLockEvents(state: ReplicatedState, record: BackupRecord): readonly Write[] {
  const untilMs = record.good?.lockedUntilMs;
  return untilMs === undefined ? [] : [backupEvent(state, record, "lock-not-renewed", lockText(untilMs))];
}
