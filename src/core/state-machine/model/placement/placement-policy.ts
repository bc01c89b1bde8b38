/** Placement policies of VMs: their validation, and the form in which rows store them. */

import { type Check, isOneOf, isShape, type Problem, shape } from "../check-value.ts";
import { isLabel, isLabelKey, isLabels } from "./labels.ts";
import type { PlacementPolicy } from "../records.ts";

const isLabelList = isLabels("label");

export const isPlacementPolicy: Check = isShape(
  shape(
    { strategy: isOneOf("most-available", "bin-pack", "round-robin", "spread", "locality") },
    { label: isKeyOrLabel, near: isLabelList, apart: isLabelList, preferNear: isLabelList, preferApart: isLabelList },
  ),
);

/**
 * Checks the strategy and its label together: spread needs the key of a label, locality needs a label, the others
 * accept none.
 */
export function placementProblem(place: PlacementPolicy | undefined): string | null {
  if (place === undefined) return null;
  const { strategy, label } = place;
  if (strategy === "spread") return isLabelKey(label) === null ? null : "needs the key of a label to spread over";
  if (strategy === "locality") return isLabel(label) === null ? null : "needs a label that workers should have";
  return label === undefined ? null : `names a label, which the strategy ${strategy} does not look at`;
}

/** Copies the policy with its fields in a fixed order and its labels sorted. Empty lists are omitted. */
export function copyOfPlacement({
  strategy,
  label,
  near,
  apart,
  preferNear,
  preferApart,
}: PlacementPolicy): PlacementPolicy {
  return {
    strategy,
    ...(label === undefined ? {} : { label }),
    ...listed("near", near),
    ...listed("apart", apart),
    ...listed("preferNear", preferNear),
    ...listed("preferApart", preferApart),
  };
}

/** Returns labels in the form that rows store: sorted, and without the field if there are none. */
export function listed<K extends string>(
  field: K,
  labels: readonly string[] | undefined,
): { readonly [F in K]?: readonly string[] } {
  const fields: { [F in K]?: readonly string[] } = {};
  if (labels !== undefined && labels.length > 0) fields[field] = [...labels].sort();
  return fields;
}

function isKeyOrLabel(value: unknown): Problem | null {
  return isLabelKey(value) === null ? null : isLabel(value);
}
