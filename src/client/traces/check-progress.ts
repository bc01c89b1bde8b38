/** How far the permanent check of traces has come. */

import { catchingUpDetail } from "../../base/check-details.ts";
import type { TraceCheck } from "../../transport/messages.generated.ts";

/** Returns whether the check has accepted lines, and neither waits nor works on a backlog of unknown age. */
export function isUnderWay({ lines, nodes, detail }: TraceCheck): boolean {
  const hasVerdict = lines > 0 || nodes.some(({ seq }) => seq > 0);
  return hasVerdict && !detail.includes("waiting for") && !detail.includes(catchingUpDetail);
}

/** Returns `""` if no line was skipped. */
export function skippedText({ skipped }: TraceCheck): string {
  const count = skipped.reduce((sum, range) => sum + range.count, 0);
  return count === 0 ? "" : `${count} ${count === 1 ? "line" : "lines"} skipped after an acknowledged violation`;
}
