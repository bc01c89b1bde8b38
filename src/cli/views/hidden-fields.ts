/** Fields that the daemon withholds from a user of projects. Their values are zero or empty, and must not be shown. */

import { UserError } from "../../base/errors.ts";
import { hidden } from "../../core/state-machine/model/access/hidden-secret.ts";

interface Reduced {
  readonly hidden?: readonly string[];
}

function isHidden<Message extends Reduced>(message: Message, field: keyof Message & string): boolean {
  return message.hidden?.includes(field) === true;
}

/** Returns `shown`, which is made of this field, or the word for a hidden value. */
export function unlessHidden<Message extends Reduced, Shown>(
  message: Message,
  field: keyof Message & string,
  shown: Shown,
): Shown | string {
  return isHidden(message, field) ? hidden : shown;
}

/** Returns `json` with null for each hidden field that it has, and then with their names in `hidden`. */
export function withHiddenAsNull({ hidden: fields = [] }: Reduced, json: object): Record<string, unknown> {
  const { hidden: _, ...rest } = json as Reduced;
  const names = fields.filter((field) => field in rest);
  return {
    ...rest,
    ...Object.fromEntries(names.map((name) => [name, null])),
    ...(names.length > 0 && { hidden: names }),
  };
}

/** For a command whose whole answer is made of this field. `what` is its subject, such as "the shards". */
export function requireShown<Message extends Reduced>(
  message: Message,
  field: keyof Message & string,
  what: string,
): void {
  if (!isHidden(message, field)) return;
  throw new UserError("FORBIDDEN", `users of projects do not see ${what}`, {
    next: "Ask an operator of the whole cluster.",
  });
}
