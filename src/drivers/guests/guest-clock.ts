/**
 * Sets the clock of a guest after a long pause, and keeps what has come of it.
 *
 * An agent is judged by the time that it reads back, not by its answer to the request: without `hwclock` it refuses,
 * whether or not it has set the time. If the clock stays wrong, `date` is tried. If that does not help either, the VM
 * has a trouble, and the clock is read again until NTP or a user has corrected it. Nothing is known of a guest without
 * an agent.
 */

/** The methods never reject: many guests have no agent. */
export interface ClockAgent {
  /** Returns how far the clock is behind that of this machine, at least; negative if it is ahead. Null: no answer. */
  readLag(): Promise<number | null>;
  /** The ways to set the clock, in the order in which they are tried. Each returns false if no agent answers. */
  readonly clockSetters: readonly (() => Promise<boolean>)[];
}

/** A clock that differs by less counts as set. */
const toleratedMs = 2_000;
const recheckMs = 30_000;

export class GuestClock {
  readonly #agent: ClockAgent;
  #lagMs: number | null = null;
  #recheck: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(agent: ClockAgent) {
    this.#agent = agent;
  }

  /** Set while the clock is known to be wrong; for people. */
  get problem(): string | undefined {
    if (this.#lagMs === null) return undefined;
    const seconds = Math.round(Math.abs(this.#lagMs) / 1_000);
    return `its clock is ${seconds} s ${this.#lagMs > 0 ? "behind" : "ahead"}`;
  }

  async set(): Promise<void> {
    for (const setter of this.#agent.clockSetters) {
      if (!(await setter())) return;
      const lagMs = await this.#agent.readLag();
      if (lagMs !== null && Math.abs(lagMs) < toleratedMs) return this.#note(lagMs);
    }
    await this.#check();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#recheck);
  }

  async #check(): Promise<void> {
    this.#note((await this.#agent.readLag()) ?? this.#lagMs);
  }

  #note(lagMs: number | null): void {
    this.#lagMs = lagMs !== null && Math.abs(lagMs) >= toleratedMs ? lagMs : null;
    clearTimeout(this.#recheck);
    if (this.#lagMs !== null && !this.#isClosed)
      this.#recheck = setTimeout(() => void this.#check(), recheckMs).unref();
  }
}

/** Returns the least lag of a clock that has shown `guestMs` at some moment between the two times of this machine. */
export function lagBetween(fromMs: number, guestMs: number, toMs: number): number {
  return Math.min(Math.max(guestMs, fromMs), toMs) - guestMs;
}

/** Returns the command that sets a clock to the present time. */
export function dateCommand(): readonly string[] {
  return ["date", "-u", "-s", `@${Math.round(Date.now() / 1_000)}`];
}
