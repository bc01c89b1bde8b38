/** Compares the incidents with the state of the cluster, for the leader. */

import { mayHaveData } from "../../machine/decisions/disks/local-volume.ts";
import { isProtected } from "../../machine/decisions/failover/takeover.ts";
import {
  failureOf,
  hasRecovered,
  mayBePausedOn,
  mayBeUnhealthy,
  sicknessOf,
} from "../../machine/decisions/vms/vm-incidents.ts";
import {
  duplicateShownMs,
  incidentKey,
  incidentLevels,
  reducedLockShownMs,
  reportOf,
} from "../../machine/model/cluster/incident-record.ts";
import type { IncidentRecord, NotifyCommand, Problem } from "../../machine/model/cluster/incident-record.ts";
import { levelOf } from "../../machine/model/level.ts";
import type { VmRecord } from "../../machine/model/records.ts";
import { wantsReplica } from "../../machine/model/disks/volume-record.ts";
import { isAcknowledged } from "../../machine/state/acknowledgements.ts";
import { listIncidents } from "../../machine/state/incidents.ts";
import { getVmByUuid, listVms, workerName } from "../../machine/state/query.ts";
import type { MachineState } from "../../machine/state/state.ts";
import { textOf } from "../../machine/texts/wording.ts";
import { FailoverWatch } from "./failover-watch.ts";
import { cephProblems, cutOffWorkers } from "./ceph-problems.ts";
import { poolProblems } from "./pool-problems.ts";
import { belongsToValidation } from "../../machine/state/validation.ts";
import { troubleLasts, troubleProblems, type TroubleSurvey } from "./trouble-problems.ts";

/** Holds back problems until they have lasted for some time. */
class LastingProblems {
  readonly #graceMs: number;
  #sinceMs = new Map<string, number>();

  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** Must get all present problems at each call. Returns those that were present during the whole time of grace. */
  among(problems: readonly Problem[], nowMs: number): readonly Problem[] {
    this.#sinceMs = new Map(problems.map(incidentKey).map((key) => [key, this.#sinceMs.get(key) ?? nowMs]));
    return problems.filter((problem) => nowMs - (this.#sinceMs.get(incidentKey(problem)) ?? nowMs) >= this.#graceMs);
  }
}

/** Shorter problems open no incident: a new or restarted VM briefly lacks its replica, and may be unhealthy. */
const graceMs = 60_000;
/** Nodes normally renew their certificates long before this warning. */
const expiryWarningMs = 14 * 86_400_000;

export interface CertificateEnd {
  /** The name of a node, `authority`, or `the console on NODE`. */
  readonly of: string;
  /** Null if the node has not answered. */
  readonly expiresMs: number | null;
}

export interface Observation {
  readonly machine: MachineState;
  /** By a monotonic clock, and by the calendar. */
  readonly nowMs: number;
  readonly dateMs: number;
  /** Null until the members have been asked. */
  readonly certificates: readonly CertificateEnd[] | null;
  /** Absent until they have been surveyed. */
  readonly troubles?: TroubleSurvey | undefined;
}

export class IncidentWatch {
  readonly #lasting = new LastingProblems(graceMs);
  readonly #failovers = new FailoverWatch();

  /** Returns null if the incidents are up to date. */
  report(seen: Observation): NotifyCommand | null {
    const { machine, nowMs } = seen;
    const vms = listVms(machine);
    const mayPass = [
      ...missingCopies(machine, vms),
      ...vms.flatMap((vm) => sicknessOf(vm) ?? []),
      ...cutOffWorkers(machine),
      ...(seen.troubles === undefined ? [] : troubleProblems(seen.troubles)),
    ];
    const problems: readonly Problem[] = [
      ...failedWorkers(machine),
      ...this.#failovers.problems(machine, nowMs),
      ...vms.flatMap((vm) => failureOf(machine, vm) ?? []),
      ...this.#lasting.among(mayPass, nowMs),
      ...damagedDisks(machine, vms),
      ...poolProblems(machine),
      ...cephProblems(machine),
      ...failedBackups(machine),
      ...expiringCertificates(seen),
    ];
    const present = new Set(problems.map(incidentKey));
    const begun = problems.filter(
      (problem) =>
        incidentLevels[problem.kind] <= levelOf(machine) &&
        !machine.incidents.has(incidentKey(problem)) &&
        !belongsToValidation(machine, problem),
    );
    const open = listIncidents(machine).filter(([, { over }]) => over === undefined);
    const over = open.flatMap(([key, incident]) =>
      present.has(key) || lasts(incident, seen, this.#failovers) ? [] : incident.id,
    );
    return reportOf(begun, over);
  }
}

function missingCopies(machine: MachineState, vms: readonly VmRecord[]): readonly Problem[] {
  const lacking = vms.filter((vm) => lacksCopy(machine, vm));
  return lacking.map(({ uuid, spec }) => ({ kind: "copy-missing", about: uuid, subject: spec.name, detail: "" }));
}

function lacksCopy(machine: MachineState, vm: VmRecord): boolean {
  return wantsReplica(vm.spec) && vm.desired === "running" && mayHaveData(vm) && !isProtected(machine, vm);
}

/** Returns whether an incident goes on although its problem is not among those that would open one. */
function lasts(
  { kind, about, begun }: IncidentRecord,
  { machine, certificates, dateMs, troubles }: Observation,
  failovers: FailoverWatch,
): boolean {
  const vm = getVmByUuid(machine, about);
  switch (kind) {
    case "failover":
      return vm?.desired === "running" && vm.observed !== "running";
    case "failover-blocked":
      return failovers.lasts(machine, about);
    case "vm-failed":
      return vm !== undefined && !hasRecovered(vm);
    case "vm-unhealthy":
      return vm !== undefined && mayBeUnhealthy(vm);
    case "vm-paused-by-disk": {
      const [uuid = "", node = ""] = about.split("/");
      const paused = getVmByUuid(machine, uuid);
      return paused !== undefined && mayBePausedOn(paused, node);
    }
    case "copy-missing":
      return vm !== undefined && lacksCopy(machine, vm);
    case "violation": {
      const [node = "", seq] = about.split("/");
      return !isAcknowledged(machine, { node, seq: Number(seq), law: "" });
    }
    case "certificate-expires":
      return certificates === null || certificates.some(({ of, expiresMs }) => of === about && expiresMs === null);
    case "node-duplicated":
      return dateMs - begun.timeMs < duplicateShownMs;
    case "backup-lock-reduced":
      return dateMs - begun.timeMs < reducedLockShownMs;
    case "vm-trouble":
      return troubles === undefined || troubleLasts(about, troubles.vms);
    case "node-trouble":
      return troubles === undefined || troubleLasts(about, troubles.nodes);
    case "worker-failed":
    case "disk-damaged":
    case "pool-filling":
    case "pool-unavailable":
    case "backup-failed":
      return false;
  }
}

function failedWorkers({ workers, leases }: MachineState): readonly Problem[] {
  return workers.keys().flatMap((node) => {
    const subject = workers.get(node)?.name ?? node;
    return leases.get(node)?.held === false ? [{ kind: "worker-failed", about: node, subject, detail: "" }] : [];
  });
}

function damagedDisks(machine: MachineState, vms: readonly VmRecord[]): readonly Problem[] {
  return vms.flatMap(({ uuid, spec, damages: [first] = [] }) => {
    if (first === undefined) return [];
    const detail = `on ${workerName(machine, first.node)}, ${first.detail}`;
    return [{ kind: "disk-damaged", about: uuid, subject: spec.name, detail }];
  });
}

function failedBackups(machine: MachineState): readonly Problem[] {
  return machine.backups.keys().flatMap((key) => {
    const { schedule = "", vm = "", uuid = "", problem } = machine.backups.peek(key) ?? {};
    if (problem === undefined) return [];
    const subject = getVmByUuid(machine, uuid)?.spec.name ?? (vm || "the cluster");
    const why = Array.from(textOf(problem.text, levelOf(machine)))
      .slice(0, 300)
      .join("");
    return [{ kind: "backup-failed", about: key, subject, detail: `schedule ${schedule}: ${why}` }];
  });
}

function expiringCertificates({ certificates, dateMs }: Observation): readonly Problem[] {
  return (certificates ?? []).flatMap(({ of, expiresMs }) => {
    if (expiresMs === null || expiresMs - dateMs > expiryWarningMs) return [];
    const days = Math.max(0, Math.floor((expiresMs - dateMs) / 86_400_000));
    return [{ kind: "certificate-expires", about: of, subject: of, detail: `days left: ${days}` }];
  });
}
