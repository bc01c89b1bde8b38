/** The statement of an operator that a machine is off. */

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";

const assertionLimit = 160;
/** Parses the operator's statement that a machine is off. Throws `UserError INVALID_ARGUMENT`. */
export function parseAssertion(text: string): string {
  const said = text.trim();
  if (said !== "" && said.length <= assertionLimit && !/\p{Cc}/u.test(said)) return said;
  throw new UserError(
    "INVALID_ARGUMENT",
    `a fencing confirmation must be a line of 1 to ${assertionLimit} characters`,
    {
      next: withFlags`Say how you know that the machine is off, for example ${flag("assert")} "powered off, checked by hand".`,
    },
  );
}
