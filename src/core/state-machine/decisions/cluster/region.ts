/** Regions of members, which are labels of their workers, and the region that should have the leader (row G5). */

import { present } from "../../../../base/assert.ts";
import type { RegionCommand } from "../../model/cluster/cluster-settings.ts";
import type { WorkerAnswered } from "../../model/commands.ts";
import { accept, type Decision } from "../../model/decision.ts";
import type { NodeId } from "../../model/records.ts";
import { recordEvent } from "../../state/events.ts";
import { clusterKey, type ReplicatedState } from "../../state/state.ts";

export const regionLabel = "region=";

/** Returns "" for a member without a region. */
export function regionOf(state: ReplicatedState, node: NodeId): string {
  const label = state.workers.get(node)?.labels?.find((one) => one.startsWith(regionLabel));
  return label?.slice(regionLabel.length) ?? "";
}

/** Returns "" if no region is preferred. */
export function preferredRegionOf(state: ReplicatedState): string {
  return state.cluster.get(clusterKey)?.preferredRegion ?? "";
}

export function decideRegion(state: ReplicatedState, { region = "" }: RegionCommand): Decision {
  if (preferredRegionOf(state) === region) return accept({ changed: false } satisfies WorkerAnswered);
  const { preferredRegion: _, ...cluster } = present(state.cluster.get(clusterKey), "the cluster is initialized");
  const subject = `leader in ${region === "" ? "any region" : `region ${region}`}`;
  return accept(
    { changed: true } satisfies WorkerAnswered,
    { table: "cluster", key: clusterKey, record: region === "" ? cluster : { ...cluster, preferredRegion: region } },
    recordEvent({ kind: "cluster", what: "wanted", subject, node: null, text: "" }),
  );
}
