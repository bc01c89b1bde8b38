/**
 * The stamp of a file whose VM belongs to another worker: a replica, an older copy, or the target of a migration.
 * `own-stamps.ts` explains stamps, notes, mismatches and doubts.
 *
 * Such a file has two risks. A VM may fail over to it after it has gone back in time, and a resync may overwrite data
 * that no other copy has. So this worker checks it at these points:
 *
 * - `take` accepts a stamp from the owner only if the file matches its note, or a comparison has resolved the doubt. A
 *   late request never lowers the stamp.
 * - `show` reports a mismatch. That excludes a replica in sync, unless it is newer than the primary copy.
 * - `beforeFill` keeps the file as a snapshot if it may have data of its own. `afterFill` then gives it the owner's
 *   stamp.
 *
 * A fill writes the content before the stamp, so after a crash the note never claims a fill that has not completed.
 */

import { UserError } from "../../base/errors.ts";
import { type Damage, hasDamage } from "../state-machine/model/disks/damage-record.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import {
  isAheadOfLog,
  isDoubt,
  isMismatch,
  copyVerdict,
  stampIn,
  unsealed,
  barsTakeover,
  lastWriteOf,
} from "../state-machine/model/disks/stamp-note.ts";
import { hasLostRecord, mayBeOnlyCopied, provesLostEntries } from "../state-machine/model/disks/stamp-note.ts";
import type { StampedFile, StampNote, StampVerdict } from "../state-machine/model/disks/stamp-note.ts";
import { isBefore, latestRun, recordedStamp, type Stamp } from "../state-machine/model/disks/stamp-record.ts";
import { copyInSync, getVmByUuid, isAlive, replicaOf } from "../state-machine/state/query.ts";
import {
  aheadCopyDamage,
  mismatchDamage,
  unverifiedDamage,
  doubtfulReplicaDamage,
} from "../state-machine/texts/stamp-wording.ts";
import type { TracedResync } from "../../trace/lines/traced-disk.ts";
import type { GivenStamp, StampAnswer, StampPorts } from "./stamp-ports.ts";
import { type Task, tried, wait } from "./task.ts";
import type { TaskLocks } from "./task-locks.ts";
import { type CopyFinding, reasonToKeep } from "../state-machine/model/disks/destruction.ts";

/** What a resync has found in the file that it is about to overwrite. */
export interface FoundCopy {
  /** Absent if the file has none, or that of another VM. */
  readonly stamp?: Stamp | undefined;
  readonly isKept: boolean;
}

export interface StampFinding {
  readonly finding: CopyFinding;
  /** Null if there is no intact file with a recorded stamp. */
  readonly found: FoundCopy | null;
}

/** `whole`: the resync has compared or sent all of the copy. */
export function tracedResync({ stamp, isKept }: FoundCopy, whole: boolean): TracedResync {
  return { run: stamp?.run ?? 0, tick: stamp?.tick ?? 0, whole, kept: isKept };
}

interface Examined {
  readonly file: StampedFile;
  readonly verdict: StampVerdict;
}

export class CopyStamps {
  readonly #ports: StampPorts;
  readonly #locks: TaskLocks;

  constructor(ports: StampPorts, locks: TaskLocks) {
    this.#ports = ports;
    this.#locks = locks;
  }

  /** Returns the mismatch of the file, after it is reported; otherwise null. */
  *check(uuid: string): Task<Damage | null> {
    if (recordedStamp(getVmByUuid(this.#ports.state(), uuid), this.#ports.self) === undefined) return null;
    const { verdict } = yield* this.show(uuid);
    return verdict !== "damaged" && isMismatch(verdict) ? mismatchDamage(verdict, this.#ports.pathOf(uuid)) : null;
  }

  /** Returns the file's verdict and stamp. Also reports a mismatch, which excludes the replica unless it is newer. */
  *show(uuid: string): Task<StampAnswer> {
    const examined = yield* this.#locks.run(uuid, this.#examine(uuid));
    if (examined === null) return { verdict: "damaged" };
    if (isMismatch(examined.verdict)) yield* tried(this.#report(uuid, examined.verdict));
    return { verdict: examined.verdict, stamp: stampIn(uuid, examined.file), lastWrite: lastWriteOf(examined.file) };
  }

  /** Takes a stamp from the owner. The answer has the stamp that the file has afterwards. */
  *take(uuid: string, owner: NodeId, given: GivenStamp): Task<StampAnswer> {
    const state = this.#ports.state();
    if (getVmByUuid(state, uuid)?.owner !== owner || replicaOf(state, uuid)?.node !== this.#ports.self)
      throw new UserError("CONFLICT", "this worker does not expect a stamp from that one yet");
    const answer = yield* this.#locks.run(uuid, this.#take(uuid, given));
    if (answer.verdict !== "damaged" && isMismatch(answer.verdict)) yield* tried(this.#report(uuid, answer.verdict));
    return answer;
  }

  *#take(uuid: string, { stamp, seals, isCompared, confirmed }: GivenStamp): Task<StampAnswer> {
    const examined = yield* this.#examine(uuid, confirmed);
    if (examined === null) return { verdict: "damaged" };
    const { verdict, file } = examined;
    const present = stampIn(uuid, file);
    const isTrusted = verdict === "matches" || (isDoubt(verdict) && isCompared === true);
    if (!isTrusted) return { verdict, stamp: present };
    // Either the log was rolled back, or this node lags. Keep the stamp file, which `beforeFill` needs to tell which.
    if (hasLostRecord(uuid, file, recordedStamp(getVmByUuid(this.#ports.state(), uuid), this.#ports.self)))
      throw new UserError("CONFLICT", "the disk on this worker is newer than its record");
    // A late request must neither lower the stamp, nor end the link of the next run.
    const isLate = present !== undefined && !isBefore(present, stamp);
    if (isLate && (allowsWrites(file) || seals === true)) return { verdict, stamp: present };
    const taken = isLate ? present : stamp;
    if (seals === true) yield* wait(this.#ports.settle(uuid));
    const facts = seals === true ? (yield* wait(this.#ports.read(uuid)))?.facts : file.facts;
    if (facts === undefined) return { verdict: "damaged" };
    yield* wait(this.#ports.write(uuid, { ...copyNote(uuid, taken), file: facts, ...(seals && { isSealed: true }) }));
    return { verdict: "matches", stamp: taken };
  }

  /**
   * Called when this doubtful replica differs from the owner's trusted file. Keeps it as a snapshot, and reports it.
   */
  *distrust(uuid: string): Task<void> {
    const examined = yield* this.#locks.run(uuid, this.#examine(uuid));
    if (examined === null) return;
    const isSuspect = examined.verdict === "matches" && lastWriteOf(examined.file).doubt !== undefined;
    const verdict = isSuspect ? "written" : examined.verdict;
    if (!isDoubt(verdict)) return;
    // After a crash, two intact copies differ, too. A file in doubt takes no stamp, so a resync follows.
    if (mayBeOnlyCopied(verdict) && examined.file.note?.isSealed !== true) return;
    yield* wait(this.#ports.keep(uuid, "damaged"));
    yield* this.#report(uuid, verdict);
  }

  /** Examines a file that a resync or a move would overwrite, and keeps it if it is `distinct`. */
  beforeFill(uuid: string, confirmed?: Stamp): Task<StampFinding> {
    return this.#locks.run(uuid, this.#beforeFill(uuid, confirmed));
  }

  *#beforeFill(uuid: string, confirmed: Stamp | undefined): Task<StampFinding> {
    const ports = this.#ports;
    const vm = getVmByUuid(ports.state(), uuid);
    const record = recordedStamp(vm, ports.self);
    const examined = yield* this.#examine(uuid, confirmed);
    if (examined === null) return { finding: "remnant", found: null };
    if (record === undefined) return { finding: yield* this.#judgeUnrecorded(uuid, examined.file), found: null };
    const { file } = examined;
    const stamp = stampIn(uuid, file);
    // Only at this point is this node known to have applied the owner's entry, so lag cannot explain a newer file.
    const isAhead = provesLostEntries(uuid, file, record, latestRun(vm));
    const verdict = isAhead ? "newer" : examined.verdict;
    const isBeforeFork = (stamp?.run ?? 0) < (vm?.forkedRun ?? 0);
    const reason = reasonToKeep({ verdict, isBeforeFork });
    const isKept = reason !== null;
    const isCertain = verdict === "matches" && lastWriteOf(file).doubt === undefined;
    if (!isCertain) yield* wait(ports.forgetBase(uuid));
    if (isKept) yield* wait(ports.keep(uuid, reason));
    if (isAhead) yield* wait(ports.report(uuid, aheadCopyDamage(ports.pathOf(uuid)), {}));
    else if (verdict === "copied") yield* this.#reportUnverified(uuid);
    else if (verdict !== "relocated") yield* this.#report(uuid, verdict);
    const isCurrent = isCertain && allowsWrites(file);
    if (file.note !== null && !isCurrent && !isMismatch(verdict))
      yield* wait(ports.write(uuid, unsealed(file.note, file.facts)));
    return { finding: isKept ? "distinct" : "older", found: { stamp, isKept } };
  }

  /** A file without a record has no stamp yet, unless it is of another VM, or the log went back in time. */
  *#judgeUnrecorded(uuid: string, file: StampedFile): Task<CopyFinding> {
    const ports = this.#ports;
    const vm = getVmByUuid(ports.state(), uuid);
    const run = stampIn(uuid, file)?.run ?? 0;
    const hadRecord = run > 0 && file.note?.recordedRun !== undefined;
    const isNewer = vm?.stamps !== undefined && (hadRecord || run > latestRun(vm) + 1);
    const isForeign = file.note !== null && file.note.uuid !== uuid;
    if (!isNewer && !isForeign) return "older";
    yield* wait(ports.keep(uuid, isForeign ? "damaged" : "newer"));
    return "distinct";
  }

  /** Has the owner compare a replica in doubt with its own file. If the owner has failed, the replica is excluded. */
  *resolveDoubt(uuid: string): Task<void> {
    const ports = this.#ports;
    const { verdict } = yield* this.show(uuid);
    const vm = getVmByUuid(ports.state(), uuid);
    if (vm === undefined || verdict === "damaged" || !isDoubt(verdict)) return;
    if (isAlive(ports.state(), vm.owner)) yield* wait(ports.ask(vm.owner, uuid, { kind: "verify" }));
    else if (barsTakeover(verdict))
      yield* wait(ports.report(uuid, doubtfulReplicaDamage(ports.pathOf(uuid)), { excludes: true }));
  }

  /** Writes the note after a resync, which has given the file the content of the primary copy at `stamp`. */
  afterFill(uuid: string, stamp: Stamp): Task<void> {
    return this.#locks.run(uuid, this.#afterFill(uuid, stamp));
  }

  *#afterFill(uuid: string, stamp: Stamp): Task<void> {
    const file = yield* wait(this.#ports.read(uuid));
    if (file !== null) yield* wait(this.#ports.write(uuid, { ...copyNote(uuid, stamp), file: file.facts }));
  }

  /**
   * Must precede a cold migration to this worker. First the owner resolves any doubt about the two files. That may
   * exclude the replica here, and may require that it is kept. Returns whether it is still in sync.
   */
  *beforeMove(uuid: string): Task<boolean> {
    const ports = this.#ports;
    const vm = getVmByUuid(ports.state(), uuid);
    const isInSync = (): boolean => copyInSync(ports.state(), { uuid })?.node === ports.self;
    if (vm?.stamps === undefined) return isInSync();
    const ask = (kind: "show" | "verify"): Task<StampAnswer | undefined> =>
      tried(wait(ports.ask(vm.owner, uuid, { kind })));
    const own = isInSync() ? yield* this.show(uuid) : undefined;
    const source = isAlive(ports.state(), vm.owner) ? yield* ask("show") : undefined;
    // Only the stamp of the owner shows that the copy went back to an earlier moment of the same run.
    const confirmed = source?.stamp?.run === own?.stamp?.run ? source?.stamp : undefined;
    const isBehind = confirmed !== undefined && own?.stamp !== undefined && own.stamp.tick < confirmed.tick - 1;
    if (isBehind) yield* this.#report(uuid, "older");
    const isInDoubt = [own?.verdict, source?.verdict].some((it) => it !== undefined && it !== "matches");
    if (source !== undefined && (isInDoubt || isAheadOfLog(source.stamp, recordedStamp(vm, vm.owner), latestRun(vm)))) {
      yield* ask("verify");
      yield* wait(ports.catchUp());
    }
    return isInSync() && (yield* this.show(uuid)).verdict === "matches";
  }

  /**
   * Compares the file with its recorded stamp. Reads the record first: the file gets each stamp before the log, so the
   * other order could make an intact file look older.
   */
  *#examine(uuid: string, confirmed?: Stamp): Task<Examined | null> {
    const record = recordedStamp(getVmByUuid(this.#ports.state(), uuid), this.#ports.self);
    const file = yield* wait(this.#ports.read(uuid));
    return file === null ? null : { file, verdict: copyVerdict(uuid, record, file, confirmed) };
  }

  /** The replica is out of sync anyway, so no comparison can tell whether the file was changed or merely copied. */
  *#reportUnverified(uuid: string): Task<void> {
    const ports = this.#ports;
    const path = ports.pathOf(uuid);
    const isProven = hasDamage(getVmByUuid(ports.state(), uuid)?.damages, ports.self, mismatchDamage("copied", path));
    if (!isProven) yield* wait(ports.report(uuid, unverifiedDamage(path, "kept"), {}));
  }

  *#report(uuid: string, verdict: StampVerdict): Task<void> {
    if (verdict === "matches") return;
    const ports = this.#ports;
    const isInSync = copyInSync(ports.state(), { uuid })?.node === ports.self;
    // A newer copy stays in sync, so that the VM can start from it.
    const effects = isInSync && verdict !== "newer" ? ({ excludes: true } as const) : {};
    yield* wait(ports.report(uuid, mismatchDamage(verdict, ports.pathOf(uuid)), effects));
  }
}

/** With a sealed note, or one from before a reboot, a write would look like that of another program. */
function allowsWrites({ note, facts }: StampedFile): boolean {
  return note?.isSealed !== true && (note?.file ?? facts).boot === facts.boot;
}

function copyNote(uuid: string, stamp: Stamp): StampNote {
  return { uuid, stamp, isCopy: true };
}
