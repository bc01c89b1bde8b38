/** How an attempt to deliver a message has ended. */

import type { TargetSettings } from "../../core/state-machine/model/cluster/incident-record.ts";

export interface Refusal {
  readonly address: string;
  /** The server has answered with 5xx. After 4xx, a later attempt may succeed (RFC 5321, 4.2.1). */
  readonly isPermanent: boolean;
}

export interface Outcome {
  /** Why the message has not reached everybody, without the secrets of the target; null if it has. */
  readonly failure: string | null;
  /** If present, only these recipients of a mail lack the message. */
  readonly refusals?: readonly Refusal[];
}

/** How long a partly delivered mail is retried. Some servers refuse a dead address with 4xx forever. */
export const longestDeferralMs = 86_400_000;

/** A webhook counts as one recipient. */
export function recipientsOf({ mail }: TargetSettings): readonly string[] {
  return mail?.to ?? [""];
}

/** Returns what has happened for one recipient. `failed` also stands for a refusal that is not permanent. */
export function outcomeFor(address: string, { failure, refusals }: Outcome): "delivered" | "failed" | "refused" {
  if (refusals === undefined) return failure === null ? "delivered" : "failed";
  // The mail library changes the case of domains.
  const refusal = refusals.find((one) => one.address.toLowerCase() === address.toLowerCase());
  if (refusal === undefined) return "delivered";
  return refusal.isPermanent ? "refused" : "failed";
}
