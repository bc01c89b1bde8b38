/** Decides whether an accepted verdict is enough, with or without `--require`. */

import { UserError } from "../../base/errors.ts";
import { invariantTable } from "./invariant-table.ts";
import { listedInvariants } from "./load-specification.ts";
import { failingInvariants, unconfirmedInvariants } from "./overdue-guests.ts";
import type { Verdict } from "./verdict.ts";

export interface UnmetRequirement {
  /** The first words of the paragraph in a text report. */
  readonly title: string;
  readonly invariants: readonly string[];
  readonly error: UserError;
}

/** Throws if one of the names of `--require` is no invariant, so that a typo fails before a long check. */
export function refuseUnknownInvariants(invariants: readonly string[], specDirectory: string): void {
  if (invariants.length === 0) return;
  refuseOtherInvariants(invariants, new Set([...invariantTable.keys(), ...listedInvariants(specDirectory)]));
}

export function refuseOtherInvariants(invariants: readonly string[], known: ReadonlySet<string>): void {
  const unknown = invariants.find((invariant) => !known.has(invariant));
  if (unknown === undefined) return;
  throw new UserError("INVALID_ARGUMENT", `--require: there is no invariant ${JSON.stringify(unknown)}`, {
    next: known.size === 0 ? "The configuration lists none." : `The invariants are ${[...known].sort().join(", ")}.`,
  });
}

/** Returns why an accepted verdict fails `required`, the gravest reason first. Any other verdict fails by itself. */
export function unmetRequirements(verdict: Verdict, required: readonly string[]): readonly UnmetRequirement[] {
  if (verdict.kind !== "accepted") return [];
  const unconfirmed = required.filter((invariant) => unconfirmedInvariants(verdict).includes(invariant));
  const failing = failingInvariants(verdict);
  const unexercised = required.filter((invariant) => (verdict.exercised[invariant] ?? 0) === 0);
  return [
    ...(unconfirmed.length === 0 ? [] : [notConfirmed(unconfirmed, ", which --require names")]),
    ...(unconfirmed.length > 0 || failing.length === 0 ? [] : [notConfirmed(failing, "")]),
    ...(unexercised.length === 0 ? [] : [notExercised(unexercised)]),
  ];
}

function notConfirmed(invariants: readonly string[], why: string): UnmetRequirement {
  const message = `the traces do not confirm ${invariants.join(" and ")}${why}`;
  const next = "The warnings name the guests that outlived their deadline. Find out why on their machines.";
  return { title: "Not confirmed", invariants, error: new UserError("UNDECIDED", message, { next }) };
}

function notExercised(invariants: readonly string[]): UnmetRequirement {
  const message = `no step could have broken ${invariants.join(" or ")}, which --require names`;
  const next = "Add a run with such a step. --details says which steps count for each invariant.";
  return { title: "Not exercised", invariants, error: new UserError("NOT_EXERCISED", message, { next }) };
}
