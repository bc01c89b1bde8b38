/**
 * Guests that may have run after their deadline and the kill budget (`spec/Deadlines.tla`). The lines do not show
 * whether another worker ran their VM meanwhile, so the verdict has a caveat.
 *
 * Below level 10, a line does not say whether the guest was killed and only waited in the kernel. That is common on a
 * busy machine, so such a line fails no check by itself.
 */

import { counted } from "../../base/counted.ts";
import { titleOf } from "../../base/workload-name.ts";
import type { TraceLine } from "../../trace/event.ts";
import type { Examined, OverdueGuest } from "./verdict.ts";

/** The invariant that rests on the kill budget. */
const invariant = "AtMostOneOwnerRunning";
/** Maximum number of guests that a report names. A suspended machine may have had thousands. */
const mostNamed = 5;

type OverdueLine = Extract<TraceLine, { readonly event: "FindOverdueVm" }>;

/** Keeps the largest `overdueMs` of each VM on each node. A line with `mayRunMs` replaces those without. */
export class OverdueGuests {
  readonly #guests = new Map<string, OverdueGuest>();

  constructor(guests: readonly OverdueGuest[] = []) {
    for (const guest of guests) this.#keep(guest);
  }

  /** `name` is that of the line's node. */
  add({ node, vm, uuid, overdueMs, mayRunMs, killBudgetMs }: OverdueLine, name: string): void {
    if ((mayRunMs ?? overdueMs) > killBudgetMs)
      this.#keep({ node, name, vm, uuid, overdueMs, ...(mayRunMs !== undefined && { mayRunMs }), killBudgetMs });
  }

  #keep(guest: OverdueGuest): void {
    const key = `${guest.node} ${guest.uuid}`;
    const kept = this.#guests.get(key) ?? guest;
    const replaces = isFailure(guest) === isFailure(kept) ? guest.overdueMs >= kept.overdueMs : isFailure(guest);
    if (replaces) this.#guests.set(key, guest);
  }

  /** The field of a verdict or a checkpoint. */
  get field(): Pick<Examined, "overdue"> {
    if (this.#guests.size === 0) return {};
    return { overdue: [...this.#guests.values()].sort((a, b) => b.overdueMs - a.overdueMs) };
  }
}

/** Returns the invariants that a report must not show as confirmed, although no step has violated them. */
export function unconfirmedInvariants(examined: Pick<Examined, "overdue" | "foreign">): readonly string[] {
  return examined.overdue === undefined ? racedInvariants(examined) : [invariant];
}

/** Returns the unconfirmed invariants that fail a check, even if nobody has required them. */
export function failingInvariants(examined: Pick<Examined, "overdue" | "foreign">): readonly string[] {
  return examined.overdue?.some(isFailure) === true ? [invariant] : racedInvariants(examined);
}

function racedInvariants({ foreign }: Pick<Examined, "foreign">): readonly string[] {
  return foreign?.races?.map(({ law }) => law) ?? [];
}

function isFailure({ mayRunMs }: OverdueGuest): boolean {
  return mayRunMs !== undefined;
}

/** Returns a sentence without a full stop for each of the first guests, and one for the others. */
export function overdueTexts({ overdue = [] }: Pick<Examined, "overdue">): readonly string[] {
  const named = overdue.slice(0, mostNamed).map(overdueText);
  const others = overdue.length - named.length;
  return others === 0 ? named : [...named, `the same applies to ${counted(others, "other guest")}`];
}

function overdueText({ name, vm, overdueMs, killBudgetMs }: OverdueGuest): string {
  const late = `${overdueMs / 1000} s after its deadline, beyond the kill budget of ${killBudgetMs / 1000} s`;
  return `${titleOf(vm)} was still alive on ${name} ${late}, so it may have run on two nodes`;
}
