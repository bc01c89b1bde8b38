/**
 * The law of the search for lost data: what a guest has flushed, and what was still on some worker after the last
 * action of the admin, exists until a command discards it.
 *
 * The ledger knows only the marks in files (`marking-guest.ts`). It owes each mark that it has seen, with the round
 * that was certainly flushed. A debt ends in two ways: the admin destroys the last file that has the mark, or gives a
 * command that announces to discard those files. Each boot has marks of its own. So if a VM continues with an older
 * disk, both versions are owed.
 */

import type { Mark } from "./marking-guest.ts";

export interface MarkedFile {
  readonly path: string;
  readonly worker: string;
  /** A `disk` is the file of a VM, a replica or an older copy. `other` files, such as patches, never were a copy. */
  readonly kind: "disk" | "snapshot" | "other";
  readonly marks: readonly Mark[];
}

type Files = readonly MarkedFile[];

const keyOf = ({ boot, disk, area }: Mark): string => `${boot} ${disk} ${area}`;
const copiesIn = (files: Files): Files => files.filter(({ kind }) => kind !== "other");

/** Returns the highest round of a mark in the files, or 0. */
function roundIn(files: Files, mark: Mark): number {
  const same = files.flatMap(({ marks }) => marks).filter((other) => keyOf(other) === keyOf(mark));
  return Math.max(0, ...same.map(({ round }) => round));
}

interface Entry {
  /** The mark, with the highest round that is known to be flushed. */
  flushed: Mark;
  owedRound: number;
  /** The highest round that no command has discarded. The admin can put a file with it back. */
  wantedRound: number;
}

export class DataLedger {
  readonly #entries = new Map<string, Entry>();
  /** In the order of their first flushed write. */
  readonly #boots: string[] = [];

  get boots(): number {
    return this.#boots.length;
  }

  /** Grows whenever a guest writes. */
  get writes(): number {
    return [...this.#entries.values()].reduce((sum, { flushed }) => sum + flushed.round, 0);
  }

  /** Adds what guests have flushed since the last call. Returns the boots that are new. */
  record(files: Files): readonly string[] {
    const known = this.#boots.length;
    for (const mark of files.flatMap(({ marks }) => marks)) {
      const round = mark.round - 1;
      if (round <= (this.#entries.get(keyOf(mark))?.flushed.round ?? 0)) continue;
      this.#entries.set(keyOf(mark), { flushed: { ...mark, round }, owedRound: round, wantedRound: round });
      if (!this.#boots.includes(mark.boot)) this.#boots.push(mark.boot);
    }
    return this.#boots.slice(known);
  }

  /** Takes the files as the admin has left them. Of what the admin has put back, only the last boot is owed again. */
  acceptDamage(files: Files): void {
    for (const entry of this.#entries.values()) {
      const limit = entry.flushed.boot === this.#boots.at(-1) ? entry.wantedRound : entry.owedRound;
      entry.owedRound = Math.min(limit, roundIn(copiesIn(files), entry.flushed));
    }
  }

  /** Gives up the marks that `isMeant` selects, as far as the `remaining` files lack them. */
  discard(remaining: Files, isMeant: (mark: Mark) => boolean = () => true): void {
    for (const entry of [...this.#entries.values()].filter(({ flushed }) => isMeant(flushed))) {
      entry.owedRound = Math.min(entry.owedRound, roundIn(copiesIn(remaining), entry.flushed));
      entry.wantedRound = entry.owedRound;
    }
  }

  /** Returns the last boot of which something is owed; with `before`, the last one before that boot. */
  newestBoot(before?: string): string | undefined {
    const boots = before === undefined ? this.#boots : this.#boots.slice(0, this.#boots.indexOf(before));
    return boots.findLast((boot) => this.#owed.some((mark) => mark.boot === boot));
  }

  /** Returns the marks that are owed, and that the files lack. */
  missingIn(files: Files): readonly Mark[] {
    return this.#owed.filter((mark) => roundIn(files, mark) < mark.round);
  }

  /** Returns what the files lack of the last boot of which something is owed. */
  newestMissingIn(files: Files): readonly Mark[] {
    return this.missingIn(files).filter((mark) => mark.boot === this.newestBoot());
  }

  /** Returns what the disk from which `boot` has started lacks of the boot before it. */
  missedBy(boot: string, files: Files): readonly Mark[] {
    const booted = files.filter(({ marks }) => marks.some((mark) => mark.boot === boot));
    return this.missingIn(booted).filter((mark) => mark.boot === this.newestBoot(boot));
  }

  /** Describes missing marks by the latest of them. */
  describe(missing: readonly Mark[], files: Files): string {
    const number = ({ boot }: Mark): number => this.#boots.indexOf(boot) + 1;
    const [mark] = missing.toSorted((one, other) => number(other) - number(one));
    if (mark === undefined) return "nothing";
    const what = `write ${mark.round} of boot ${number(mark)} (${mark.boot}) in area ${mark.area} of disk ${mark.disk}`;
    const found = roundIn(files, mark);
    const best = found === 0 ? "no file has a write of that boot there" : `the best file has write ${found}`;
    return `${what}; ${best}; ${missing.length} of ${this.#owed.length} marks are affected`;
  }

  get #owed(): readonly Mark[] {
    return [...this.#entries.values()]
      .filter(({ owedRound }) => owedRound > 0)
      .map(({ flushed, owedRound }) => ({ ...flushed, round: owedRound }));
  }
}
