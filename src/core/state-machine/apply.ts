/**
 * Applies committed entries to the replicated state. This is the only way to change the state (row P1).
 *
 * Every node applies the same entries, and must reach the same state. So `apply` is a pure function of the state and
 * the entry: it uses no clock, no random numbers and no configuration of the node. For each entry it
 *
 * 1. decodes the envelope, and checks the shape of the command against the level of the cluster;
 * 2. returns the stored reply if the session has had this request, so that a repeated request is applied once;
 * 3. checks the rights and the expectation of the sender, and decides the command (`decide.ts`), which changes nothing;
 * 4. carries out the writes of the decision, and derives events and reservations from them;
 * 5. stores the reply in the session, and returns the changed rows.
 *
 * An invalid command gets a refusal, which is the same on all nodes. `apply` throws only if an internal invariant is
 * violated, or if an entry raises the cluster to a level that this program does not support.
 *
 * The state is in memory, and the caller stores the changed rows later. After a crash, the node loads the stored rows,
 * and applies the entries after them again.
 */

import { assert } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { commandProblem } from "./check-command.ts";
import { decide } from "./decide.ts";
import { rightsRefusal } from "./decisions/access/project-rights.ts";
import { reasonToWait } from "./decisions/kv/batch.ts";
import { openEnvelope } from "./envelope.ts";
import type { Command, Envelope, Refusal, Reply } from "./model/commands.ts";
import { type Decision, refuse, type Write } from "./model/decision.ts";
import { levelOf, newestLevel } from "./model/level.ts";
import type { Moment } from "./model/moment.ts";
import { reservationOf } from "./model/placement/reservation.ts";
import type { Happening } from "./model/records.ts";
import { vmInWords } from "./model/vms/vm-text.ts";
import { authorOf, eventsOfRequest } from "./state/author.ts";
import { advance, momentOf } from "./state/clock.ts";
import { eventsOf, keepEvents } from "./state/events.ts";
import { findReply, refusalOf, storeReply } from "./state/session.ts";
import { shareOf } from "./state/shards.ts";
import type { ReplicatedState, Store } from "./state/state.ts";
import { type VolumeChange, watchVolumes } from "./state/volume-changes.ts";
import {
  carryOut,
  leaseChange,
  type LeaseChange,
  offerChange,
  type OfferChange,
  type ReservationChange,
  vmChange,
  type VmChange,
  writeLeaf,
} from "./state/write.ts";
import type { Passage } from "./tables/packed-bytes.ts";
import type { RowChange } from "./tables/row-change.ts";
import { expectationRefusal } from "./decisions/access/expectation.ts";

export type { LeaseChange, OfferChange, ReservationChange, VmChange, VmState } from "./state/write.ts";

/** A committed entry of kind `command`. */
export interface AppliedEntry {
  readonly index: number;
  readonly term: number;
  /** Time of the leader's clock when it appended the entry, in milliseconds since the epoch. */
  readonly timeMs: number;
  readonly payload: Uint8Array | Passage;
}

export interface Applied {
  readonly reply: Reply;
  /** The changed rows, each at most once. */
  readonly changes: readonly RowChange[];
  readonly vmChanges: readonly VmChange[];
  readonly leaseChanges: readonly LeaseChange[];
  readonly reservationChanges: readonly ReservationChange[];
  readonly offerChanges: readonly OfferChange[];
  readonly volumeChanges: readonly VolumeChange[];
  /** The writes of the decision, for watchers. */
  readonly writes: readonly Write[];
}

/**
 * Applies a committed entry. Call it once for each entry, in the order of the log; entries of other kinds leave gaps in
 * the indexes. An invalid command is refused and does not change the state, and neither does a request that its session
 * has had before. `newest` is the newest level that this program supports; tests pass an incomplete one.
 */
export function apply(state: ReplicatedState, entry: AppliedEntry, newest: number = newestLevel): Applied {
  const store = state as Store;
  const { index } = entry;
  assert(index > store.lastIndex, "entries are applied in the order of the log, each once");
  const envelope = openEnvelope(entry.payload, state);
  if ("refused" in envelope) {
    const refused = { code: envelope.refused, message: envelope.phrase ?? envelope.message };
    return unwritten(refusalOf(refused, index, levelOf(store)));
  }
  const { command } = envelope;
  const blocker = store.share.size === 0 ? null : reasonToWait(store, command);
  // Skip the stored reply: in `meta` it may be the reply to `batch-begin`, which does not contain the outcome.
  const mayHaveBegun = blocker !== null && command.kind === "kv-batch" && shareOf(store)?.shard === 0;
  const known = mayHaveBegun ? undefined : findReply(store, envelope, index);
  if (known !== undefined) return unwritten(known);
  if (blocker !== null) return unwritten(refusalOf(blocker, index, levelOf(store)));
  const moment = momentOf(store, index, entry.timeMs);
  const forbidden = rightsRefusal(store, envelope);
  const decision =
    forbidden ?? expectationRefusal(store, command, envelope.expected) ?? decide(store, command, moment, newest);
  if (!decision.accepted && decision.message[0] === "level-unknown") throw unsupportedLevel(command, newest);
  const writes = decision.accepted ? decision.writes : nothing;
  const [only] = writes;
  // Nearly every command writes one row of the tree and the reply. For these, avoid lists with unused capacity.
  const leaf = writes.length === 1 && only?.table === "kv" ? writeLeaf(store, only) : undefined;
  const others: RowChange[] = [];
  const changed = leaf === undefined ? writeAll(store, envelope, decision, moment, others) : noChanges;
  const readsTime = timedKinds.has(command.kind) || changed.reservationChanges.some(isHeld);
  advance(store, moment, readsTime, others);
  const reply = replyOf(store, decision, index);
  const answered = storeReply(store, envelope, reply, decision, others);
  store.lastIndex = index;
  const changes =
    leaf === undefined ? [...others, answered] : others.length === 0 ? [leaf, answered] : [leaf, ...others, answered];
  const { vmChanges, leaseChanges, reservationChanges, offerChanges, volumeChanges } = changed;
  // For watchers, keys that live on in another shard are not deleted.
  const shown = command.kind === "shard-drop" ? nothing : writes;
  return { reply, changes, vmChanges, leaseChanges, reservationChanges, offerChanges, volumeChanges, writes: shown };
}

/**
 * Returns the error with which the node stops. Programs that support the level accept the entry. If this program
 * refused it, the states of the nodes would differ.
 */
function unsupportedLevel(command: Command, newest: number): UserError {
  const level = command.kind === "cluster-level" || command.kind === "cluster-init" ? command.level : undefined;
  const supported = `the log raises the cluster to level ${level}; this program supports levels up to ${newest}`;
  // The log of the daemon shows only the message, so it includes the advice.
  return new UserError(
    "CONFLICT",
    `${supported}; install the version of blixard that the other members run. The data directory can stay`,
  );
}

type DerivedChanges = Omit<Applied, "reply" | "changes" | "writes">;
type ChangeLists = { -readonly [K in Exclude<keyof DerivedChanges, "volumeChanges">]: DerivedChanges[K][number][] };

const nothing: readonly never[] = Object.freeze([]);
/** Shared result for nearly all commands, which cause no such changes. */
const noChanges: DerivedChanges = {
  vmChanges: nothing,
  leaseChanges: nothing,
  reservationChanges: nothing,
  offerChanges: nothing,
  volumeChanges: nothing,
};

/** Commands whose decision depends on the time. */
const timedKinds: ReadonlySet<Command["kind"]> = new Set([
  "token-create",
  "token-use",
  "api-token-create",
  "user-add",
  "user-token",
  "user-login",
  "web-password",
  "web-login",
  "web-oidc-login",
  "web-move",
  "backup-schedule",
  "backup-run",
  "backup-advance",
  "backup-report",
]);

function isHeld({ state }: ReservationChange): boolean {
  return state === "held";
}

/** Carries out the writes of the decision, and those that follow from them. */
function writeAll(
  store: Store,
  envelope: Envelope,
  decision: Decision,
  moment: Moment,
  changes: RowChange[],
): DerivedChanges {
  const { kind: command } = envelope.command;
  const writes = decision.accepted ? decision.writes : nothing;
  if (writes.length === 0 && command.startsWith("kv-")) return noChanges;
  if (writes[0]?.table === "kv") {
    // A command of the tree writes only rows of the tree, and nothing follows from them.
    for (const write of writes) carryOut(store, write, changes);
    return noChanges;
  }
  // A user may remove itself, so read the name first.
  const author = authorOf(store, envelope);
  const changed: ChangeLists = { vmChanges: [], leaseChanges: [], reservationChanges: [], offerChanges: [] };
  const happened: Happening[] = [];
  const volumeChanges = watchVolumes(store, envelope.command, writes);
  for (const decided of writes) {
    const write = decided.table === "vm" ? storedVm(store, decided) : decided;
    const noteChange = watchRow(store, write, command, moment.index, changed);
    happened.push(...eventsOf(store, write));
    carryOut(store, write, changes);
    noteChange?.();
    if (write.table === "vm") changed.reservationChanges.push(...writeReservation(store, write, moment, changes));
  }
  if (happened.length === 0 && author !== null) happened.push(...eventsOfRequest(store, envelope, decision, author));
  if (happened.length > 0) keepEvents(store, happened, moment, changes, author ?? envelope.origin);
  return { ...changed, volumeChanges: volumeChanges() };
}

/**
 * Call this function before the write, and the returned callback after the write. The callback reads the row from the
 * state, so that the trace records what this node acts on.
 */
function watchRow(store: Store, write: Write, command: string, index: number, changed: ChangeLists) {
  const { key } = write;
  switch (write.table) {
    case "vm": {
      const before = store.vms.get(write.formerKey ?? key);
      return (): void => {
        const step = vmChange(before, store.vms.get(key) ?? null, command);
        if (step !== undefined) changed.vmChanges.push(step);
      };
    }
    case "lease":
      return (): void => {
        const lease = store.leases.get(key);
        // A change of the durations is not a change of the lease.
        if (lease !== undefined && lease.changed?.index !== index) changed.leaseChanges.push(leaseChange(lease));
      };
    case "worker": {
      const before = store.workers.get(key);
      return (): void => {
        const offer = offerChange(before, store.workers.get(key) ?? null, key);
        if (offer !== undefined) changed.offerChanges.push(offer);
      };
    }
    default:
      return undefined;
  }
}

/** Converts the texts of the record for a cluster at level 1; see `wording.ts`. */
function storedVm(state: ReplicatedState, write: Extract<Write, { table: "vm" }>): Extract<Write, { table: "vm" }> {
  return write.record === null || levelOf(state) > 1 ? write : { ...write, record: vmInWords(write.record, 1) };
}

/** Updates the reservation after a change of the VM's row. */
function writeReservation(
  store: Store,
  { key, record: vm }: Extract<Write, { table: "vm" }>,
  moment: Moment,
  changes: RowChange[],
): readonly ReservationChange[] {
  const before = store.reservations.get(key);
  const record = reservationOf(before, vm, moment);
  if (record === (before ?? null)) return [];
  carryOut(store, { table: "reservation", key, record }, changes);
  const stored = store.reservations.get(key);
  if (stored === undefined)
    return before === undefined
      ? []
      : [{ vm: before.vm, node: before.node, generation: before.generation, state: "released" }];
  const { vm: name, node, generation, state } = stored;
  return [{ vm: name, node, generation, state }];
}

/**
 * Returns the refusal that `command` would get if it were applied next, or undefined. It runs the same decisions as
 * `apply`, without the writes. The `index` of the refusal is 0, because the command is not in the log. A command that
 * passes can still be refused when it is applied.
 */
export function validateCommand(state: ReplicatedState, command: Command, timeMs: number): Refusal | undefined {
  const problem = commandProblem(command, levelOf(state));
  const decision =
    problem === null
      ? decide(state, command, momentOf(state, state.lastIndex + 1, timeMs), newestLevel)
      : refuse("INVALID_ARGUMENT", "command-malformed", problem);
  const reply = replyOf(state, decision, 0);
  return reply.ok ? undefined : reply;
}

function replyOf(state: ReplicatedState, decision: Decision, index: number): Reply {
  return decision.accepted ? { ok: true, index, value: decision.value } : refusalOf(decision, index, levelOf(state));
}

function unwritten(reply: Reply): Applied {
  return { reply, changes: nothing, ...noChanges, writes: nothing };
}
