/** How a node is (`trouble.ts`). */

import { isFilling, type WorkerPool } from "../disks/pool-record.ts";
import { clockProblem } from "./clock-offset.ts";
import { type Trouble, troublesBy, type TroubleTable } from "./trouble.ts";

/** A fact is absent if whoever asks cannot know it. */
export interface NodeFacts {
  /** The health of its worker, as the leader sees it. */
  readonly health?: string | undefined;
  /** For how long the node has known no leader. */
  readonly leaderlessMs?: number | undefined;
  /** Whether it is the leader, and gives up no lease because of an outage. */
  readonly suspendsFailovers?: boolean | undefined;
  readonly pools?: readonly WorkerPool[] | undefined;
  readonly clockOffsetMs?: number | undefined;
}

/** An election is over long before this time. */
const leaderlessAfterMs = 5_000;

export const suspendedFailovers = "failover-suspended";

const clauses = (texts: readonly string[]): string | undefined => texts.join("; ") || undefined;

export const nodeTroubleTable: TroubleTable<NodeFacts> = {
  silent: {
    label: "silent",
    severity: "down",
    predicate: ["does not answer", "do not answer"],
    find: ({ health }) =>
      health === "degraded" || health === "failed" ? "its worker does not renew its lease" : undefined,
    hasOwnWarning: true,
    hasOwnAlert: true,
    incident: "worker-failed",
  },
  "no-leader": {
    label: "no leader",
    severity: "down",
    predicate: ["has no leader", "have no leader"],
    find: ({ leaderlessMs = 0 }) =>
      leaderlessMs >= leaderlessAfterMs ? "it is cut off from the others, or the cluster has no quorum" : undefined,
    hasOwnWarning: true,
    hasOwnAlert: true,
    incident: "worker-failed",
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
      clauses(pools.flatMap(({ name, problem }) => (problem === undefined ? [] : `pool ${name} ${problem}`))),
    hasOwnWarning: true,
    incident: "pool-unavailable",
  },
  "pool-filling": {
    label: "pool fills up",
    severity: "warning",
    predicate: ["has a pool that fills up", "have a pool that fills up"],
    find: ({ pools = [] }) =>
      clauses(
        pools
          .filter((pool) => pool.problem === undefined && isFilling(pool))
          .map(({ name, freeMib, totalMib }) => `pool ${name} has only ${freeMib} of ${totalMib} MiB free`),
      ),
    hasOwnWarning: true,
    incident: "pool-filling",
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

/** Says how a node is. It is well if the list is empty. */
export function nodeTroubles(facts: NodeFacts): readonly Trouble[] {
  return troublesBy(nodeTroubleTable, facts);
}
