/** Tells users that the clock of their machine is wrong. A certificate is not valid on a machine with such a clock. */

import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { connectClient } from "../../transport/client.ts";
import { invalidByClock } from "../../transport/tls/identify.ts";
import { formatDuration } from "../values/duration.ts";
import { userErrorOf } from "../session/user-error.ts";
import type { TlsSecurity } from "../../transport/access/security.ts";

/** Certificates tolerate an hour, and a slow connection makes the difference appear larger. */
const toleratedMs = 300_000;
const askMs = 2_000;

/** Returns what is wrong with this clock, or null. `aheadMs`: how far the clock of the node is ahead of it. */
export function clockProblem(node: string, aheadMs: number): string | null {
  if (Math.abs(aheadMs) < toleratedMs) return null;
  const minutes = Math.round(Math.abs(aheadMs) / 60_000);
  return `your clock is ${formatDuration(minutes * 60_000)} ${aheadMs > 0 ? "behind" : "ahead of"} that of ${node}`;
}

/** Does the same for the notes of a command that has succeeded. */
export function clockNotes(node: string, aheadMs: number): readonly string[] {
  const problem = clockProblem(node, aheadMs);
  return problem === null ? [] : [`warning: ${problem}; correct the clock that is wrong`];
}

/**
 * Returns the error for people. If this machine takes the certificate of a node for invalid, it asks the node for the
 * time. The answer is not verified, so it only becomes a part of the message.
 */
export async function explainClock(error: Error, addresses: readonly string[], security: TlsSecurity): Promise<Error> {
  if (userErrorOf(error)?.message.includes(invalidByClock) !== true) return error;
  const anybody: TlsSecurity = { ...security, identifyCertificate: () => ({ kind: "node", id: "" }) };
  for (const address of addresses) {
    const node = connectClient(address, { timeoutMs: askMs, security: anybody });
    const answer = await node.cluster.identify({}).catch(fallBack(null, "UserError"));
    node.close();
    const problem = answer?.timeMs == null ? null : clockProblem(answer.name, answer.timeMs - Date.now());
    if (problem !== null)
      return new UserError("FAILED", `${problem}, so its certificate seems invalid; nothing was sent`, {
        next: "Correct the clock that is wrong.",
      });
  }
  return error;
}
