/**
 * Judges the VM of a run with real daemons by `/proc` and the files. It reads no trace, and asks no daemon.
 *
 * The guest (`marking-guest.ts`) writes its disk and its console four times a second, and each boot has marks of its
 * own. So the files show whether it runs, in which process, whether it has booted again, and whether data is lost. A
 * scenario says before each command what may happen, and afterwards what must. The judge looks all the time.
 */

import { statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { DamageSite } from "../../chaos/damage-site.ts";
import { DataLedger, type MarkedFile } from "../../chaos/data-ledger.ts";
import type { Symptom } from "../../proofs/mutants/trial.ts";
import { guestsIn } from "../support/evidence.ts";
import { isFrozen } from "../support/freezer-here.ts";
import type { OwnProcess } from "../support/own-processes.ts";
import type { TestNode } from "../support/test-node.ts";

const lookEveryMs = 250;
/** A guest that runs writes several times during so many looks, on an idle machine. */
const restLooks = 5;

/** Ends a scenario. The judge has the symptom. */
export class SymptomFound extends Error {}

interface SeenProcess extends OwnProcess {
  consoleBytes: number;
  /** The first and the last look at which its console had grown. */
  firstRan: number;
  lastRan: number;
}

export class GuestJudge {
  readonly symptoms: Symptom[] = [];
  /** How long a step may take. */
  patienceMs: number;
  readonly #site: DamageSite;
  readonly #ledger = new DataLedger();
  /** In the order of their starts. */
  readonly #seen = new Map<number, SeenProcess>();
  readonly #elsewhere = new Set<number>();
  readonly #timer = setInterval(() => this.#look(), lookEveryMs);
  #alive: readonly SeenProcess[] = [];
  #looks = 0;
  /** The last look that has found a new write. */
  #wroteAt = 0;
  #allowedBoots = 0;
  /** Whether the guest may lose its process. */
  #mayEnd = true;
  /** Set while the guest must not write: the writes that it has made. */
  #restsAt: number | undefined;

  constructor(site: DamageSite) {
    this.#site = site;
    this.patienceMs = 15_000 * site.pace;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** The next command may let the guest continue, boot it once, or end it. */
  allow(...changes: readonly ("resume" | "boot" | "end")[]): void {
    this.#look();
    if (changes.includes("resume") || changes.includes("boot")) this.#restsAt = undefined;
    if (changes.includes("boot")) this.#allowedBoots += 1;
    if (changes.includes("end")) this.#mayEnd = true;
  }

  /** Requires that the guest runs on this worker, has booted if it should, and has all data in its disk there. */
  async runsOn(node: TestNode): Promise<void> {
    this.#look();
    const looks = this.#looks;
    const runs = (): boolean =>
      this.#ledger.boots === this.#allowedBoots &&
      this.#wroteAt > looks &&
      this.#alive.some(({ directory, lastRan }) => directory.startsWith(`${node.dataDir}/`) && lastRan > looks);
    if (!(await this.#soon(runs))) {
      // A guest that still writes is not down. For example, its migration has failed.
      const kind = this.#isAtRest ? "stays down" : "unknown";
      this.#fail(kind, `the guest does not run on ${node.name} as it should: ${this.#state}`);
    }
    this.#mayEnd = false;
    this.hasAllData(node);
  }

  /** Requires that the guest stops writing. It must then rest until `allow`. */
  async rests(): Promise<void> {
    this.#wroteAt = this.#looks;
    if (!(await this.#soon(() => this.#isAtRest))) this.#fail("ignores a request", "the guest goes on writing");
    this.#restsAt = this.#ledger.writes;
  }

  /** Requires that only so many processes of the VM are left. */
  async hasProcesses(count: number): Promise<void> {
    if (!(await this.#soon(() => this.#alive.length <= count))) this.#fail("ignores a request", this.#state);
    if (count === 0) this.#restsAt = this.#ledger.writes;
  }

  /** Requires that the guest is frozen, because its lease has ended. */
  async freezes(): Promise<void> {
    const isSilent = (): boolean => this.#alive.length > 0 && this.#alive.every(({ pid }) => isFrozen(pid));
    if (!(await this.#soon(isSilent, this.#site.leases.leaseMs)))
      this.#fail("unknown", `the guest is not frozen at the end of its lease: ${this.#state}`);
  }

  /** Requires that the disk on this worker has all that the guest has flushed. */
  hasAllData(node: TestNode): void {
    const files = this.#site.markedFiles().filter(({ kind, worker }) => kind === "disk" && worker === node.name);
    this.#checkData(files, `the disk on ${node.name}`);
    this.#throwIfHarmed();
  }

  /** Returns the disk of a stopped VM as it is now, for `goesBackTo`. */
  disks(): readonly MarkedFile[] {
    return this.#site.markedFiles().filter(({ kind }) => kind === "disk");
  }

  /** The next command discards what these files lack. */
  goesBackTo(files: readonly MarkedFile[]): void {
    this.#look();
    this.#ledger.discard(files);
  }

  async #soon(holds: () => boolean, moreMs = 0): Promise<boolean> {
    const endMs = performance.now() + this.patienceMs + moreMs;
    for (this.#look(); ; await delay(lookEveryMs / 2)) {
      this.#throwIfHarmed();
      if (holds()) return true;
      if (performance.now() > endMs) return false;
    }
  }

  #look(): void {
    this.#looks += 1;
    this.#lookAtProcesses();
    const files = this.#site.markedFiles();
    const { writes } = this.#ledger;
    this.#ledger.record(files);
    if (this.#ledger.writes > writes) this.#wroteAt = this.#looks;
    if (this.#ledger.writes > (this.#restsAt ?? Infinity))
      this.#note("changed without an entry", "the guest writes although it should be paused or stopped");
    if (this.#ledger.boots > this.#allowedBoots) this.#note("needless kill", "the guest has booted again");
    // A file that is renamed during a look may be missed by it.
    if (this.#ledger.missingIn(files).length > 0 && this.#ledger.missingIn(this.#site.markedFiles()).length > 0)
      this.#checkData(
        this.#site.whileFrozen(() => this.#site.markedFiles()),
        "every file",
      );
  }

  /** A process must never run again when a later one has. So this reads the later one first. */
  #lookAtProcesses(): void {
    const guests = guestsIn(this.#site.directory, undefined, this.#elsewhere);
    for (const guest of guests.filter(({ pid }) => !this.#seen.has(pid)))
      this.#seen.set(guest.pid, { ...guest, consoleBytes: Infinity, firstRan: Infinity, lastRan: 0 });
    this.#alive = [...this.#seen.values()].filter(({ pid }) => guests.some((guest) => guest.pid === pid));
    let laterRan = Infinity;
    for (const seen of this.#alive.toReversed()) {
      const bytes = statSync(join(seen.directory, "console.log"), { throwIfNoEntry: false })?.size ?? 0;
      if (bytes > seen.consoleBytes) {
        seen.firstRan = Math.min(seen.firstRan, this.#looks);
        seen.lastRan = this.#looks;
        if (laterRan < this.#looks) this.#note("runs twice", `two processes write: ${this.#state}`);
      }
      seen.consoleBytes = bytes;
      laterRan = Math.min(laterRan, seen.firstRan);
    }
    if (this.#alive.length === 0 && !this.#mayEnd) this.#note("needless kill", "the guest has lost its process");
  }

  #checkData(files: readonly MarkedFile[], where: string): void {
    const missing = this.#ledger.missingIn(files);
    if (missing.length > 0) this.#note("loses data", `${where} lacks ${this.#ledger.describe(missing, files)}`);
  }

  get #isAtRest(): boolean {
    return this.#looks - this.#wroteAt > restLooks * this.#site.pace;
  }

  get #state(): string {
    const workerOf = (directory: string): string => directory.slice(this.#site.directory.length).split("/")[1]!;
    const texts = this.#alive.map(({ pid, directory }) => `${isFrozen(pid) ? "frozen " : ""}on ${workerOf(directory)}`);
    return texts.length === 0 ? "it has no process" : `it has a process ${texts.join(", and one ")}`;
  }

  #note(kind: Symptom["kind"], text: string): void {
    if (!this.symptoms.some((symptom) => symptom.kind === kind)) this.symptoms.push({ kind, text });
  }

  #fail(kind: Symptom["kind"], text: string): never {
    this.#note(kind, text);
    throw new SymptomFound();
  }

  #throwIfHarmed(): void {
    if (this.symptoms.length > 0) throw new SymptomFound();
  }
}
