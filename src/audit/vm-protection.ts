/**
 * Follows the backups, the replica and the outages of one VM through its events.
 *
 * After a gap in the history, each of these facts is unknown until an event states it again. A figure is exact only if
 * its fact was known during the whole period. Otherwise it has just what the events show.
 */

import { matchText } from "../core/state-machine/texts/former-texts.ts";
import { OutageLog } from "./outage-log.ts";
import type { ExportEvent, ExportProtection } from "./records.ts";

export type VmEvent = Pick<ExportEvent, "kind" | "what" | "subject" | "vm" | "node" | "text" | "timeMs" | "index">;

export interface ProtectionScope {
  /** The beginning of the period. */
  readonly fromMs: number;
  /** From this time on, each end of a replica in sync has an event (`replica-events.ts`). */
  readonly replicaEventsFromMs: number;
  /** From this time on, each freeze has an event. */
  readonly freezeEventsFromMs: number;
}

const replicaStates = new Map([
  ["created", false],
  ["copy-placed", false],
  ["copy-in-sync", true],
  ["copy-excluded", false],
  ["copy-ended", false],
]);

export class VmProtection {
  /** Its worker, as far as it is known. */
  node = "";
  readonly outages: OutageLog;
  readonly #scope: ProtectionScope;
  readonly #vm: string;
  #name = "";
  /** The figures cover the time up to this one. */
  #nowMs: number;
  #backups = 0;
  #lockedBackups = 0;
  #lastTestMs: number | null = null;
  #lockedUntilMs: number | null = null;
  /** There has been no good backup since this time. `isExact`: it is that of a backup, or of the creation. */
  #lastBackup: { readonly timeMs: number; readonly isExact: boolean };
  #writtenIndex = 0;
  #isInSync: boolean | undefined;
  readonly #withoutBackup = { ms: 0, isExact: true };
  readonly #withoutReplica = { ms: 0, isExact: true };
  #hasAllOutages = true;

  /** `first` is the first event about the VM that the history has. Pass it to `add`, too. */
  constructor({ kind, what, vm, timeMs }: VmEvent, scope: ProtectionScope) {
    const isNew = kind === "vm" && what === "created";
    this.#scope = scope;
    this.#vm = vm;
    this.#nowMs = timeMs;
    this.#lastBackup = { timeMs, isExact: isNew };
    this.outages = new OutageLog(scope.fromMs, isNew);
    if (!isNew) this.skip(timeMs, timeMs);
  }

  add(event: VmEvent): void {
    this.advance(event.timeMs);
    if (event.kind === "backup") return this.#addBackup(event);
    const { what, subject, node, timeMs } = event;
    this.#name = subject;
    // This event names the former worker of the VM.
    if (what !== "ended-twice") this.node = node;
    const isOfFormerLevel = timeMs < this.#scope.replicaEventsFromMs;
    // At some former levels, the stop for a migration looks like that of a user.
    if (isOfFormerLevel && what === "moved" && this.outages.isUnwanted && timeMs >= this.#scope.fromMs)
      this.#hasAllOutages = false;
    const mayEndReplica = isOfFormerLevel && ["moved", "changed"].includes(what);
    this.#isInSync = mayEndReplica && this.#isInSync === true ? undefined : (replicaStates.get(what) ?? this.#isInSync);
    this.outages.addEvent(event);
  }

  /** Counts the time up to `timeMs`, in which nothing has changed. */
  advance(timeMs: number): void {
    const spanMs = timeMs - Math.max(this.#nowMs, this.#scope.fromMs);
    this.#nowMs = timeMs;
    if (spanMs <= 0) return;
    this.#withoutBackup.ms = Math.max(this.#withoutBackup.ms, timeMs - this.#lastBackup.timeMs);
    this.#withoutBackup.isExact &&= this.#lastBackup.isExact;
    if (this.#isInSync === false) this.#withoutReplica.ms += spanMs;
    this.#withoutReplica.isExact &&= this.#isInSync !== undefined;
    const mayHideFreeze = timeMs - spanMs < this.#scope.freezeEventsFromMs && !this.outages.isUnwanted;
    this.#hasAllOutages &&= this.outages.isKnown && !mayHideFreeze;
  }

  /** The events of this time are missing. */
  skip(fromMs: number, toMs: number): void {
    this.advance(Math.max(fromMs, this.#nowMs));
    this.outages.breakOff();
    this.#nowMs = toMs;
    this.#lastBackup = { timeMs: toMs, isExact: false };
    this.#isInSync = undefined;
    if (Math.max(fromMs, toMs) <= this.#scope.fromMs) return;
    this.#withoutBackup.isExact = false;
    this.#withoutReplica.isExact = false;
    this.#hasAllOutages = false;
  }

  /** Call it once, at the deletion of the VM or at the end of the period. */
  finish(toMs: number): ExportProtection {
    this.advance(toMs);
    this.outages.breakOff();
    return {
      vm: this.#vm,
      name: this.#name,
      toMs,
      backups: this.#backups,
      lockedBackups: this.#lockedBackups,
      withoutBackup: this.#withoutBackup,
      lastTestMs: this.#lastTestMs,
      lockedUntilMs: this.#lockedUntilMs,
      withoutReplica: this.#withoutReplica,
      outages: this.outages.outages,
      outageCount: this.outages.count,
      hasAllOutages: this.#hasAllOutages,
    };
  }

  #addBackup({ what, subject, text, timeMs, index }: VmEvent): void {
    const isInPeriod = timeMs >= this.#scope.fromMs;
    this.#name ||= subject;
    if (what === "written") {
      this.#lastBackup = { timeMs, isExact: true };
      this.#writtenIndex = index;
      if (isInPeriod) this.#backups += 1;
    } else if (what === "failed" && index === this.#writtenIndex && isInPeriod) {
      // A run that writes a backup and still fails may have found that the earlier ones had vanished.
      this.#withoutBackup.isExact = false;
    } else if (what === "tested") this.#lastTestMs = timeMs;
    else if (what === "locked") this.#addLock(text, isInPeriod);
  }

  #addLock(text: string, isInPeriod: boolean): void {
    const untilMs = Date.parse(matchText(matchText(text, "backup-of")?.[2] ?? "", "backup-locked")?.[1] ?? "");
    if (Number.isNaN(untilMs)) return;
    this.#lockedUntilMs = Math.max(this.#lockedUntilMs ?? 0, untilMs);
    if (isInPeriod) this.#lockedBackups += 1;
  }
}
