/** Warnings about an export whose hashes and signature are valid. */

import { nameAmong } from "../trace/render.ts";
import { type CheckedExport, type ClusterHead, clusterForm } from "./records.ts";

export function exportWarnings(checked: CheckedExport): readonly string[] {
  const { head, signer } = checked;
  if (head.form !== clusterForm) return [];
  return [...(signer?.isFormerMember === true ? [formerSignerText(head)] : []), ...periodWarnings(head, checked)];
}

function formerSignerText({ members, created }: ClusterHead): string {
  const name = nameAmong(members, created.node);
  return (
    `The signer, node ${name}, is a former member. A removed node keeps its key, so whoever has that machine could ` +
    `have made this export. Ask for one that a present member has signed.`
  );
}

function periodWarnings({ period, foundedMs }: ClusterHead, { events, foundingMs }: CheckedExport): readonly string[] {
  const knownMs = foundedMs ?? foundingMs;
  if (knownMs !== undefined && period.fromMs !== null && period.fromMs < knownMs) {
    const time = new Date(knownMs).toISOString().slice(0, 19).replace("T", " ");
    return [
      `The cluster did not exist before ${time} UTC. The export says nothing about the earlier part of its period.`,
    ];
  }
  // Former releases also exported a period before the founding, with the lines of a later time.
  if (foundedMs === undefined && events === 0)
    return ["The export has no event, and does not say whether the cluster existed in its period."];
  return [];
}
