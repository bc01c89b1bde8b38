/** Decides whether an accepted verdict is enough, with or without `--require`. */

import { UserError } from "../../base/errors.ts";
import type { NamedActions } from "../tla/named-actions.ts";
import type { Configuration } from "../tla/parse/configuration.ts";
import { invariantTable } from "./invariant-table.ts";
import { listedInvariants } from "./load-specification.ts";
import { failingInvariants, unconfirmedInvariants } from "./overdue-guests.ts";
import { actionNames, unexercisedBy } from "./unexercised.ts";
import type { Verdict } from "./verdict.ts";

export interface UnmetRequirement {
  /** The first words of the paragraph in a text report. */
  readonly title: string;
  readonly invariants: readonly string[];
  readonly error: UserError;
}

/** Throws if one of the names of `--require` is no invariant or action, so that a typo fails before a long check. */
export function refuseUnknownInvariants(invariants: readonly string[], specDirectory: string): void {
  if (invariants.length === 0) return;
  refuseOtherNames(invariants, [...invariantTable.keys(), ...listedInvariants(specDirectory)], actionNames());
}

/** Does the same for the specification of another system. */
export function refuseUnknownNames(
  required: readonly string[],
  { invariants, properties }: Configuration,
  actions: NamedActions,
): void {
  refuseOtherNames(required, [...invariants, ...properties], [...actions.all.keys()]);
}

function refuseOtherNames(
  required: readonly string[],
  invariants: readonly string[],
  actions: readonly string[],
): void {
  const unknown = required.find((name) => !invariants.includes(name) && !actions.includes(name));
  if (unknown === undefined) return;
  const list = (names: readonly string[]): string => [...new Set(names)].sort().join(", ");
  const ofInvariants =
    invariants.length === 0 ? "The configuration lists none." : `The invariants are ${list(invariants)}.`;
  throw new UserError("INVALID_ARGUMENT", `--require: there is no invariant or action ${JSON.stringify(unknown)}`, {
    next: `${ofInvariants} The actions are ${list(actions)}.`,
  });
}

/** Returns why an accepted verdict fails `required`, the gravest reason first. Any other verdict fails by itself. */
export function unmetRequirements(verdict: Verdict, required: readonly string[]): readonly UnmetRequirement[] {
  if (verdict.kind !== "accepted") return [];
  const unconfirmed = required.filter((invariant) => unconfirmedInvariants(verdict).includes(invariant));
  const failing = failingInvariants(verdict);
  const absent = required.length === 0 ? [] : unexercisedBy(verdict).actions;
  const { exercised, events, foreign } = verdict;
  const isAction = (name: string): boolean =>
    absent.includes(name) || (foreign === undefined ? name in events : foreign.taken.includes(name));
  const unexercised = required.filter((name) => !isAction(name) && (exercised[name] ?? 0) === 0);
  const untaken = required.filter((name) => isAction(name) && absent.includes(name));
  return [
    ...(unconfirmed.length === 0 ? [] : [notConfirmed(verdict, unconfirmed, ", which --require names")]),
    ...(unconfirmed.length > 0 || failing.length === 0 ? [] : [notConfirmed(verdict, failing, "")]),
    ...(unexercised.length === 0 ? [] : [notExercised(unexercised)]),
    ...(untaken.length === 0 ? [] : [notTaken(untaken)]),
  ];
}

function notConfirmed({ foreign }: Verdict, invariants: readonly string[], why: string): UnmetRequirement {
  const message = `the traces do not confirm ${invariants.join(" and ")}${why}`;
  const next =
    foreign === undefined
      ? "The warnings name the guests that outlived their deadline. Find out why on their machines."
      : "Nothing in the program prevents the order that breaks it. Add the missing synchronisation, or let the clocks show it.";
  return { title: "Not confirmed", invariants, error: new UserError("UNDECIDED", message, { next }) };
}

function notTaken(actions: readonly string[]): UnmetRequirement {
  const message = `no step has taken ${actions.join(" or ")}, which --require names`;
  const error = new UserError("NOT_EXERCISED", message, { next: "Add a run with such a step." });
  return { title: "Not exercised", invariants: actions, error };
}

function notExercised(invariants: readonly string[]): UnmetRequirement {
  const message = `no step could have broken ${invariants.join(" or ")}, which --require names`;
  const next = "Add a run with such a step. --details says which steps count for each invariant.";
  return { title: "Not exercised", invariants, error: new UserError("NOT_EXERCISED", message, { next }) };
}
