/** How a node is (`trouble.ts`). */

import { isFilling, type WorkerPool } from "../disks/pool-record.ts";
import { clockProblem } from "./clock-offset.ts";
import { type TroubleTable } from "./trouble.ts";

/** A fact is absent if whoever asks cannot know it. */
export interface NodeFacts {
  /** The health of its worker, as the leader sees it. */
  readonly health?: string | undefined;
  readonly isLeaseExpired?: boolean | undefined;
  /** For how long the node has known no leader. */
  readonly leaderlessMs?: number | undefined;
  /** Whether it is the leader, and gives up no lease because of an outage. */
  readonly suspendsFailovers?: boolean | undefined;
  readonly pools?: readonly WorkerPool[] | undefined;
  readonly clockOffsetMs?: number | undefined;
  /** Its data address, if it cannot listen there. */
  readonly unboundAddress?: string | undefined;
  /** The names of the nodes whose data takes the first network. */
  readonly detours?: readonly string[] | undefined;
}

/** An election is over long before this time. */
const leaderlessAfterMs = 5_000;

export const suspendedFailovers = "failover-suspended";

export const nodeTroubleTable: TroubleTable<NodeFacts> = {
  silent: {
    label: "silent",
    severity: "down",
    predicate: ["does not answer", "do not answer"],
    find: ({ health, isLeaseExpired = false }) =>
      health === "degraded" || health === "failed"
        ? { reason: "its worker does not renew its lease", detail: "", isTentative: !isLeaseExpired }
        : undefined,
    alert: "BlixardMemberSilent",
    incident: { kind: "worker-failed", afterMs: 0 },
  },
  "no-leader": {
    label: "no leader",
    severity: "down",
    predicate: ["has no leader", "have no leader"],
    find: ({ leaderlessMs = 0 }) =>
      leaderlessMs >= leaderlessAfterMs ? "it is cut off from the others, or the cluster has no quorum" : undefined,
    alert: "BlixardNoLeader",
  },
  [suspendedFailovers]: {
    label: "failover suspended",
    severity: "warning",
    predicate: ["has suspended all failovers", "have suspended all failovers"],
    find: ({ suspendsFailovers = false }) =>
      suspendsFailovers
        ? "more than half of the workers do not reach this leader; repair the network, or declare the machines that are off dead with `blixard worker drain --dead`"
        : undefined,
  },
  "pool-unavailable": {
    label: "pool unavailable",
    severity: "warning",
    predicate: ["cannot use a pool", "cannot use a pool"],
    find: ({ pools = [] }) =>
      pools.flatMap(({ name, problem }) =>
        problem === undefined ? [] : { part: name, reason: `pool ${name} ${problem}`, detail: `it ${problem}` },
      ),
    incident: { kind: "pool-unavailable", afterMs: 0 },
  },
  "pool-filling": {
    label: "pool fills up",
    severity: "warning",
    predicate: ["has a pool that fills up", "have a pool that fills up"],
    find: ({ pools = [] }) =>
      pools
        .filter((pool) => pool.problem === undefined && isFilling(pool))
        .map(({ name, freeMib, totalMib }) => ({
          part: name,
          reason: `pool ${name} has only ${freeMib} of ${totalMib} MiB free`,
          detail: `${freeMib} of ${totalMib} MiB are free`,
        })),
    incident: { kind: "pool-filling", afterMs: 0 },
  },
  "data-network": {
    label: "data network fails",
    severity: "warning",
    predicate: ["does not use its data network", "do not use their data network"],
    find: ({ unboundAddress, detours = [] }) => {
      if (unboundAddress !== undefined)
        return `it cannot listen at ${unboundAddress}; check that its machine has this address, and that the port is free`;
      const check = "check the link, and that the ports of the daemon and of replicas are open on it";
      return detours.length === 0 ? undefined : `data for ${detours.join(", ")} takes the first network; ${check}`;
    },
  },
  "wrong-clock": {
    label: "wrong clock",
    severity: "warning",
    predicate: ["has a wrong clock", "have a wrong clock"],
    find: ({ clockOffsetMs = 0 }) => {
      const problem = clockProblem(clockOffsetMs);
      return problem && `${problem}; run NTP on every machine`;
    },
  },
};
