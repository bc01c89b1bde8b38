/** Turns the flags of `verify` about the order of lines into the options of a check. */

import { UserError } from "../../base/errors.ts";
import type { ForeignCheckOptions } from "../../checker/verify/foreign/run-steps.ts";

export type OrderFlags = {
  readonly [Name in "node-field" | "merge-by" | "skew" | "interval" | "vector-clock"]?: string | undefined;
};

const nanoseconds: Readonly<Record<string, number>> = { ns: 1, us: 1e3, ms: 1e6, s: 1e9 };

/** A kind of order on the command line replaces that of the mapping. */
export function orderOf(
  flags: OrderFlags,
  ofMapping: OrderFlags = {},
): Pick<ForeignCheckOptions, "nodeField" | "mergeBy" | "evidence"> {
  const kinds = ["merge-by", "interval", "vector-clock"] as const;
  const chosen = kinds.some((kind) => flags[kind] !== undefined) ? flags : ofMapping;
  const { "merge-by": mergeBy, interval, "vector-clock": clock } = chosen;
  const skew = flags.skew ?? chosen.skew;
  const nodeField = flags["node-field"] ?? ofMapping["node-field"];
  const given = kinds.filter((kind) => chosen[kind] !== undefined);
  if (given.length > 1) throw invalid(`--${given.join(" and --")} do not go together`, "Give one of them.");
  if (skew !== undefined) {
    const [, amount, unit] = /^(\d+(?:\.\d+)?)(ns|us|ms|s)?$/.exec(skew) ?? [];
    if (mergeBy === undefined) throw invalid("--skew needs a time", "Name its field with --merge-by.");
    if (amount === undefined)
      throw invalid(`${JSON.stringify(skew)} is no skew`, "Give a number, or a duration such as 5ms.");
    const size = unit === undefined ? Number(amount) : Math.ceil(Number(amount) * (nanoseconds[unit] ?? 1));
    return { nodeField, evidence: { kind: "skew", field: mergeBy, skew: size, hasUnit: unit !== undefined } };
  }
  if (clock !== undefined) return { nodeField, evidence: { kind: "vector-clock", field: clock } };
  if (interval === undefined) return { nodeField, mergeBy };
  const [start = "", end = "", ...more] = interval.split(",").map((field) => field.trim());
  if (start === "" || end === "" || more.length > 0)
    throw invalid("--interval needs two fields", "Give them as START,END.");
  return { nodeField, evidence: { kind: "interval", start, end } };
}

function invalid(what: string, next: string): UserError {
  return new UserError("INVALID_ARGUMENT", what, { next });
}
