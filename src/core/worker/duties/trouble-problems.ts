/** Presents troubles as the problems that open incidents, by the rule in the row of each (`troubles/trouble.ts`). */

import { shortName } from "../../../base/workload-name.ts";
import { absenceKind, maintainedNode } from "../../state-machine/decisions/cluster/incident-outcome.ts";
import { mayBePausedOn } from "../../state-machine/decisions/vms/vm-incidents.ts";
import { incidentKey, shortDetail, troubleAbout } from "../../state-machine/model/cluster/incident-record.ts";
import type { IncidentKind, Problem } from "../../state-machine/model/cluster/incident-record.ts";
import { presentPoolOf } from "../../state-machine/model/disks/pool-record.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { nodeTroubleTable } from "../../state-machine/model/troubles/node-troubles.ts";
import type { Finding, IncidentRule } from "../../state-machine/model/troubles/trouble.ts";
import { vmTroubleTable } from "../../state-machine/model/troubles/vm-troubles.ts";
import { listIncidents } from "../../state-machine/state/incidents.ts";
import { getVmByUuid, workerName } from "../../state-machine/state/query.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { isTestGuest } from "../../state-machine/model/cluster/validation-record.ts";

export interface Surveyed {
  /** The uuid of a VM, or the id of a node. */
  readonly id: string;
  readonly name: string;
  /** False while its node has not reported to this leader. A trouble may then be missing. */
  readonly isKnown: boolean;
  readonly findings: readonly Finding[];
}

export interface TroubleSurvey {
  readonly vms: readonly Surveyed[];
  readonly nodes: readonly Surveyed[];
}

export interface TimedProblem extends Pick<IncidentRule, "calmMs"> {
  readonly problem: Problem;
  /** It opens an incident when it has lasted so long. */
  readonly afterMs: number;
}

/** Shorter troubles open no incident: a new or restarted VM briefly lacks its replica, and may be unhealthy. */
export const usualAfterMs = 60_000;

/** The findings about pools are left to `pool-problems.ts`. */
export function troubleProblems(state: ReplicatedState, { vms, nodes }: TroubleSurvey): readonly TimedProblem[] {
  const causes = openCauses(state);
  const ofVms = vms.flatMap(({ id, findings }) => {
    const vm = findings.length === 0 ? undefined : getVmByUuid(state, id);
    if (vm === undefined || isTestGuest(vm)) return [];
    return findings.flatMap((finding) => vmProblem(state, vm, finding, causes) ?? []);
  });
  const ofNodes = nodes.flatMap((node) =>
    node.findings
      .filter(({ part, isTentative }) => part === undefined && isTentative !== true)
      .map((finding) => nodeProblem(state, node, finding)),
  );
  return [...ofNodes, ...ofVms];
}

/** Returns a key for each VM, node, pool or schedule that an open incident is about. */
function openCauses(state: ReplicatedState): ReadonlySet<string> {
  const open = listIncidents(state).filter(([, { over }]) => over === undefined);
  const keys = open.flatMap(([, { kind, about }]) => about.split("/").map((one) => incidentKey({ kind, about: one })));
  // A worker is absent before its lease ends, and its replicas are behind after it has a new one.
  const maintained = maintainedNode(state);
  if (maintained !== undefined) keys.push(incidentKey({ kind: "worker-maintained", about: maintained }));
  return new Set(keys);
}

function vmProblem(state: ReplicatedState, vm: VmRecord, finding: Finding, open: ReadonlySet<string>) {
  const rule = vmTroubleTable[finding.kind]?.incident ?? {};
  const { kind = "vm-trouble", causes = [], afterMs = usualAfterMs, calmMs = 0 } = rule;
  if (kind === "vm-paused-by-disk" && !mayBePausedOn(vm, vm.owner)) return undefined;
  const problem = vmProblemOf(state, kind, vm, finding);
  const related = [vm.uuid, vm.owner, presentPoolOf(vm), state.replicaHolders.get(vm.uuid) ?? ""];
  const isExplained = causes.some((cause) => related.some((about) => open.has(incidentKey({ kind: cause, about }))));
  return isExplained && !state.incidents.has(incidentKey(problem)) ? undefined : { problem, afterMs, calmMs };
}

function vmProblemOf(state: ReplicatedState, kind: IncidentKind, vm: VmRecord, finding: Finding): Problem {
  const { uuid, owner, spec } = vm;
  const detail = shortDetail(finding.detail ?? finding.reason);
  if (kind === "vm-trouble") return { kind, about: troubleAbout(uuid, finding.kind), subject: spec.name, detail };
  const subject = shortName(spec.name);
  if (kind !== "vm-paused-by-disk") return { kind, about: uuid, subject, detail };
  // The incident belongs to the worker, so that it ends when the VM gets another one.
  return { kind, about: `${uuid}/${owner}`, subject, detail: `on ${workerName(state, owner)}, ${detail}` };
}

function nodeProblem(state: ReplicatedState, { id, name }: Surveyed, finding: Finding): TimedProblem {
  const { kind = "node-trouble", afterMs = usualAfterMs } = nodeTroubleTable[finding.kind]?.incident ?? {};
  const named = { subject: name, detail: shortDetail(finding.detail ?? finding.reason) };
  if (kind !== "worker-failed") return { problem: { kind, about: troubleAbout(id, finding.kind), ...named }, afterMs };
  // An alarm stays one, also if a round begins afterwards.
  const isAlarmed = state.incidents.has(incidentKey({ kind, about: id }));
  return { problem: { kind: isAlarmed ? kind : absenceKind(state, id), about: id, ...named }, afterMs };
}

/** Returns whether this VM or node might have a trouble that the leader does not know. */
export function isUnreported(id: string, all: readonly Surveyed[]): boolean {
  return all.find((one) => one.id === id)?.isKnown === false;
}
