/** Effects of entries that are not commands on the replicated state: events, and the record of former members. */

import { assert, present } from "../../../base/assert.ts";
import { advance, momentOf } from "./clock.ts";
import { keepEvents } from "./events.ts";
import { lostWorkerRows, recoveredStampRows } from "./former-disks.ts";
import { formerDiskLevel, levelOf, scheduleGuardLevel } from "../model/level.ts";
import { nodeSubject } from "../model/access/credential-record.ts";
import { drainOf } from "../model/placement/drain-record.ts";
import { roundKey, runningRound } from "../model/cluster/round-record.ts";
import type { Happening, NodeId } from "../model/records.ts";
import type { RowChange } from "../tables/row-change.ts";
import type { ReplicatedState, Store } from "./state.ts";
import { phrase } from "../texts/wording.ts";
import { copyKey } from "../model/disks/volume-record.ts";
import { listCopies } from "./query.ts";
import { carryOut } from "./write.ts";
import { shareOf } from "./shards.ts";
import { cephRecoveryEvents, cephRecoveryWrites } from "./ceph-recovery.ts";

/** A member of the group, with the fields that events show. */
export interface PlacedMember {
  readonly id: NodeId;
  readonly name: string;
  readonly address: string;
  readonly role: "voter" | "learner";
}

/** Index of the entry, and its time by the leader's clock in milliseconds since the epoch. */
export interface GroupEntry {
  readonly index: number;
  readonly timeMs: number;
}

/** Applies a committed configuration entry. Returns the rows that changed. */
export function applyMembers(
  state: ReplicatedState,
  entry: GroupEntry,
  before: readonly PlacedMember[],
  after: readonly PlacedMember[],
): readonly RowChange[] {
  // Only `meta` removes a node for ever. It may return to a shard.
  const isShard = (shareOf(state)?.shard ?? 0) > 0;
  return changeState(state, entry, memberEvents(before, after), isShard ? [] : leaving(before, after));
}

function leaving(before: readonly PlacedMember[], after: readonly PlacedMember[]): readonly NodeId[] {
  return before.map(({ id }) => id).filter((id) => after.every((member) => member.id !== id));
}

function memberEvents(before: readonly PlacedMember[], after: readonly PlacedMember[]): readonly Happening[] {
  const was = new Map(before.map((member) => [member.id, member]));
  const is = new Set(after.map(({ id }) => id));
  const describeMember = (what: string, { id, name, role, address }: PlacedMember): Happening => {
    return {
      kind: "member",
      what,
      subject: name,
      node: id,
      text: what === "removed" ? "" : phrase("member-at", role, address),
    };
  };
  const happened: Happening[] = [];
  for (const member of after) {
    const known = was.get(member.id);
    if (known === undefined) happened.push(describeMember("joined", member));
    else if (known.role !== member.role)
      happened.push(describeMember(member.role === "voter" ? "promoted" : "demoted", member));
    else if (known.address !== member.address) happened.push(describeMember("moved", member));
  }
  for (const member of before) if (!is.has(member.id)) happened.push(describeMember("removed", member));
  return happened;
}

/** Applies the first entry of a leader's term. `leader` is null in logs of versions that did not record it. */
export function applyLeader(
  state: ReplicatedState,
  entry: GroupEntry,
  term: number,
  leader: NodeId | null,
): readonly RowChange[] {
  return changeState(state, entry, [
    { kind: "leader", what: "elected", subject: `term ${term}`, node: leader, text: "" },
  ]);
}

/** The epoch that a recovery ends, and how far its log was certainly committed. */
export interface LostEpoch {
  readonly epoch: number;
  readonly appliedIndex: number;
  /** The state comes from a backup, so that epoch may live on, as in a drill. */
  readonly isRestored?: boolean;
}

/** Applies the entry that recovers the cluster in a new `epoch`, with `after` as its only member. */
export function applyRecovery(
  state: ReplicatedState,
  entry: GroupEntry,
  epoch: number,
  before: readonly PlacedMember[],
  after: PlacedMember,
  lost: LostEpoch = { epoch: 1, appliedIndex: 0 },
): readonly RowChange[] {
  const recovered: Happening = {
    kind: "cluster",
    what: "recovered",
    subject: `epoch ${epoch}`,
    node: after.id,
    text: phrase("recovered-with", after.name),
  };
  const cancelled: readonly Happening[] =
    runningRound(state) === undefined
      ? []
      : [{ kind: "cluster", what: "maintenance-cancelled", subject: "round", node: null, text: "" }];
  const happened = [recovered, ...cancelled, ...memberEvents(before, [after]), ...cephRecoveryEvents(state)];
  const changes = changeState(state, entry, happened, leaving(before, [after]));
  const store = state as Store;
  const workers = recordLostWorkers(store, after.id, lost, entry.index - 1);
  const aside = [...dropAssertions(store), ...setCopiesAside(store), ...setCephAside(store)];
  const resting = lost.isRestored === true ? restSchedules(store) : [];
  return [...changes, ...workers, ...aside, ...cancelRound(store), ...resting];
}

/** Keeps all schedules from their targets until an admin resumes them. Their backups count as missing meanwhile. */
function restSchedules(store: Store): readonly RowChange[] {
  if (levelOf(store) < scheduleGuardLevel) return [];
  const changes: RowChange[] = [];
  for (const key of store.schedules.keys()) {
    const schedule = present(store.schedules.get(key), "a key of a table has a record");
    carryOut(store, { table: "schedule", key, record: { ...schedule, isResting: true } }, changes);
  }
  for (const key of store.backups.keys()) {
    const { turn: _, retryMs: __, ...backup } = present(store.backups.get(key), "a key of a table has a record");
    const problem = { kind: "missing", text: phrase("schedule-rests", backup.schedule) } as const;
    carryOut(store, { table: "backup", key, record: { ...backup, state: "failed", problem } }, changes);
  }
  return changes;
}

function setCephAside(store: Store): readonly RowChange[] {
  const changes: RowChange[] = [];
  for (const write of cephRecoveryWrites(store)) carryOut(store, write, changes);
  return changes;
}

function recordLostWorkers(store: Store, founder: NodeId, lost: LostEpoch, lastIndex: number): readonly RowChange[] {
  if (levelOf(store) < formerDiskLevel) return [];
  const changes: RowChange[] = [];
  const rows = lostWorkerRows(store, founder, lost.epoch, { lastIndex, appliedIndex: lost.appliedIndex });
  for (const write of [...rows, ...recoveredStampRows(store)]) carryOut(store, write, changes);
  return changes;
}

/** Cancels the maintenance round and its drains. The recovered state may lack steps, so a command could run twice. */
function cancelRound(store: Store): readonly RowChange[] {
  const { workers, rounds } = store;
  const drained = workers.keys().flatMap((node) => {
    const worker = present(workers.get(node), "a key of a table has a record");
    return drainOf(worker)?.by === "maintenance" ? [workers.set(node, { ...worker, admin: "active" })] : [];
  });
  const round = runningRound(store);
  if (round === undefined) return drained;
  return [...drained, rounds.set(roundKey, { ...round, end: { outcome: "cancelled", reason: "" } })];
}

/**
 * The recovered state may lack exclusions and failovers. So a replica that is recorded as in sync may be stale, or
 * newer than the primary copy: it must neither take over nor be overwritten. Any copy may be newer than its row says.
 */
function setCopiesAside(store: Store): readonly RowChange[] {
  const changes: RowChange[] = [];
  for (const { state, isSuccessor: _, syncedIndex, ...copy } of listCopies(store)) {
    if (state === undefined && syncedIndex === undefined) continue;
    const record = state === undefined ? copy : { ...copy, isOnly: true as const };
    carryOut(store, { table: "copy", key: copyKey(copy.uuid, copy.node), record }, changes);
  }
  return changes;
}

/** Drops all fencing confirmations: a machine may have come back in lost entries, and run its pinned VMs. */
function dropAssertions({ leases }: Store): readonly RowChange[] {
  return leases.keys().flatMap((node) => {
    const { off, ...lease } = present(leases.get(node), "a key of a table has a record");
    return off === undefined ? [] : [leases.set(node, lease)];
  });
}

function changeState(
  state: ReplicatedState,
  { index, timeMs }: GroupEntry,
  happened: readonly Happening[],
  left: readonly NodeId[] = [],
): readonly RowChange[] {
  const store = state as Store;
  assert(index > store.lastIndex, "entries are applied in the order of the log, each once");
  if (happened.length === 0) return [];
  const changes: RowChange[] = [];
  const moment = momentOf(store, index, timeMs);
  advance(store, moment, false, changes);
  for (const node of left) {
    changes.push(store.former.set(node, { node, removedIndex: index }));
    const subject = nodeSubject(node);
    if (store.credentials.has(subject)) changes.push(store.credentials.delete(subject));
    for (const table of [store.nodeAddresses, store.dataAddresses])
      if (table.has(node)) changes.push(table.delete(node));
  }
  keepEvents(store, happened, moment, changes);
  store.lastIndex = index;
  return changes;
}
