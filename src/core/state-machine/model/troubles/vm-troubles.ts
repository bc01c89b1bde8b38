/** How a VM or a service is (`trouble.ts`). A task has no troubles: it may wait, and its failure is its result. */

import { fullAnswers } from "../networks/firewall.ts";
import type { Occurrence, TroubleTable } from "./trouble.ts";

/** What only the worker of a guest knows. */
export interface GuestFacts {
  /** Why the guest is paused although it should run. */
  readonly blocked?: string | undefined;
  readonly isFrozen?: true | undefined;
  /** Set if its disk requests have hung for a minute. */
  readonly diskStall?: string | undefined;
  /** Its last sign, if it has missed its boot deadline and keeps running. */
  readonly lateBoot?: string | undefined;
  /** Why it reaches no other machine although it should. */
  readonly cutOff?: string | undefined;
  /** Why its worker could not set its firewall rules. */
  readonly firewallProblem?: string | undefined;
  /** The services of nodes that it has reached, although they are not open to it. */
  readonly reachedNodes?: string | undefined;
  /** How far its clock is off after a pause, if its agent could not set it. */
  readonly wrongClock?: string | undefined;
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
  /** The changes of its access that its worker has not confirmed, and why. */
  readonly notInForce?: string | undefined;
  /** Why its worker cannot reach its disks. */
  readonly poolProblem?: string | undefined;
  /** Whether its disks may have data although it has no process. */
  readonly hasData?: boolean | undefined;
  readonly secondCopy?: { readonly worker: string; readonly state: string; readonly lacks?: string } | undefined;
  /** `ending`: the pin ends with the present process. `unchosen`: it stays, and no user is known to want it. */
  readonly unwantedPin?: "ending" | "unchosen" | undefined;
  readonly damages?: readonly { readonly worker: string; readonly detail: string }[] | undefined;
  readonly backupProblem?: "failed" | "missing" | undefined;
}

const hasProcess = ({ observed }: Pick<VmFacts, "observed">): boolean =>
  observed === "running" || observed === "paused";

const whyWaiting = ({ waiting = "", waitingPhrase }: VmFacts): Occurrence => ({
  reason: waiting,
  reasonPhrase: waitingPhrase,
});

/** The label of such a row is the state. */
const inState =
  (state: string) =>
  (facts: VmFacts): Occurrence | undefined =>
    facts.observed === state && facts.desired !== "deleted" ? whyWaiting(facts) : undefined;

const pinReasons = {
  ending: "it is pinned to its worker until its next start; `blixard vm restart` ends the pin",
  unchosen:
    "it is pinned to its worker; `blixard vm set` lifts the pin with `--failover lease`, or confirms it with `never`",
} as const;
const workerAbsences = ["worker-failed", "worker-maintained"] as const;

export const notUp = "not-up";

export const notRunningAlert = "BlixardVmNotRunning";

export const vmTroubleTable: TroubleTable<VmFacts> = {
  unreachable: {
    label: "unreachable",
    severity: "down",
    predicate: ["is unreachable", "are unreachable"],
    find: inState("unreachable"),
    alert: notRunningAlert,
    incident: { causes: workerAbsences },
  },
  unknown: {
    label: "unknown",
    severity: "down",
    predicate: ["may be down", "may be down"],
    find: inState("unknown"),
    incident: { causes: workerAbsences },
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
    alert: notRunningAlert,
    incident: { causes: [...workerAbsences, "failover", "pool-unavailable", "disk-damaged"] },
  },
  failed: {
    label: "failed",
    severity: "down",
    predicate: ["has failed", "have failed"],
    find: ({ observed, desired, failure, failurePhrase }) =>
      observed === "failed" && (desired === "running" || desired === "paused")
        ? { reason: failure, reasonPhrase: failurePhrase }
        : undefined,
    alert: notRunningAlert,
    incident: { kind: "vm-failed", afterMs: 0 },
  },
  "disk-wait": {
    label: "waits for disk",
    severity: "down",
    predicate: ["waits for its disk", "wait for their disks"],
    find: diskWait,
    // The exclusion of a failed replica also pauses a guest briefly, and a paused guest is resumed to retry its disk.
    incident: { kind: "vm-paused-by-disk", afterMs: 5_000, calmMs: 30_000 },
  },
  [notUp]: {
    label: "not up",
    severity: "down",
    predicate: ["has not come up", "have not come up"],
    find: ({ observed, lateBoot }) =>
      observed === "starting" && lateBoot !== undefined
        ? `it has missed its boot deadline, and keeps running; ${lateBoot}`
        : undefined,
    alert: notRunningAlert,
  },
  unhealthy: {
    label: "unhealthy",
    severity: "down",
    predicate: ["is unhealthy", "are unhealthy"],
    find: ({ observed, health, healthDetail = "" }) =>
      observed === "running" && health === "unhealthy" ? healthDetail : undefined,
    incident: { kind: "vm-unhealthy" },
  },
  "pool-unavailable": {
    label: "pool unavailable",
    severity: "warning",
    predicate: ["lacks its pool", "lack their pools"],
    find: ({ poolProblem }) => poolProblem,
    incident: { causes: ["pool-unavailable", ...workerAbsences] },
  },
  "cut-off": {
    label: "cut off",
    severity: "warning",
    predicate: ["reaches no other machine", "reach no other machine"],
    find: (facts) => (hasProcess(facts) ? facts.cutOff : undefined),
  },
  "not-in-force": {
    label: "change not in force",
    severity: "warning",
    predicate: ["may have its former access", "may have their former access"],
    find: ({ notInForce }) => notInForce,
  },
  "firewall-failed": {
    label: "firewall failed",
    severity: "warning",
    predicate: ["does not have its firewall rules", "do not have their firewall rules"],
    find: (facts) => (hasProcess(facts) && facts.firewallProblem !== fullAnswers ? facts.firewallProblem : undefined),
  },
  "firewall-full": {
    label: "firewall full",
    severity: "warning",
    predicate: ["loses UDP answers", "lose UDP answers"],
    find: (facts) => (hasProcess(facts) && facts.firewallProblem === fullAnswers ? fullAnswers : undefined),
  },
  "reaches-nodes": {
    label: "reaches nodes",
    severity: "warning",
    predicate: ["uses services of nodes that will be closed", "use services of nodes that will be closed"],
    find: ({ reachedNodes }) =>
      reachedNodes && `${reachedNodes}; allow what it needs with \`blixard cluster guest-access\``,
  },
  "guest-clock": {
    label: "wrong clock",
    severity: "warning",
    predicate: ["has a wrong clock", "have wrong clocks"],
    find: ({ observed, wrongClock }) =>
      observed === "running" && wrongClock !== undefined
        ? `${wrongClock} after a pause, and its agent could not set it; set it in the guest, or run NTP there`
        : undefined,
  },
  "no-replica": {
    label: "no replica",
    severity: "warning",
    predicate: ["has no replica that could take over", "have no replica that could take over"],
    find: replicaLack,
    alert: "BlixardCopyNotInSync",
    incident: { kind: "copy-missing", causes: ["worker-maintained"] },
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
    find: ({ damages = [] }) =>
      damages.slice(-1).map(({ worker, detail }) => ({ reason: detail, detail: `on ${worker}, ${detail}` })),
    incident: { kind: "disk-damaged", afterMs: 0 },
  },
  "no-backup": {
    label: "no recent backup",
    severity: "warning",
    predicate: ["has no recent backup", "have no recent backup"],
    find: ({ backupProblem }) =>
      backupProblem && `its scheduled backup ${backupProblem === "failed" ? "has failed" : "is missing"}`,
    alert: "BlixardBackupFailed",
    incident: { causes: ["backup-failed"] },
  },
};

function diskWait(facts: VmFacts): Occurrence | string | undefined {
  const { observed, desired, waiting, diskStall } = facts;
  if (observed === "paused" && desired === "running" && waiting !== undefined) return whyWaiting(facts);
  return hasProcess(facts) || observed === "starting" ? diskStall : undefined;
}

/** Returns why a VM that should have a replica would lose its data with its machine. */
export function replicaLack(facts: Pick<VmFacts, "observed" | "desired" | "hasData" | "secondCopy">) {
  if (facts.secondCopy === undefined || facts.desired === "deleted") return undefined;
  if (!hasProcess(facts) && facts.hasData !== true) return undefined;
  const { worker, state, lacks } = facts.secondCopy;
  if (state === "none") return "no worker has a replica of its disk";
  if (state !== "in-sync") return `its replica on ${worker} is ${state}`;
  return lacks === undefined ? undefined : `${worker} has its replica, but could not start it`;
}
