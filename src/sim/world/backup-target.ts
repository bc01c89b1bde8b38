/** The backup target of all simulated workers. It reports a problem if a file of a kept backup is deleted. */

import type { KnownFile } from "../../core/retention/retention.ts";
import type { Chain } from "../../core/retention/weekly-work.ts";
import type { Chance } from "./chance.ts";
import type { Scheduler } from "./scheduler.ts";

export interface TargetFile extends KnownFile {
  readonly runMs: number;
}

/** Probability that an access hangs for so long that its worker loses its backup slot. */
const stallChance = 0.02;
const stallMs = 6_000;

export class BackupTarget {
  readonly stats = { published: 0, deleted: 0 };
  /** The size that each file counts as. It decides how often a chain is verified. */
  fileBytes = 0;
  /** By the key of the row of a backup, and by name. */
  readonly #folders = new Map<string, Map<string, TargetFile>>();
  readonly #scheduler: Scheduler;
  readonly #chance: Chance;
  readonly #problem: (text: string) => void;

  constructor(scheduler: Scheduler, chance: Chance, problem: (text: string) => void) {
    this.#scheduler = scheduler;
    this.#chance = chance;
    this.#problem = problem;
  }

  /** Carries out an access after the time that it takes. */
  later(access: () => void): void {
    const mostMs = this.#chance.happens(stallChance) ? stallMs : 40;
    this.#scheduler.after(this.#chance.between(1, mostMs), access);
  }

  /** Returns the newest file first. */
  list(key: string): readonly TargetFile[] {
    return [...this.#folderOf(key).values()].sort((one, other) => other.takenMs - one.takenMs);
  }

  /** Returns the number of files that a restore of this one reads; 0 if one of them is missing. */
  chainLength(key: string, name: string): number {
    const base = this.#folderOf(key).get(name)?.base;
    if (base == null) return base === null ? 1 : 0;
    const below = this.chainLength(key, base);
    return below === 0 ? 0 : below + 1;
  }

  /** Returns null if a file of the chain is missing. */
  chainOf(key: string, name: string): Chain | null {
    const file = this.#folderOf(key).get(name);
    const length = this.chainLength(key, name);
    if (file === undefined || length === 0) return null;
    const { beganMs = file.takenMs } = this.chainOf(key, file.base ?? "") ?? {};
    return { file: name, bytes: length * this.fileBytes, length, beganMs };
  }

  publish(key: string, file: TargetFile): void {
    this.#folderOf(key).set(file.name, file);
    this.stats.published += 1;
  }

  remove(key: string, name: string): void {
    const whole = this.list(key).filter((file) => this.chainLength(key, file.name) > 0);
    if (this.#folderOf(key).delete(name)) this.stats.deleted += 1;
    const needing = whole.find(({ base }) => base === name);
    if (needing !== undefined) this.#problem(`the kept backup ${needing.name} of ${key} has lost its base ${name}`);
    else if (whole[0]?.name === name) this.#problem(`the newest backup ${name} of ${key} was deleted`);
  }

  #folderOf(key: string): Map<string, TargetFile> {
    const folder = this.#folders.get(key) ?? new Map<string, TargetFile>();
    this.#folders.set(key, folder);
    return folder;
  }
}
