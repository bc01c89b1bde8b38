/** Names the invariant behind a condition of `Members.tla` or `Epochs.tla`. */

import type { TraceLine } from "../../../trace/event.ts";
import { recoveryInvariant } from "../former-epoch.ts";
import { elements, type Facts, items } from "./state-facts.ts";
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
export function brokenMembership(line: TraceLine, facts: Facts, conjunct: string): BrokenInvariant | undefined {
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
  if (line.event === "Apply" && /FormerPlaces|PlacesOnMembers/.test(conjunct)) return placedOnRemoved(line, facts);
  if (!("vm" in line)) return undefined;
  if (conjunct.includes("IsNotRemoved")) return membership(`${node} lets \`${line.vm}\` run after its removal`);
  if (!conjunct.includes("HasHadLease")) return undefined;
  return { law: "AtMostOneOwnerRunning", facts: `${node} runs \`${line.vm}\` without any lease` };
}

function placedOnRemoved(line: Extract<TraceLine, { readonly event: "Apply" }>, facts: Facts): BrokenInvariant {
  const { node, vmChanges, configurations } = line;
  const places = vmChanges.flatMap(({ index, vm, owner, move }) => {
    const worker = move?.live === true ? move.to : owner;
    return worker === "" || worker === facts.ownerOf(node, vm) ? [] : [{ index, vm, worker }];
  });
  const membersBefore = (index: number): readonly string[] => {
    const own = configurations.findLast((configuration) => configuration.index < index);
    if (own !== undefined) return [...own.voters, ...own.learners, ...(own.outgoing ?? [])];
    const known = facts.indices("configurations").filter((at) => at < index - facts.skipped);
    return items(facts.of("configurations", Math.max(...known)))
      .flatMap(elements)
      .map(String);
  };
  const wrong = places.find(({ index, worker }) => !membersBefore(index).includes(worker));
  if (wrong === undefined) return membership(`${node} places a VM on a node that was removed`);
  return membership(
    `${node} applies entry ${wrong.index}, and places \`${wrong.vm}\` on ${wrong.worker}, which was removed`,
  );
}
