/** Names the invariant behind a condition of `Members.tla` or `Epochs.tla`. */

import type { TraceLine } from "../../trace/event.ts";
import { recoveryInvariant } from "../former-epoch.ts";
import type { BrokenInvariant } from "../verdict.ts";

export const membership = (facts: string): BrokenInvariant => ({ law: "MembershipAgreedAfterRemove", facts });

/** What a recovery lacks, by the condition that is false. */
const losses: Readonly<Record<string, string>> = {
  KeepsDurableEntries: "lacks committed entries that were on its disk",
  KeepsAppliedRows: "has other VMs, leases or workers than its entries have made",
  KeepsLeaseTerms: "has other terms for a lease than its entries have set",
  KeepsAppliedDigest: "begins with another state than its entries have made",
};

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenMembership(line: TraceLine, conjunct: string): BrokenInvariant | undefined {
  const { node } = line;
  if (line.event === "Recover") {
    const [, loss] = Object.entries(losses).find(([condition]) => conjunct.includes(condition)) ?? [];
    return loss === undefined
      ? undefined
      : { law: recoveryInvariant, facts: `the cluster that ${node} recovers ${loss}` };
  }
  if (/StatesItsMembers|MustStateMembers|\bused\.|^entry\.kind/.test(conjunct))
    return membership(`${node} does not use the members of the last configuration in its log`);
  if (conjunct.includes("MayLead"))
    return membership(`${node} still leads, although it has committed a configuration in which it does not vote`);
  if (!("vm" in line)) return undefined;
  if (conjunct.includes("IsNotRemoved")) return membership(`${node} lets \`${line.vm}\` run after its removal`);
  if (!conjunct.includes("HasHadLease")) return undefined;
  return { law: "AtMostOneOwnerRunning", facts: `${node} runs \`${line.vm}\` without any lease` };
}
