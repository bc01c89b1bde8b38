/** The answer of `cluster guest-access`. */

import type { GuestAccess } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";

function ruleLine({ isEnforced, trialUntilMs }: GuestAccess): string {
  if (isEnforced) return "Guests on the user network reach only the published ports of the nodes.";
  const until = trialUntilMs === 0 ? "a week after level 10" : new Date(trialUntilMs).toISOString();
  return `Guests on the user network reach all services of the other nodes until ${until}.`;
}

export function guestAccessAnswer(access: GuestAccess, isChange: boolean): Answer {
  const { allowed, isEnforced, trialUntilMs } = access;
  return {
    json: { allowed, isEnforced, trialUntilMs: trialUntilMs || null },
    text: () => `${ruleLine(access)}\nExceptions: ${allowed.join(", ") || "none"}`,
    notes: isChange ? ["each worker that reaches the leader applies this within 5 s; open connections stay"] : [],
  };
}
