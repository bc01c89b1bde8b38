/** How a VM or a service is (`trouble.ts`). A task has no troubles: it may wait, and its failure is its result. */

import { type Reason, type Trouble, troublesBy, type TroubleTable } from "./trouble.ts";

/** What only the worker of a guest knows. */
export interface GuestFacts {
  /** Why the guest is paused although it should run. */
  readonly blocked?: string | undefined;
  readonly isFrozen?: true | undefined;
  /** Set if its disk requests have hung for a minute. */
  readonly diskStall?: string | undefined;
  /** Why it reaches no other machine although it should. */
  readonly cutOff?: string | undefined;
  /** Why its worker could not set its firewall rules. */
  readonly firewallProblem?: string | undefined;
}

/** The names are those of the view of a VM and of its details. */
export interface VmFacts extends Omit<GuestFacts, "blocked" | "isFrozen"> {
  /** The state as users see it. It is `paused` for a guest that is `blocked`. */
  readonly observed: string;
  readonly desired: string;
  readonly failure: string;
  readonly failurePhrase?: string | undefined;
  /** Why it does not run. */
  readonly waiting?: string | undefined;
  readonly waitingPhrase?: string | undefined;
  readonly health?: string | null | undefined;
  readonly healthDetail?: string | undefined;
  /** Why its worker cannot reach its disks. */
  readonly poolProblem?: string | undefined;
  readonly secondCopy?: { readonly worker: string; readonly state: string; readonly lacks?: string } | undefined;
  /** `ending`: the pin ends with the present process. `unchosen`: it stays, and no user is known to want it. */
  readonly unwantedPin?: "ending" | "unchosen" | undefined;
  readonly damages?: readonly { readonly detail: string }[] | undefined;
  readonly backupProblem?: "failed" | "missing" | undefined;
}

const hasProcess = ({ observed }: VmFacts): boolean => observed === "running" || observed === "paused";

const whyWaiting = ({ waiting = "", waitingPhrase }: VmFacts): Reason => ({
  reason: waiting,
  reasonPhrase: waitingPhrase,
});

/** The label of such a row is the state. */
const inState =
  (state: string) =>
  (facts: VmFacts): Reason | undefined =>
    facts.observed === state && facts.desired !== "deleted" ? whyWaiting(facts) : undefined;

const pinReasons = {
  ending: "it is pinned to its worker until its next start; `blixard vm restart` ends the pin",
  unchosen:
    "it is pinned to its worker; `blixard vm set` lifts the pin with `--failover lease`, or confirms it with `never`",
} as const;

export const vmTroubleTable: TroubleTable<VmFacts> = {
  unreachable: {
    label: "unreachable",
    severity: "down",
    predicate: ["is unreachable", "are unreachable"],
    find: inState("unreachable"),
    hasOwnAlert: true,
    incident: "worker-failed",
  },
  unknown: {
    label: "unknown",
    severity: "down",
    predicate: ["may be down", "may be down"],
    find: inState("unknown"),
    incident: "worker-failed",
  },
  frozen: {
    label: "frozen",
    severity: "down",
    predicate: ["is frozen", "are frozen"],
    find: inState("frozen"),
  },
  waiting: {
    label: "waiting",
    severity: "down",
    predicate: ["cannot start", "cannot start"],
    find: inState("waiting"),
    hasOwnAlert: true,
    incident: "failover",
  },
  failed: {
    label: "failed",
    severity: "down",
    predicate: ["has failed", "have failed"],
    find: ({ observed, desired, failure, failurePhrase }) =>
      observed === "failed" && (desired === "running" || desired === "paused")
        ? { reason: failure, reasonPhrase: failurePhrase }
        : undefined,
    hasOwnAlert: true,
    incident: "vm-failed",
  },
  "disk-wait": {
    label: "waits for disk",
    severity: "down",
    predicate: ["waits for its disk", "wait for their disks"],
    find: diskWait,
    hasOwnWarning: true,
    incident: "vm-paused-by-disk",
  },
  unhealthy: {
    label: "unhealthy",
    severity: "down",
    predicate: ["is unhealthy", "are unhealthy"],
    find: ({ observed, health, healthDetail = "" }) =>
      observed === "running" && health === "unhealthy" ? healthDetail : undefined,
    incident: "vm-unhealthy",
  },
  "pool-unavailable": {
    label: "pool unavailable",
    severity: "warning",
    predicate: ["lacks its pool", "lack their pools"],
    find: ({ poolProblem }) => poolProblem,
    incident: "pool-unavailable",
  },
  "cut-off": {
    label: "cut off",
    severity: "warning",
    predicate: ["reaches no other machine", "reach no other machine"],
    find: (facts) => (hasProcess(facts) ? facts.cutOff : undefined),
  },
  "firewall-failed": {
    label: "firewall failed",
    severity: "warning",
    predicate: ["does not have its firewall rules", "do not have their firewall rules"],
    find: (facts) => (hasProcess(facts) ? facts.firewallProblem : undefined),
  },
  "no-replica": {
    label: "no replica",
    severity: "warning",
    predicate: ["runs without a replica in sync", "run without a replica in sync"],
    find: replicaLack,
    hasOwnWarning: true,
    hasOwnAlert: true,
    incident: "copy-missing",
  },
  "no-failover": {
    label: "no failover",
    severity: "warning",
    predicate: ["cannot fail over", "cannot fail over"],
    find: (facts) => (hasProcess(facts) && facts.unwantedPin !== undefined ? pinReasons[facts.unwantedPin] : undefined),
  },
  "damaged-disk": {
    label: "check disk",
    severity: "warning",
    predicate: ["has a disk that must be checked", "have disks that must be checked"],
    find: ({ damages }) => damages?.at(-1)?.detail,
    hasOwnWarning: true,
    incident: "disk-damaged",
  },
  "no-backup": {
    label: "no recent backup",
    severity: "warning",
    predicate: ["has no recent backup", "have no recent backup"],
    find: ({ backupProblem }) =>
      backupProblem && `its scheduled backup ${backupProblem === "failed" ? "has failed" : "is missing"}`,
    hasOwnWarning: true,
    hasOwnAlert: true,
    incident: "backup-failed",
  },
};

/** Says how a VM is. It is well if the list is empty. */
export function vmTroubles(facts: VmFacts): readonly Trouble[] {
  return troublesBy(vmTroubleTable, facts);
}

function diskWait(facts: VmFacts): Reason | string | undefined {
  const { observed, desired, waiting, diskStall } = facts;
  if (observed === "paused" && desired === "running" && waiting !== undefined) return whyWaiting(facts);
  return hasProcess(facts) || observed === "starting" ? diskStall : undefined;
}

/** A replica is resynced only while its VM runs. */
function replicaLack(facts: VmFacts): string | undefined {
  if (facts.secondCopy === undefined || !hasProcess(facts)) return undefined;
  const { worker, state, lacks } = facts.secondCopy;
  if (state === "none") return "no worker has a replica of its disk";
  if (state !== "in-sync") return `its replica on ${worker} is ${state}`;
  return lacks === undefined ? undefined : `${worker} has its replica, but could not start it`;
}
