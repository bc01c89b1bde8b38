/** Warnings about missing redundancy: damaged disks, groups with two voters, and VMs that cannot fail over. */

import { damageWarnings } from "../disks/damage-text.ts";
import type { ClusterSurvey } from "./cluster-wait.ts";
import type { Text } from "../../core/state-machine/texts/phrase.ts";
import { phrase } from "../../core/state-machine/texts/wording.ts";

export function redundancyWarnings(survey: ClusterSurvey): readonly Text[] {
  return [...damageWarnings(survey.damagedDisks), ...voterWarnings(survey), ...copyWarnings(survey)];
}

/** A group of two needs both for a majority. Shards cannot have more voters while the cluster has only two members. */
function voterWarnings({ nodes, sharding }: ClusterSurvey): readonly string[] {
  if (nodes.filter(({ memberRole }) => memberRole.startsWith("voter")).length === 2) {
    const next = nodes.length === 2 ? "let a third node join" : "see `blixard cluster voters`";
    return [`the cluster has two voters, so the failure of either one stops it; ${next}`];
  }
  const pairs = (sharding?.shards ?? []).filter(({ voterIds }) => voterIds.length === 2).map(({ group }) => group);
  return pairs.map(
    (group) =>
      `${group} has two voters, so the failure of either one stops it; see \`blixard cluster shards --voters 3\``,
  );
}

function copyWarnings({ missingCopies }: ClusterSurvey): readonly Text[] {
  const { count = 0, first = [] } = missingCopies ?? {};
  const more = count - first.length;
  return [
    ...first.map(({ vm, reason }) => phrase("without-failover", vm, reason)),
    ...(more > 0 ? [`${more} more of the VMs cannot fail over; see \`blixard volume list\``] : []),
  ];
}
