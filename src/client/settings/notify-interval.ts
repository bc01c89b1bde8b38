/** The shortest time between two messages to a notification target. */

import { UserError } from "../../base/errors.ts";
import { parseDuration } from "../values/duration.ts";

export function parseNotifyInterval(text: string): number {
  const everyMs = parseDuration(text, 86_400_000);
  if (everyMs >= 1_000) return Math.round(everyMs);
  throw new UserError("INVALID_ARGUMENT", `${text} is too short a time between messages`, { next: "Give 1s or more." });
}
