/** How far continuous verification of traces has come. */

import type { TraceCheck } from "../../transport/messages.generated.ts";
import { received, says } from "../../core/state-machine/texts/phrase-match.ts";

/** Returns whether the check has accepted lines, and neither waits nor works on a backlog of unknown age. */
export function isUnderWay({ lines, nodes, detail, detailPhrase }: TraceCheck): boolean {
  const hasVerdict = lines > 0 || nodes.some(({ seq }) => seq > 0);
  return hasVerdict && !says(received(detail, detailPhrase), "check-waits", "check-catches-up");
}

/** Returns `""` if no line was skipped. */
export function skippedText({ skipped }: TraceCheck): string {
  const count = skipped.reduce((sum, range) => sum + range.count, 0);
  return count === 0 ? "" : `${count} ${count === 1 ? "line" : "lines"} skipped after an acknowledged violation`;
}
