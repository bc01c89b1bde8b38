/** Flags whose values have a name: `scsi0=web.qcow2`. */

import { Flags } from "@oclif/core";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { UserError } from "../../base/errors.ts";

interface PairFlag {
  readonly description: string;
  readonly helpValue: string;
  readonly example: string;
}

/** A flag that can be repeated. */
export const pairFlag = ({ example, ...texts }: PairFlag) =>
  Flags.custom<readonly [string, string]>({ parse: async (text) => parsePair(text, example) })({
    ...texts,
    multiple: true,
    multipleNonGreedy: true,
    default: [],
  });

/** Throws `UserError INVALID_ARGUMENT`, which shows the example. */
function parsePair(text: string, example: string): readonly [string, string] {
  const at = text.indexOf("=");
  if (at > 0 && at < text.length - 1) return [text.slice(0, at), text.slice(at + 1)];
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 40))} has no name or no value`, {
    next: `For example: ${example}.`,
  });
}

/** Returns the values of a flag by their names. Throws `INVALID_ARGUMENT` if a name has two different ones. */
export function byName(pairs: readonly (readonly [string, string])[], flagName: string): ReadonlyMap<string, string> {
  const values = new Map(pairs);
  const [name, value] = pairs.find((pair) => values.get(pair[0]) !== pair[1]) ?? [];
  if (name === undefined) return values;
  throw new UserError(
    "INVALID_ARGUMENT",
    withFlags`${flag(flagName)} gives ${name} both ${value ?? ""} and ${values.get(name) ?? ""}`,
    {
      next: "Give only one of them.",
    },
  );
}
