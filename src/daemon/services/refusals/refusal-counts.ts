/**
 * Decides when refused requests are written to the log. The first attempt is due at once. Its repeats are counted, and
 * written together after a growing pause. Each user has a budget of entries, so nobody can fill the log or push other
 * events out of the event log. Refusals beyond the budget are merged into one entry.
 */

import type { RefusedAccess } from "../../../core/state-machine/model/commands.ts";
import type { Caller } from "../../../transport/access/caller.ts";

export type User = Extract<Caller, { kind: "user" }>;

export interface Refusal extends Omit<RefusedAccess, "kind" | "node"> {
  readonly user: Pick<User, "number" | "credential" | "source">;
  /** Present if these are different requests: the first few of their calls. */
  readonly calls?: readonly string[];
}

const hourMs = 3_600_000;
/** A user can cause so many entries at once, and one more after each `refillMs`. */
export const entryBudget = { most: 30, refillMs: hourMs / 4 };
const pause = { firstMs: 5_000, factor: 4, mostMs: hourMs };
const mostNamedCalls = 8;

/** The attempts of one user with the same call, subject, credential and address. */
interface Series {
  /** Those that are not written yet. */
  waiting: Refusal | undefined;
  dueMs: number;
  pauseMs: number;
}

export interface Budget {
  entriesLeft: number;
  refilledMs: number;
}

interface Account extends Budget {
  readonly series: Map<string, Series>;
}

export class RefusalCounts {
  /** By the number of the user. */
  readonly #accounts = new Map<number, Account>();

  add(refusal: Refusal, nowMs: number): void {
    const { number } = refusal.user;
    const account = this.#accounts.get(number) ?? { ...fullBudget(nowMs), series: new Map<string, Series>() };
    this.#accounts.set(number, account);
    const own = keyOf(refusal);
    const key = account.series.has(own) || account.series.size < entryBudget.most ? own : "all others";
    const series = account.series.get(key) ?? { waiting: undefined, dueMs: nowMs, pauseMs: pause.firstMs };
    account.series.set(key, series);
    series.waiting = series.waiting === undefined ? refusal : merged(series.waiting, refusal);
  }

  /** Returns what is to be written now, one entry for each. */
  takeDue(nowMs: number): readonly Refusal[] {
    return [...this.#accounts].flatMap(([number, account]) => {
      refresh(account, nowMs);
      if (account.series.size === 0 && account.entriesLeft === entryBudget.most) this.#accounts.delete(number);
      return takeDueOf(account, nowMs);
    });
  }

  /** Returns all that is not written yet, for a daemon that stops. */
  takeAll(): readonly Refusal[] {
    const all = [...this.#accounts.values()].flatMap(({ series }) => [...series.values()]);
    return all.flatMap(take);
  }
}

export function fullBudget(nowMs: number): Budget {
  return { entriesLeft: entryBudget.most, refilledMs: nowMs };
}

export function refill(budget: Budget, nowMs: number): void {
  const earned = Math.floor((nowMs - budget.refilledMs) / entryBudget.refillMs);
  budget.entriesLeft = Math.min(entryBudget.most, budget.entriesLeft + earned);
  budget.refilledMs += earned * entryBudget.refillMs;
}

/** Refills the budget, and forgets the series that have ended. */
function refresh(account: Account, nowMs: number): void {
  refill(account, nowMs);
  for (const [key, { waiting, dueMs }] of account.series)
    if (waiting === undefined && nowMs >= dueMs + hourMs) account.series.delete(key);
}

function takeDueOf(account: Account, nowMs: number): readonly Refusal[] {
  if (account.entriesLeft === 0) return [];
  const due = [...account.series.values()].filter(({ waiting, dueMs }) => waiting !== undefined && dueMs <= nowMs);
  for (const series of due) {
    series.dueMs = nowMs + series.pauseMs;
    series.pauseMs = Math.min(pause.mostMs, series.pauseMs * pause.factor);
  }
  const entries = due.flatMap(take);
  // Merge all entries that exceed the budget into the last allowed one.
  if (entries.length > account.entriesLeft) entries.push(entries.splice(account.entriesLeft - 1).reduce(merged));
  account.entriesLeft -= entries.length;
  return entries;
}

function take(series: Series): readonly Refusal[] {
  const { waiting } = series;
  series.waiting = undefined;
  return waiting === undefined ? [] : [waiting];
}

function keyOf({ what, subject, code, user }: Refusal): string {
  return JSON.stringify([what, subject, code, user.credential, user.source]);
}

function merged(one: Refusal, other: Refusal): Refusal {
  const count = one.count + other.count;
  const isRepeat = one.calls === undefined && other.calls === undefined && keyOf(one) === keyOf(other);
  if (isRepeat) return { ...one, count };
  const calls = [...new Set([one, other].flatMap(callsOf))].slice(0, mostNamedCalls);
  const { credential, source, ...identity } = one.user;
  const user = {
    ...identity,
    ...(credential !== undefined && credential === other.user.credential && { credential }),
    ...(source !== undefined && source === other.user.source && { source }),
  };
  const message = `too many different requests to list each; among them ${calls.join(", ")}`;
  return { user, what: "several", subject: "", isWorkload: false, code: "FORBIDDEN", message, count, calls };
}

function callsOf({ calls, what, count }: Refusal): readonly string[] {
  return calls ?? (count === 0 ? [] : [what]);
}
