/** What an accepted verdict has not exercised, and whether that is enough for `--require`. */

import { UserError } from "../base/errors.ts";
import { readSchema } from "../trace/schema-file.ts";
import { listedInvariants } from "./load-specification.ts";
import type { AcceptedVerdict, Verdict } from "./verdict.ts";
import { invariantTable } from "./invariant-table.ts";

export interface Unexercised {
  readonly laws: readonly string[];
  readonly actions: readonly string[];
}

export function unexercisedBy({ exercised, events }: AcceptedVerdict): Unexercised {
  return {
    laws: Object.keys(exercised).filter((invariant) => exercised[invariant] === 0),
    actions: actionNames().filter((action) => events[action] === undefined),
  };
}

interface LineSchema {
  readonly $defs: Readonly<Record<string, { readonly properties?: { readonly event?: EventSchema } }>>;
}

interface EventSchema {
  readonly const?: string;
  readonly enum?: readonly string[];
}

/** Returns the events of all lines that are steps, sorted. */
export function actionNames(): readonly string[] {
  const events = Object.values((readSchema() as LineSchema).$defs).flatMap(({ properties }) => properties?.event ?? []);
  const names = new Set(events.flatMap((event) => event.enum ?? event.const ?? []));
  return [...names].filter((name) => name !== "Header").sort();
}

/** Throws if one of the names of `--require` is no invariant, so that a typo fails before a long check. */
export function refuseUnknownInvariants(invariants: readonly string[], specDirectory: string): void {
  if (invariants.length === 0) return;
  const known = new Set([...invariantTable.keys(), ...listedInvariants(specDirectory)]);
  const unknown = invariants.find((invariant) => !known.has(invariant));
  if (unknown === undefined) return;
  throw new UserError("INVALID_ARGUMENT", `--require: there is no invariant ${JSON.stringify(unknown)}`, {
    next: `The invariants are ${[...known].sort().join(", ")}.`,
  });
}

/** Returns those of `required` that an accepted verdict has not exercised. Any other verdict fails by itself. */
export function unmetInvariants(verdict: Verdict, required: readonly string[]): readonly string[] {
  return verdict.kind === "accepted" ? required.filter((invariant) => (verdict.exercised[invariant] ?? 0) === 0) : [];
}

/** Returns undefined if `unmet` is empty. */
export function unmetError(unmet: readonly string[]): UserError | undefined {
  if (unmet.length === 0) return undefined;
  return new UserError("NOT_EXERCISED", `no step could have broken ${unmet.join(" or ")}, which --require names`, {
    next: "Add a run with such a step. --details says which steps count for each invariant.",
  });
}
