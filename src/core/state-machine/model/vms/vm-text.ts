/** Converts the phrases in the record of a VM to text, to show them and to store them in a cluster at level 1. */

import type { Text } from "../../texts/phrase.ts";
import type { Placement, Rejection, VmRecord } from "../records.ts";
import { phrase, textOf, worded } from "../../texts/wording.ts";

/**
 * Keeps the fields and their order, because rows are compared byte by byte. Returns a record without phrases unchanged.
 */
export function vmInWords(vm: VmRecord, level: number): VmRecord {
  const { failure, waiting, migration } = vm;
  const placement = placementInWords(vm.placement, level);
  let shown = placement === vm.placement ? vm : { ...vm, placement };
  if (typeof failure === "object" && failure !== null) shown = { ...shown, ...worded("failure", failure, level) };
  if (typeof waiting?.reason === "object")
    shown = { ...shown, waiting: { ...waiting, ...worded("reason", waiting.reason, level) } };
  if (typeof migration?.unconfirmed === "object")
    shown = { ...shown, migration: { ...migration, unconfirmed: textOf(migration.unconfirmed, level) } };
  const target = migration?.placement;
  if (shown.migration === undefined || target === undefined) return shown;
  const targetInWords = placementInWords(target, level);
  return targetInWords === target ? shown : { ...shown, migration: { ...shown.migration, placement: targetInWords } };
}

function placementInWords(placement: Placement, level: number): Placement {
  const { rank, ...kept } = placement;
  // All reasons of a placement were made by the same entry, so they have the same form.
  if (rank === undefined && typeof kept.rejected[0]?.reason !== "object") return placement;
  const whole = ({ reason, score }: Rejection): Text =>
    rank === undefined || score === undefined ? reason : phrase("passed-over", reason, rank);
  return { ...kept, rejected: kept.rejected.map((one) => ({ ...one, ...worded("reason", whole(one), level) })) };
}
