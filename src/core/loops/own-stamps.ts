/**
 * Checks and advances the stamp of the primary copy on this worker (`core/state-machine/model/disks/stamp-record.ts`).
 * `copy-stamps.ts` does the same for the other copies.
 *
 * A file can go back in time without any error, for example when its pool is rolled back. The guest would then run on
 * old data, and a resync would overwrite the good replica. So a *note* beside the file has its stamp, and the log
 * records that stamp, too. `check` compares them before the file is used
 * (`core/state-machine/model/disks/stamp-note.ts`):
 *
 * - A *mismatch* proves that this is not the recorded file. It is reported, and the file is not used. The exception is
 *   a file without a note of which no other copy has data.
 * - A *doubt* means that the stamp matches, but the file differs from its note. It is compared with the replica, if
 *   possible.
 *
 * A *sealed* note says that the file is at rest, so a later mtime reveals a write. Each advance has this order:
 *
 *     check the file ─► write its note ─► the replica takes the stamp ─► the log records both ─► the guest writes
 *
 * So an intact file is never behind the log. A crash may leave it one run ahead, and the next advance uses that run
 * again. While a guest writes both copies, `tick` advances their stamps without the log.
 */

import { UserError } from "../../base/errors.ts";
import type { Damage } from "../state-machine/model/disks/damage-record.ts";
import type { VmRecord } from "../state-machine/model/records.ts";
import {
  isAheadOfLog,
  isDoubt,
  isMismatch,
  stampVerdict,
  nextStamp,
  stampIn,
  barsTakeover,
} from "../state-machine/model/disks/stamp-note.ts";
import {
  type Doubt,
  type Mismatch,
  type StampedFile,
  type StampNote,
} from "../state-machine/model/disks/stamp-note.ts";
import {
  mayBeOnlyCopied,
  provesLostEntries,
  type StampVerdict,
  unsealed,
} from "../state-machine/model/disks/stamp-note.ts";
import { exceedsCrash, type LastWrite, lastWriteOf, suspectOf } from "../state-machine/model/disks/stamp-note.ts";
import {
  hasLatestRun,
  isBefore,
  isSameStamp,
  latestRun,
  recordedStamp,
} from "../state-machine/model/disks/stamp-record.ts";
import type { PlacedStamp, Stamp, StampReport } from "../state-machine/model/disks/stamp-record.ts";
import { type CopyRecord, hasVolume, containsData } from "../state-machine/model/disks/volume-record.ts";
import { copyInSync, getVmByUuid, isAlive, listCopies, replicaOf } from "../state-machine/state/query.ts";
import {
  aheadDamage,
  changedDamage,
  mismatchDamage,
  overtakenDamage,
  unverifiedDamage,
  doubtfulReplicaDamage,
} from "../state-machine/texts/stamp-wording.ts";
import type { GivenStamp, StampAnswer, StampPorts } from "./stamp-ports.ts";
import { type Task, tried, wait } from "./task.ts";
import { TaskLocks } from "./task-locks.ts";

export const tickEveryMs = 1_000;

interface Advance {
  /**
   * The worker has just created or checked the file. Without this flag, a file that does not match gets no new stamp.
   */
  readonly isTrusted?: true;
  readonly seals?: true;
  /** Which replica gets the stamp, too: one that is in sync, or any, because a resync has just filled it. */
  readonly shares?: "in-sync" | "any";
  readonly isCompared?: true;
}

const advances = {
  start: { isTrusted: true, shares: "in-sync" },
  /** The guest has arrived by live migration. */
  handover: { isTrusted: true, shares: "in-sync" },
  /** A live migration has replaced a file that did not match its stamp. */
  arrival: { isTrusted: true },
  exclusion: {},
  /** A resync has ended: `linked` while the guest runs, `filled` while it is stopped. */
  linked: { shares: "any" },
  filled: { shares: "any", seals: true },
  /** The guest has ended. */
  rest: { shares: "in-sync", seals: true },
  /** A migration has delivered the file, or an operator has replaced or accepted it. */
  placed: { isTrusted: true, seals: true },
  compared: { isTrusted: true, shares: "any", seals: true, isCompared: true },
} as const satisfies Readonly<Record<string, Advance>>;

export type StampOccasion = keyof typeof advances;

interface Examined {
  readonly vm: VmRecord;
  readonly file: StampedFile;
  readonly verdict: StampVerdict;
}

export class OwnStamps {
  readonly #ports: StampPorts;
  readonly #locks: TaskLocks;
  /** No guest may start while another check still compares its file. */
  readonly #checks = new TaskLocks();
  /** By uuid: what the replica has confirmed since the note was written. */
  readonly #confirmed = new Map<string, PlacedStamp>();

  /** By uuid: the mtime at which a former replica was compared and differed. It is not compared again at this mtime. */
  readonly #differing = new Map<string, number>();

  constructor(ports: StampPorts, locks: TaskLocks) {
    this.#ports = ports;
    this.#locks = locks;
  }

  *show(uuid: string): Task<StampAnswer> {
    const examined = yield* this.#locks.run(uuid, this.#examine(uuid));
    return examined === null
      ? { verdict: "damaged" }
      : { verdict: examined.verdict, stamp: stampIn(uuid, examined.file) };
  }

  /**
   * Must precede each use of the file. Returns null if the file may be used. Otherwise it reports the damage and
   * returns it. `withCopy`: the replica is about to be used, too.
   */
  check(uuid: string, withCopy = false): Task<Damage | null> {
    return this.#checks.run(uuid, this.#check(uuid, withCopy));
  }

  *#check(uuid: string, withCopy: boolean): Task<Damage | null> {
    const { self, state } = this.#ports;
    if (recordedStamp(getVmByUuid(state(), uuid), self) === undefined) return null;
    const examined = yield* this.#locks.run(uuid, this.#examine(uuid));
    if (examined === null) return null;
    const { file, verdict } = examined;
    const isOnlyFile = !file.isOpen && !listCopies(state(), uuid).some(containsData);
    if (verdict === "unstamped" && isOnlyFile) return yield* this.#goOn(uuid, this.#damageOf(uuid, verdict));
    if (isMismatch(verdict)) return yield* this.#refuse(uuid, verdict);
    if (file.isOpen) return null;
    if (
      yield* this.#holdsInLatestState(uuid, (vm) =>
        provesLostEntries(uuid, file, recordedStamp(vm, self), latestRun(vm)),
      )
    )
      return yield* this.#goOn(uuid, aheadDamage(this.#ports.pathOf(uuid)));
    const isCertain = verdict === "matches" && file.note?.isSealed === true;
    return isCertain && !withCopy ? null : yield* this.#checkWithCopy(uuid, file, verdict);
  }

  /** Evaluates `holds` again after catching up, because a file also looks too new to a node whose state lags. */
  *#holdsInLatestState(uuid: string, holds: (vm: VmRecord | undefined) => boolean): Task<boolean> {
    if (!holds(getVmByUuid(this.#ports.state(), uuid))) return false;
    yield* wait(this.#ports.catchUp());
    return holds(getVmByUuid(this.#ports.state(), uuid));
  }

  /** Checks the file against its replica. Only that reveals a rollback within a run whose stamp was never sealed. */
  *#checkWithCopy(uuid: string, file: StampedFile, byNote: "matches" | Doubt): Task<Damage | null> {
    const ports = this.#ports;
    // An out-of-sync replica may still have the same content, which would show that this file is unchanged.
    const isAtSameRest = this.#isBehindAtSameRest(uuid, file.note);
    const copy = this.#reachableCopy(uuid, byNote === "matches" && !isAtSameRest ? "in-sync" : "any");
    const shown = copy && (yield* tried(wait(ports.ask(copy.node, uuid, { kind: "show" }))));
    const own = stampIn(uuid, file);
    const isOvertaken = own !== undefined && shown?.stamp?.run === own.run && isBefore(own, shown.stamp);
    if (copy?.state === "in-sync" && (isOvertaken || shown?.verdict === "newer"))
      return yield* this.#refuse(uuid, "older");
    const isCopyAhead = (vm: VmRecord | undefined): boolean =>
      copy?.state === "in-sync" && isAheadOfLog(shown?.stamp, recordedStamp(vm, copy.node), latestRun(vm));
    if (yield* this.#holdsInLatestState(uuid, isCopyAhead))
      return yield* this.#refuse(uuid, "older", overtakenDamage(ports.pathOf(uuid)));
    const areBothUnproven = byNote === "matches" && shown?.verdict === "matches" && copy?.state === "in-sync";
    const suspect = areBothUnproven ? yield* this.#suspect(copy, file, shown.lastWrite) : null;
    const verdict = suspect === "own" ? "written" : byNote;
    const isCopyInDoubt =
      suspect === "copy" || (shown !== undefined && shown.verdict !== "damaged" && isDoubt(shown.verdict));
    if (verdict === "matches" && !isCopyInDoubt) return null;
    const isComparable = copy !== undefined && (isCopyInDoubt || shown?.verdict === "matches");
    const isBarred = barsTakeover(byNote) && this.#hasTakenOver(uuid, file);
    const isKnown = isBarred && this.#differing.get(uuid) === file.facts.modifiedMs;
    const isEqual = isComparable && !isKnown ? yield* tried(wait(ports.isEqual(copy))) : undefined;
    if (isBarred && isEqual !== true) {
      if (isEqual === false) this.#differing.set(uuid, file.facts.modifiedMs);
      const damage = doubtfulReplicaDamage(ports.pathOf(uuid));
      yield* tried(wait(ports.report(uuid, damage, {})));
      return damage;
    }
    // After a crash, two intact copies differ in what the guest had not flushed.
    const isProven = isEqual === false && file.note?.isSealed === true && (copy?.state === "in-sync" || isAtSameRest);
    if (isEqual === true) yield* this.#tryRenew(uuid, "compared");
    else if (verdict !== "matches") yield* this.#acceptChange(uuid, verdict, isProven);
    else if (copy !== undefined && isEqual === false)
      yield* tried(wait(ports.ask(copy.node, uuid, { kind: "distrust" })));
    return null;
  }

  /** Looks for a second sign that another program has written one of two copies, whose times prove nothing. */
  *#suspect(copy: CopyRecord, file: StampedFile, ofCopy: LastWrite | undefined): Task<"own" | "copy" | null> {
    if (ofCopy === undefined || file.note?.isStart === true) return null;
    if ((lastWriteOf(file).doubt ?? ofCopy.doubt) === undefined) return null;
    // Both ages must be of the same moment.
    const present = yield* wait(this.#ports.read(copy.uuid));
    const suspect = present && suspectOf(lastWriteOf(present), ofCopy);
    if (suspect === null || !suspect.needsSample) return suspect?.file ?? null;
    const sample = yield* tried(wait(this.#ports.sample(copy)));
    return sample !== undefined && exceedsCrash(sample) ? suspect.file : null;
  }

  /** Whether the file is a replica that has become the volume, and no operator has given up the former one for it. */
  #hasTakenOver(uuid: string, { note }: StampedFile): boolean {
    const copies = listCopies(this.#ports.state(), uuid);
    const isAccepted = copies.some(({ isOnly }) => isOnly === true) && !copies.some(({ state }) => state === "behind");
    return note?.isCopy === true && !isAccepted;
  }

  /**
   * Compares a file in doubt with its replica in sync, ahead of the next use. A difference is only reported: an
   * operator may still be changing the file, and each accepted change would make another snapshot of the replica.
   */
  resolveDoubt(uuid: string): Task<void> {
    return this.#checks.run(uuid, this.#resolveDoubt(uuid));
  }

  *#resolveDoubt(uuid: string): Task<void> {
    const ports = this.#ports;
    const examined = yield* this.#locks.run(uuid, this.#examine(uuid));
    const copy = this.#reachableCopy(uuid, "in-sync");
    if (examined === null || copy === undefined) return;
    const { verdict, file } = examined;
    if (!isDoubt(verdict) || file.note?.isSealed !== true) return;
    const shown = yield* wait(ports.ask(copy.node, uuid, { kind: "show" }));
    if (shown.verdict !== "matches" || !isSameStamp(file.note.stamp, shown.stamp)) return;
    const isEqual = yield* wait(ports.isEqual(copy));
    if ((yield* wait(ports.read(uuid)))?.facts.modifiedMs !== file.facts.modifiedMs) return;
    if (isEqual) yield* this.renew(uuid, "compared");
    else yield* wait(ports.report(uuid, changedDamage(verdict, ports.pathOf(uuid), true), {}));
  }

  /** Whether the copy was excluded after both files had come to rest, so that they should still be equal. */
  #isBehindAtSameRest(uuid: string, note: StampNote | null | undefined): boolean {
    const state = this.#ports.state();
    const copy = replicaOf(state, uuid);
    if (copy?.state !== "behind" || note?.isSealed !== true) return false;
    return isSameStamp(note.stamp, recordedStamp(getVmByUuid(state, uuid), copy.node));
  }

  /**
   * Accepts a file in doubt, which an operator may have changed on purpose. If no replica has data, the change is
   * reported only if the mtime has gone back, because nothing else proves it.
   */
  *#acceptChange(uuid: string, verdict: Doubt, isProven: boolean): Task<void> {
    const copy = replicaOf(this.#ports.state(), uuid);
    const hasCopy = copy !== undefined && containsData(copy);
    const path = this.#ports.pathOf(uuid);
    if (hasCopy && mayBeOnlyCopied(verdict) && !isProven) yield* this.#goOn(uuid, unverifiedDamage(path, "used"));
    else if (hasCopy || verdict === "backdated") yield* this.#goOn(uuid, changedDamage(verdict, path, hasCopy));
    else yield* this.#tryRenew(uuid, "placed");
  }

  /** Uses the file despite a mismatch. The log must protect the other copies before a new stamp hides that mismatch. */
  *#goOn(uuid: string, damage: Damage): Task<null> {
    yield* wait(this.#ports.report(uuid, damage, { keepsCopies: true, excludes: true }));
    yield* this.#tryRenew(uuid, "placed");
    return null;
  }

  /** Reports the mismatch. A possibly newer file becomes a snapshot first, because the replica will overwrite it. */
  *#refuse(uuid: string, verdict: Mismatch, damage = this.#damageOf(uuid, verdict)): Task<Damage> {
    const ports = this.#ports;
    const mayBeNewer = verdict !== "older" && copyInSync(ports.state(), { uuid }) !== undefined;
    if (mayBeNewer) yield* tried(wait(ports.keep(uuid, "damaged")));
    yield* tried(wait(ports.report(uuid, damage, {})));
    return damage;
  }

  #damageOf(uuid: string, verdict: Mismatch): Damage {
    return mismatchDamage(verdict, this.#ports.pathOf(uuid));
  }

  /** Restamps a live-migrated file if the stamp left by the previous file does not match. The guest waits for this. */
  *afterArrival(uuid: string): Task<void> {
    const { verdict } = yield* this.show(uuid);
    if (verdict !== "damaged" && isMismatch(verdict)) yield* this.advance(uuid, "arrival");
  }

  /** Ignores a failure, so that a file in a read-only pool stays readable. The next check gets the same verdict. */
  #tryRenew(uuid: string, occasion: StampOccasion): Task<void | undefined> {
    return tried(this.renew(uuid, occasion));
  }

  /** Advances the stamp, and records it. */
  *renew(uuid: string, occasion: StampOccasion): Task<void> {
    const report = yield* this.advance(uuid, occasion);
    if (report !== undefined) yield* wait(this.#ports.record(uuid, report));
  }

  /**
   * Advances the stamp. Returns what the log must record before a guest writes, or undefined if the file keeps its
   * stamp. It writes no note once `isOver` returns true: a start may have begun, and its file must not be sealed.
   */
  *advance(uuid: string, occasion: StampOccasion, isOver = (): boolean => false): Task<StampReport | undefined> {
    const ports = this.#ports;
    const vm = getVmByUuid(ports.state(), uuid);
    if (vm === undefined || !hasVolume(vm.spec)) return undefined;
    if (occasion === "rest" && (yield* this.check(uuid)) !== null) return undefined;
    const advance: Advance = advances[occasion];
    const writing = this.#locks.run(uuid, this.#writeNext(uuid, occasion, isOver));
    // A full disk does not stop a VM whose file has no stamp yet.
    const written = yield* recordedStamp(vm, ports.self) === undefined ? tried(writing) : writing;
    if (written === undefined) return undefined;
    const { note, found } = written;
    const { seals, isCompared, shares } = advance;
    const reached = shares && this.#reachableCopy(uuid, shares);
    if (reached !== undefined) yield* this.#give(reached, note, { seals, isCompared });
    const second = replicaOf(ports.state(), uuid);
    const hasData = second !== undefined && (containsData(second) || shares === "any");
    const copy = hasData ? this.#sharedWith(second, note) : undefined;
    return { stamp: note.stamp, ...(found && { found }), ...(copy && { copy }) };
  }

  *#writeNext(
    uuid: string,
    occasion: StampOccasion,
    isOver: () => boolean,
  ): Task<{ readonly note: StampNote; readonly found: Stamp | undefined } | undefined> {
    const { isTrusted, seals }: Advance = advances[occasion];
    const examined = yield* this.#examine(uuid);
    if (examined === null || isOver() || (isTrusted !== true && examined.verdict !== "matches")) return undefined;
    const { vm, file } = examined;
    if ((seals === true && file.isOpen) || (occasion === "rest" && file.note?.isSealed === true)) return undefined;
    if (seals === true) yield* wait(this.#ports.settle(uuid));
    const facts = seals === true ? (yield* wait(this.#ports.read(uuid)))?.facts : file.facts;
    if (facts === undefined) return undefined;
    const record = recordedStamp(vm, this.#ports.self);
    const found = stampIn(uuid, file);
    const copy = replicaOf(this.#ports.state(), uuid);
    const shared =
      copy !== undefined && record !== undefined && found !== undefined && this.#sharedWith(copy, file.note);
    const stamp = nextStamp(found, record, latestRun(vm));
    const note: StampNote = {
      uuid,
      stamp,
      file: facts,
      ...(seals && { isSealed: true }),
      ...(occasion === "start" && { isStart: true }),
      ...(shared && { shared }),
      ...(record && { recordedRun: record.run }),
    };
    yield* this.#write(note);
    return { note, found };
  }

  /**
   * Must be called each `tickEveryMs` while a guest writes two copies. `hasWritten` is the result of the last call. The
   * stamp advances twice after a write, because a crash may leave a difference of one tick, which proves nothing.
   */
  *tick(uuid: string, hasWritten: boolean): Task<boolean> {
    const copy = copyInSync(this.#ports.state(), { uuid });
    if (copy === undefined) return hasWritten;
    const ticked = yield* this.#locks.run(uuid, this.#writeTick(copy, hasWritten));
    if (ticked === undefined) return hasWritten;
    if (!isSameStamp(ticked.note.stamp, this.#sharedWith(copy, ticked.note))) yield* this.#give(copy, ticked.note, {});
    return ticked.hasWritten;
  }

  *#writeTick(
    copy: CopyRecord,
    isDue: boolean,
  ): Task<{ readonly note: StampNote; readonly hasWritten: boolean } | undefined> {
    const { uuid } = copy;
    if (recordedStamp(getVmByUuid(this.#ports.state(), uuid), this.#ports.self) === undefined) return undefined;
    const examined = yield* this.#examine(uuid);
    if (examined?.verdict !== "matches" || examined.file.note === null || !examined.file.isOpen) return undefined;
    const { note, facts } = examined.file;
    const shared = this.#sharedWith(copy, note);
    const hasWritten = facts.modifiedMs !== note.file?.modifiedMs;
    if (shared === undefined || !isSameStamp(note.stamp, shared)) {
      // A write that the replica may lack must not look like that of another program.
      if (hasWritten) yield* wait(this.#ports.write(uuid, unsealed(note, facts)));
      return { note, hasWritten: isDue || hasWritten };
    }
    if (!hasWritten && !isDue) return { note, hasWritten };
    const next = { ...unsealed(note, facts), stamp: { run: shared.run, tick: shared.tick + 1 }, shared };
    yield* this.#write(next);
    return { note: next, hasWritten };
  }

  /**
   * Returns the stamp for a copy that is linked, or that a round of a resync fills. Each round gets another one, so
   * that a copy which goes back to an earlier round is noticed.
   */
  *offer(uuid: string, isRound: boolean): Task<GivenStamp | undefined> {
    const ports = this.#ports;
    const copy = replicaOf(ports.state(), uuid);
    if (copy === undefined) return undefined;
    // A replica that has missed a stamp may have become the volume. Its stamp would make the copy look older.
    if (!hasLatestRun(getVmByUuid(ports.state(), uuid), ports.self)) yield* this.renew(uuid, "exclusion");
    const ticked = isRound ? yield* this.#locks.run(uuid, this.#writeTick(copy, true)) : undefined;
    let note = ticked?.note ?? (yield* wait(ports.read(uuid)))?.note;
    if (this.#isBehindAtSameRest(uuid, note)) {
      // Compare the files first: after the resync, a doubt about the replica could not be resolved.
      yield* this.check(uuid, true);
      note = (yield* wait(ports.read(uuid)))?.note;
    }
    return note?.uuid === uuid ? { stamp: note.stamp, confirmed: this.#confirmedBy(copy, note) } : undefined;
  }

  /** Records the stamp that the replica took in a resync round. Must finish before that round's bitmap is dropped. */
  noteFilled(uuid: string, shared: PlacedStamp): Task<void> {
    return this.#locks.run(uuid, this.#noteFilled(uuid, shared));
  }

  *#noteFilled(uuid: string, shared: PlacedStamp): Task<void> {
    const note = (yield* wait(this.#ports.read(uuid)))?.note;
    if (note?.uuid === uuid) yield* this.#write({ ...note, shared });
  }

  /** Notes in the stamp file that the log has excluded the replica, so that a loss of this entry can be detected. */
  noteRecorded(uuid: string): Task<void> {
    return this.#locks.run(uuid, this.#noteRecorded(uuid));
  }

  *#noteRecorded(uuid: string): Task<void> {
    const ports = this.#ports;
    const record = recordedStamp(getVmByUuid(ports.state(), uuid), ports.self);
    if (record === undefined) return;
    const file = yield* wait(ports.read(uuid));
    if (file?.isOpen === true && file.note?.uuid === uuid && (file.note.recordedRun ?? 0) < record.run)
      yield* wait(ports.write(uuid, { ...file.note, recordedRun: record.run }));
  }

  /**
   * Runs `change`, in which this worker itself writes the file. The note is unsealed first, and gets the new time
   * afterwards, so that the write does not look like that of another program.
   */
  whileChanging<Value>(uuid: string, change: Task<Value>): Task<Value> {
    return this.#locks.run(uuid, this.#change(uuid, change));
  }

  *#change<Value>(uuid: string, change: Task<Value>): Task<Value> {
    const ports = this.#ports;
    const examined = getVmByUuid(ports.state(), uuid)?.stamps === undefined ? null : yield* this.#examine(uuid);
    if (examined === null) return yield* change;
    if (examined.verdict !== "matches") throw new UserError("CONFLICT", "the disk does not match its stamp");
    const { note, facts, isOpen } = examined.file;
    if (note === null || (isOpen && note.isSealed !== true)) return yield* change;
    yield* wait(ports.write(uuid, unsealed(note, facts)));
    const result = yield* change;
    if (note.isSealed === true) yield* wait(ports.settle(uuid));
    const changed = yield* wait(ports.read(uuid));
    if (changed !== null) yield* wait(ports.write(uuid, { ...note, file: changed.facts }));
    return result;
  }

  /** Sends the stamp to the replica, and remembers its confirmation. A replica that does not answer is skipped. */
  *#give(copy: CopyRecord, note: StampNote, how: Pick<GivenStamp, "seals" | "isCompared">): Task<void> {
    const { uuid, node } = copy;
    const question = { kind: "take", stamp: note.stamp, confirmed: this.#confirmedBy(copy, note), ...how } as const;
    const answer = yield* tried(wait(this.#ports.ask(node, uuid, question)));
    if (answer?.verdict !== "matches" || !isSameStamp(note.stamp, answer.stamp)) return;
    const known = this.#sharedWith(copy, note);
    if (known === undefined || isBefore(known, note.stamp)) this.#confirmed.set(uuid, { ...note.stamp, node });
  }

  #sharedWith({ uuid, node }: CopyRecord, note: StampNote | null): PlacedStamp | undefined {
    const [one, other] = [this.#confirmed.get(uuid), note?.shared].filter((it) => it?.node === node);
    return one !== undefined && other !== undefined && isBefore(one, other) ? other : one;
  }

  #confirmedBy(copy: CopyRecord, note: StampNote): Stamp | undefined {
    const shared = this.#sharedWith(copy, note);
    return shared && { run: shared.run, tick: shared.tick };
  }

  *#write(note: StampNote): Task<void> {
    const confirmed = this.#confirmed.get(note.uuid);
    yield* wait(this.#ports.write(note.uuid, note));
    if (this.#confirmed.get(note.uuid) === confirmed) this.#confirmed.delete(note.uuid);
  }

  #reachableCopy(uuid: string, wanted: "in-sync" | "any"): CopyRecord | undefined {
    const state = this.#ports.state();
    const copy = wanted === "in-sync" ? copyInSync(state, { uuid }) : replicaOf(state, uuid);
    return copy !== undefined && copy.node !== this.#ports.self && isAlive(state, copy.node) ? copy : undefined;
  }

  /**
   * Compares the file with its recorded stamp. Reads the record first: the file gets each stamp before the log, so the
   * other order could make an intact file look older.
   */
  *#examine(uuid: string): Task<Examined | null> {
    const vm = getVmByUuid(this.#ports.state(), uuid);
    const file = vm === undefined ? null : yield* wait(this.#ports.read(uuid));
    if (vm === undefined || file === null) return null;
    return { vm, file, verdict: stampVerdict(uuid, recordedStamp(vm, this.#ports.self), file) };
  }
}
