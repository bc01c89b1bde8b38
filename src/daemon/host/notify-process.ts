/** Runs the process that delivers a notification. The secrets of the target reach it by stdin. */

import { within } from "../../base/time-limits.ts";
import type { Delivery } from "../../monitoring/notify/delivery.ts";
import type { Outcome } from "../../monitoring/notify/outcome.ts";
import { ChildProgram } from "./child-program.ts";

const longestMs = 45_000;
const textLimit = 300;

export async function deliverBy(command: readonly string[], delivery: Delivery): Promise<Outcome> {
  const child = new ChildProgram(command);
  child.send(delivery);
  child.endInput();
  const answer = await within(longestMs, child.answer<Outcome>(), null);
  child.kill();
  if (answer === null) return { failure: `no answer within ${longestMs / 1_000} s` };
  const outcome = answer.value ?? { failure: `its process ${answer.how}` };
  if (outcome.failure === null) return outcome;
  // The text may come from a server. The round trip through UTF-8 replaces lone surrogates, which the log refuses.
  return { ...outcome, failure: Buffer.from(outcome.failure.slice(0, textLimit)).toString() };
}
