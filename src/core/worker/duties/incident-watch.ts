/** Compares the incidents with the state of the cluster, for the leader. */

import { isExpired } from "../../state-machine/decisions/failover/lease.ts";
import { absenceKind } from "../../state-machine/decisions/cluster/incident-outcome.ts";
import { hasRecovered, mayBePausedOn, mayBeUnhealthy } from "../../state-machine/decisions/vms/vm-incidents.ts";
import {
  duplicateShownMs,
  incidentKey,
  incidentLevels,
  reducedLockShownMs,
  reportOf,
  shortDetail,
} from "../../state-machine/model/cluster/incident-record.ts";
import type { IncidentRecord, NotifyCommand, Problem } from "../../state-machine/model/cluster/incident-record.ts";
import { levelOf } from "../../state-machine/model/level.ts";
import { vmTroubleTable } from "../../state-machine/model/troubles/vm-troubles.ts";
import { isAcknowledged } from "../../state-machine/state/acknowledgements.ts";
import { listIncidents } from "../../state-machine/state/incidents.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { textOf } from "../../state-machine/texts/wording.ts";
import { FailoverWatch } from "./failover-watch.ts";
import { isStillFilling, poolProblems } from "./pool-problems.ts";
import { belongsToValidation } from "../../state-machine/state/validation.ts";
import { isUnreported, type TimedProblem, troubleProblems, type TroubleSurvey } from "./trouble-problems.ts";

/** Holds back problems until they have lasted for some time, and bridges their short interruptions. */
class LastingProblems {
  readonly #seen = new Map<string, { readonly firstMs: number; readonly calmMs: number; readonly lastMs: number }>();
  #firstLookMs: number | undefined;

  /** Must get all present problems at each call. Returns those that have lasted long enough. */
  among(timed: readonly TimedProblem[], nowMs: number): readonly Problem[] {
    this.#firstLookMs ??= nowMs;
    const lasting = timed.filter(({ problem, afterMs, calmMs = 0 }) => {
      const { firstMs = nowMs } = this.#seen.get(incidentKey(problem)) ?? {};
      this.#seen.set(incidentKey(problem), { firstMs, calmMs, lastMs: nowMs });
      return nowMs - firstMs >= afterMs;
    });
    const present = new Set(timed.map(({ problem }) => incidentKey(problem)));
    for (const [key, { calmMs, lastMs }] of this.#seen)
      if (!present.has(key) && nowMs - lastMs >= calmMs) this.#seen.delete(key);
    return lasting.map(({ problem }) => problem);
  }

  /** Whether the problem is present, or only interrupted. */
  has(key: string): boolean {
    return this.#seen.has(key);
  }

  watchedMs(nowMs: number): number {
    return nowMs - (this.#firstLookMs ?? nowMs);
  }
}

/** Nodes normally renew their certificates long before this warning. */
const expiryWarningMs = 14 * 86_400_000;

export interface CertificateEnd {
  /** The name of a node, `authority`, or `the console on NODE`. */
  readonly of: string;
  /** Null if the node has not answered. */
  readonly expiresMs: number | null;
}

export interface Observation {
  readonly state: ReplicatedState;
  /** By a monotonic clock, and by the calendar. */
  readonly nowMs: number;
  readonly dateMs: number;
  /** Null until the members have been asked. */
  readonly certificates: readonly CertificateEnd[] | null;
  readonly troubles: TroubleSurvey;
}

export class IncidentWatch {
  readonly #lasting = new LastingProblems();
  readonly #failovers = new FailoverWatch();

  /** Returns null if the incidents are up to date. */
  report(seen: Observation): NotifyCommand | null {
    const { state, nowMs, troubles } = seen;
    const timed = [...troubleProblems(state, troubles), ...poolProblems(state, troubles.nodes)];
    const problems: readonly Problem[] = [
      ...this.#lasting.among(timed, nowMs),
      ...this.#failovers.problems(state, nowMs),
      ...failedBackups(state),
      ...expiringCertificates(seen),
    ];
    const present = new Set(problems.map(incidentKey));
    const begun = problems.filter(
      (problem) =>
        incidentLevels[problem.kind] <= levelOf(state) &&
        !state.incidents.has(incidentKey(problem)) &&
        !belongsToValidation(state, problem),
    );
    const open = listIncidents(state).filter(([, { over }]) => over === undefined);
    const over = open.flatMap(([key, incident]) =>
      present.has(key) || this.#lasting.has(key) || this.#lasts(incident, seen) ? [] : incident.id,
    );
    return reportOf(begun, over);
  }

  /** Returns whether an incident goes on although its problem is absent. */
  #lasts({ kind, about, begun }: IncidentRecord, seen: Observation): boolean {
    const { state, certificates, dateMs, nowMs, troubles } = seen;
    const [id = "", part = ""] = about.split("/");
    const vm = getVmByUuid(state, id);
    switch (kind) {
      case "worker-failed":
        return state.workers.has(id) && isExpired(state, id);
      case "worker-maintained":
        return state.workers.has(id) && isExpired(state, id) && absenceKind(state, id) === kind;
      case "failover":
        return vm?.desired === "running" && vm.observed !== "running";
      case "failover-blocked":
        return this.#failovers.lasts(state, about);
      case "vm-failed":
        return vm !== undefined && !hasRecovered(vm);
      case "vm-unhealthy":
        return vm !== undefined && mayBeUnhealthy(vm);
      case "vm-paused-by-disk": {
        // A new leader has not seen the latest pause.
        const isNew = this.#lasting.watchedMs(nowMs) < (vmTroubleTable["disk-wait"]?.incident?.calmMs ?? 0);
        return vm !== undefined && mayBePausedOn(vm, part) && (isNew || isUnreported(id, troubles.vms));
      }
      case "pool-filling":
        return isStillFilling(state, id, part);
      case "violation":
        return !isAcknowledged(state, { node: id, seq: Number(part), law: "" });
      case "certificate-expires":
        return certificates === null || certificates.some(({ of, expiresMs }) => of === about && expiresMs === null);
      case "node-duplicated":
        return dateMs - begun.timeMs < duplicateShownMs;
      case "backup-lock-reduced":
        return dateMs - begun.timeMs < reducedLockShownMs;
      case "vm-trouble":
        return isUnreported(id, troubles.vms);
      case "node-trouble":
        return isUnreported(id, troubles.nodes);
      case "copy-missing":
      case "disk-damaged":
      case "pool-unavailable":
      case "backup-failed":
        return false;
    }
  }
}

/** The state has the problem of each backup. Its subject may also be the cluster, or a VM that does not exist. */
function failedBackups(state: ReplicatedState): readonly Problem[] {
  return state.backups.keys().flatMap((key) => {
    const { schedule = "", vm = "", uuid = "", problem } = state.backups.peek(key) ?? {};
    if (problem === undefined) return [];
    const subject = getVmByUuid(state, uuid)?.spec.name ?? (vm || "the cluster");
    const why = shortDetail(textOf(problem.text, levelOf(state)));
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
