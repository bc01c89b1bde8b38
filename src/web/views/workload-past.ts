/** Finds the past of one workload in the recent events, through its renames and without others that had its name. */

import { fullName, kindOf, shortName } from "../../base/workload-name.ts";
import { isWorkloadKind, LifeIndex } from "../../machine/model/vms/life-index.ts";
import type { ClusterEvent } from "../../transport/messages.generated.ts";
import type { Subject } from "../timeline/landmarks.ts";
import type { ClusterState } from "./cluster-state.ts";

export interface WorkloadPast extends Subject {
  readonly events: readonly ClusterEvent[];
}

interface Life {
  uuid: string | null;
  name: string;
  readonly events: ClusterEvent[];
}

/** `about` is a uuid or a full name. A name means its present holder, or else its last one. */
export function pastOf({ events, workloads }: ClusterState, about: string): WorkloadPast {
  const index = new LifeIndex<ClusterEvent, Life>();
  let last: Life | undefined;
  for (const event of events) {
    if (!isWorkloadKind(event.kind)) continue;
    const uuid = event.vmUuid || null;
    const life = index.about(event, uuid) ?? { uuid, name: "", events: [] };
    life.uuid ??= uuid;
    life.name = fullName(event.kind, event.subject);
    life.events.push(event);
    index.follow(life, event);
    if (life.name === about || life.uuid === about) last = life;
  }
  const uuid = workloads[kindOf(about)].get(shortName(about))?.view.uuid;
  if (uuid === undefined) return last ?? { uuid: null, name: about, events: [] };
  return { uuid, name: about, events: index.find(uuid, about)?.events ?? [] };
}
