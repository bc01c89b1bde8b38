/** The first page: whether all is well, and what to do if not. */

import { foldedValidations, isValidationEvent } from "../../client/validation/run-events.ts";
import { formatMebibytes } from "../../client/values/size.ts";
import type { Need, OverviewPage } from "../page-data.ts";
import { asSentence, bold, counted, digits, hrefOf, listed, say } from "../sentence.ts";
import { eventRows } from "../timeline/event-rows.ts";
import {
  datesElections,
  lacksAnswer,
  type ClusterState,
  membersOf,
  projectsOf,
  namesIn,
  silentMembers,
  troubledShards,
  votes,
} from "./cluster-state.ts";
import { healthNeeds } from "./health-needs.ts";
import { vmSummary } from "./vm-summary.ts";
import { workerRows } from "./worker-rows.ts";
import { canStartWithoutDisk, type Workload, workText } from "./workloads.ts";
import { matchPhrase, received, says } from "../../core/state-machine/texts/phrase-match.ts";
import { silentSince } from "./silence.ts";
import { predicateIn } from "../../core/state-machine/model/troubles/trouble.ts";
import { vmTroubleTable } from "../../core/state-machine/model/troubles/vm-troubles.ts";
import { reasonOf } from "../../client/vms/vm-condition.ts";

const mostWorkers = 20;
const mostNeeds = 6;
/** The warnings of `cluster health` about these troubles have a row, which says more. */
const leftToWarnings = ["damaged-disk", "no-backup"];
const latestEvents = 7;
const notableKinds = ["vm", "service", "worker", "member", "leader", "trace"];

export function overviewPage(state: ClusterState): OverviewPage {
  const { silentSinceMs } = state;
  // Hide workers from a user limited to projects, because their load would include only that user's VMs.
  const workers = projectsOf(state).length > 0 ? [] : state.workers;
  const silentFirst = workers.toSorted(
    (a, b) => Number(silentSinceMs.has(b.nodeId)) - Number(silentSinceMs.has(a.nodeId)),
  );
  const events = foldedValidations(state.events).filter(
    ({ kind, what }) =>
      (notableKinds.includes(kind) && !["pending", "starting"].includes(what)) || isValidationEvent({ kind, what }),
  );
  const shown = troubled(state)
    .slice(0, mostNeeds)
    .map(({ name }) => name);
  return {
    is: "overview",
    ...headOf(state),
    hasVms: state.workloads.vm.all.length > 0,
    needs: [...shardNeeds(state), ...nodeNeeds(state), ...workloadNeeds(state), ...healthNeeds(state, shown)],
    workers: workerRows(state, workers.length > mostWorkers ? silentFirst.slice(0, mostWorkers) : workers),
    moreWorkers: Math.max(0, workers.length - mostWorkers),
    lately: eventRows(events.slice(-latestEvents), namesIn(state), { datesElections: datesElections(state) }),
  };
}

/** Returns the VMs and services that need the user. */
export function troubled(state: ClusterState): readonly Workload[] {
  const { vm, service } = state.workloads;
  // Users of projects do not get the warnings of the cluster.
  const elsewhere = projectsOf(state).length > 0 ? [] : leftToWarnings;
  const isAtRisk = ({ troubles }: Workload): number => Number(troubles[0]?.severity === "warning");
  return [vm, service]
    .flatMap((list) => [...list.troubled].sort((a, b) => (a.name < b.name ? -1 : 1)))
    .filter(({ troubles }) => !elsewhere.includes(troubles[0]?.kind ?? ""))
    .sort((a, b) => isAtRisk(a) - isAtRisk(b));
}

function headOf(state: ClusterState): Pick<OverviewPage, "headline" | "lead"> {
  // Only the leader tracks the health of workers.
  if (state.lacksLeader && state.lost === null)
    return { headline: "The cluster has no leader", lead: "You see the last reports of the workers." };
  const { headline, isWell, rest } = vmSummary(state);
  if (state.lost !== null) return { headline: "The cluster does not answer", lead: `The last state was: ${headline}.` };
  if (state.workloads.vm.all.length === 0) return { headline, lead: capacityText(state) };
  const lead = [...rest, riskText(state)].filter(Boolean).join(" ");
  const silent = isWell ? silentMembers(state).map(({ name }) => name) : [];
  const backups = (state.warnings ?? []).filter(({ topic }) => topic === "backups").length;
  const troubles = [
    ...(silent.length === 0 ? [] : [`${listed(silent)} ${silent.length === 1 ? "does" : "do"} not answer`]),
    ...(backups === 0 ? [] : [`${backups === 1 ? "a backup needs" : "backups need"} attention`]),
  ];
  const atRisk = isWell ? state.workloads.vm.troubled.size : 0;
  if (troubles.length === 0 && atRisk > 0)
    troubles.push(
      state.workloads.vm.all.length === 1
        ? "it needs attention"
        : `${counted(atRisk, "VM")} ${atRisk === 1 ? "needs" : "need"} attention`,
    );
  if (troubles.length === 0) return { headline, lead };
  return { headline: `${headline}, ${isWell ? "but" : "and"} ${troubles.join(", and ")}`, lead };
}

/** Returns the workers on which a VM could start. */
function readyWorkers(state: ClusterState): ClusterState["workers"] {
  return state.workers.filter(
    ({ nodeId, admin, health }) => admin === "active" && health === "healthy" && !lacksAnswer(state, nodeId),
  );
}

function capacityText(state: ClusterState): string {
  const ready = readyWorkers(state);
  if (state.workers.length === 0) return "No node takes VMs yet. Run `blixard worker register` on one.";
  const memory = formatMebibytes(ready.reduce((sum, { freeMemoryMib }) => sum + freeMemoryMib, 0));
  return `${counted(ready.length, "worker")} ${ready.length === 1 ? "is" : "are"} ready, with ${memory} of memory for VMs.`;
}

/** Says what the next failure would mean. */
function riskText(state: ClusterState): string {
  if (projectsOf(state).length > 0) return "";
  const voters = membersOf(state).filter(votes).length;
  const silent = silentMembers(state).filter(votes).length;
  if ((voters - silent - 1) * 2 <= voters)
    return `If ${silent > 0 ? "one more" : "a"} node fails, nothing can be changed until it is back.`;
  // If capacity is missing, the warnings name the VMs.
  if (state.hasFailoverCapacity !== true) return "";
  const ready = readyWorkers(state);
  if (ready.length < 2) return "";
  return `If one of the ${ready.length} workers fails, the others have enough memory and CPUs for its VMs that can fail over. A VM whose only disk is there waits for it.`;
}

function shardNeeds(state: ClusterState): readonly Need[] {
  return troubledShards(state).map(({ isDown, text, advice }) => ({
    tone: isDown ? "bad" : "wait",
    text: say`${text.replace(/^group/, "Group")}`,
    advice: asSentence(advice),
    link: { label: "What happened", href: "/timeline" },
  }));
}

function nodeNeeds(state: ClusterState): readonly Need[] {
  const silent = silentMembers(state).map(({ id, name }): Need => {
    const sinceMs = silentSince(state, id);
    const failed = state.events.findLast(
      ({ kind, what, nodeId }) => kind === "worker" && what === "failed" && nodeId === id,
    );
    const isRecent =
      failed !== undefined && state.workers.some(({ nodeId, health }) => nodeId === id && health === "failed");
    const moves = state.events.filter(
      ({ index, what, text, phrase }) =>
        isRecent &&
        index >= failed.index &&
        what === "moved" &&
        matchPhrase(received(text, phrase), "vm-moved")?.[1] === id,
    );
    const targets = listed([...new Set(moves.map(({ nodeId }) => nodeId))].map(namesIn(state)));
    const moved =
      moves.length === 0
        ? ""
        : ` ${digits(moves.length)} of its VMs ${moves.length === 1 ? "has" : "have"} moved to ${targets}.`;
    return {
      tone: "bad",
      text:
        sinceMs === undefined
          ? say`${bold(name)} does not answer`
          : say`${bold(name)} has not answered since ${{ timeMs: sinceMs }}`,
      advice: `Look at its machine, its network and its daemon.${moved}`,
      link: { label: "What happened", href: "/timeline" },
    };
  });
  const draining = state.workers
    .filter(({ staying }) => staying.length > 0)
    .map(({ name, staying }): Need => ({
      tone: "wait",
      text: say`The drain of ${bold(name)} waits`,
      advice: asSentence(staying[0]?.reason ?? ""),
      link: { label: "Workers", href: "/workers" },
    }));
  return limited([...silent, ...draining], silent.length + draining.length, "/workers");
}

function workloadNeeds(state: ClusterState): readonly Need[] {
  const all = troubled(state);
  const given = new Set<string>();
  const needs = all.slice(0, mostNeeds).map((one): Need => {
    const { kind, name, state: shown } = one.row;
    const link = { label: "Open", href: hrefOf(kind, name) };
    // Advice that differs only in the name is given once.
    const general = one.view.advice.replaceAll(/[\w.-]*\w/g, (word) => (word === name ? "" : word));
    const advice = given.has(general) ? "" : asSentence(one.view.advice);
    given.add(general);
    const prefix = kind === "vm" ? "" : `${kind} `;
    const [trouble] = one.troubles;
    if (trouble !== undefined && trouble.label !== one.view.observed) {
      const text = say`${prefix}${bold(name)} ${predicateIn(vmTroubleTable, trouble)}`;
      const details = [reasonOf(trouble), workText("", one.view.doing)].filter(Boolean).map((part) => asSentence(part));
      return { tone: shown.tone, text, advice: [...details, advice].join(" ").trim(), link };
    }
    const verb = shown.word === "failed" ? "has" : "is";
    const { waiting = "", waitingPhrase } = one.details;
    // These two reasons have a verb of their own.
    const predicate = says(received(waiting, waitingPhrase), "waits-for", "waits-for-preemption")
      ? shown.reason
      : `${verb} ${shown.word}${shown.reason && `: ${shown.reason}`}`;
    const text = say`${prefix}${bold(name)} ${predicate}`;
    return {
      tone: shown.tone,
      text,
      advice,
      link,
      ...(canStartWithoutDisk(one) ? { withoutDisk: { name, uuid: one.view.uuid } } : {}),
    };
  });
  return limited(needs, all.length, "/vms?sort=state");
}

function limited(needs: readonly Need[], count: number, href: string): readonly Need[] {
  if (count <= mostNeeds) return needs;
  const more: Need = {
    tone: "wait",
    text: say`${digits(count - mostNeeds)} more`,
    advice: "",
    link: { label: "Show all", href },
  };
  return [...needs.slice(0, mostNeeds), more];
}
