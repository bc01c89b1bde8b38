/** Decisions about targets of notifications, and about incidents (`incident-record.ts`). */

import { shortName, kindOf } from "../../../../base/workload-name.ts";
import type { Command, WorkerAnswered } from "../../model/commands.ts";
import { accept, type Decision, refuse, type Write } from "../../model/decision.ts";
import { incidentKey, incidentLevels, mostTargets, outcomeLevel } from "../../model/cluster/incident-record.ts";
import type { IncidentRecord, NotifyCommand, Problem, TargetRecord } from "../../model/cluster/incident-record.ts";
import { levelOf } from "../../model/level.ts";
import type { Moment } from "../../model/moment.ts";
import { recordEvent } from "../../state/events.ts";
import { listIncidents } from "../../state/incidents.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { reducedLockOf } from "../backups/lock-incident.ts";
import { failureOf } from "../vms/vm-incidents.ts";
import { absenceKind, outcomeOf } from "./incident-outcome.ts";
import { belongsToValidation } from "../../state/validation.ts";

/** No incident opens while this many are stored. */
const mostIncidents = 20_000;
/** Limits the closed incidents that are kept. A target that is down for long misses the oldest ones. */
const mostEnded = 1_000;

type Of<Kind extends NotifyCommand["kind"]> = Extract<NotifyCommand, { kind: Kind }>;

const written = (writes: readonly Write[]): Decision =>
  accept({ changed: writes.length > 0 } satisfies WorkerAnswered, ...writes);

export function decideNotify(state: ReplicatedState, command: NotifyCommand, moment: Moment): Decision {
  if (command.kind === "notify-report") return decideReport(state, command, moment);
  if (command.kind === "notify-set") return decideSet(state, command, moment);
  const { name } = command;
  const target = state.targets.get(name);
  if (target === undefined) return refuse("NOT_FOUND", "target-missing", name);
  if (command.kind === "notify-remove") return written([...withTarget(state, name, null), eventOf(name, "removed")]);
  const { settings, sinceIndex, sentIndex } = target;
  if (sinceIndex !== command.sinceIndex) return refuse("CONFLICT", "target-changed", name);
  const { failure } = command;
  const sent = failure === undefined ? Math.max(sentIndex, command.index) : sentIndex;
  const record = { settings, sinceIndex, sentIndex: sent, ...(failure !== undefined && { failure }) };
  return written(withTarget(state, name, record));
}

/** A new target gets a notification for each open incident. A changed target keeps its unsent notifications. */
function decideSet(state: ReplicatedState, { name, settings }: Of<"notify-set">, { index }: Moment): Decision {
  const before = state.targets.get(name);
  if (before === undefined && state.targets.size >= mostTargets)
    return refuse("OVERLOADED", "too-many-targets", mostTargets);
  if (JSON.stringify(before?.settings) === JSON.stringify(settings)) return written([]);
  const record: TargetRecord = { settings, sinceIndex: index, sentIndex: before?.sentIndex ?? 0 };
  return written([{ table: "target", key: name, record }, eventOf(name, before === undefined ? "added" : "changed")]);
}

function eventOf(name: string, what: string): Write {
  return recordEvent({ kind: "cluster", what: `notify-${what}`, subject: name, node: null, text: "" });
}

/** Also deletes the incidents that no target needs any more. */
function withTarget(state: ReplicatedState, name: string, record: TargetRecord | null): readonly Write[] {
  const targets = state.targets.keys().flatMap((key) => (key === name ? record : state.targets.get(key)) ?? []);
  const sentIndex = Math.min(...targets.map((target) => target.sentIndex));
  const needless = listIncidents(state).filter(([, { over }]) => (over?.index ?? Infinity) <= sentIndex);
  return [{ table: "target", key: name, record }, ...needless.map(([key]) => deleted(key))];
}

const deleted = (key: string): Write => ({ table: "incident", key, record: null });

function decideReport(
  state: ReplicatedState,
  { begun = [], over = [] }: Of<"notify-report">,
  moment: Moment,
): Decision {
  const all = listIncidents(state);
  const ending = all.filter(([, record]) => record.over === undefined && over.includes(record.id));
  const ended = ending.flatMap(([key, incident]): readonly Write[] => {
    const outcome = levelOf(state) < outcomeLevel ? undefined : outcomeOf(state, incident);
    const record = { ...incident, over: stampOf(moment), ...(outcome && { outcome }) };
    return [deleted(key), { table: "incident", key: `${key}/${moment.index}`, record }];
  });
  const former = all.filter(([, record]) => record.over !== undefined);
  const surplus = former.slice(0, Math.max(0, former.length + ending.length - mostEnded));
  return written([...ended, ...surplus.map(([key]) => deleted(key)), ...opened(state, begun, moment)]);
}

const stampOf = ({ index, dateMs }: Moment) => ({ index, timeMs: dateMs });

function opened(state: ReplicatedState, problems: readonly Problem[], moment: Moment): readonly Write[] {
  if (state.targets.size === 0 || state.incidents.size >= mostIncidents) return [];
  const byKey = new Map(problems.map((problem) => [incidentKey(problem), problem]));
  return [...byKey].flatMap(([key, { kind, about, subject, detail }], index): readonly Write[] => {
    const id = `${moment.index}-${index}`;
    const record: IncidentRecord = { id, kind, about, subject, detail, begun: stampOf(moment) };
    return state.incidents.has(key) ? [] : [{ table: "incident", key, record }];
  });
}

/** Opens the incident that an entry causes. The leader's periodic check could miss a short incident. */
export function withIncident(state: ReplicatedState, command: Command, decision: Decision, moment: Moment): Decision {
  if (state.targets.size === 0 || !decision.accepted || decision.writes.length === 0) return decision;
  const problem = problemOf(state, command, decision.writes, moment);
  return problem === null || belongsToValidation(state, problem)
    ? decision
    : { ...decision, writes: [...decision.writes, ...opened(state, [problem], moment)] };
}

function problemOf(
  state: ReplicatedState,
  command: Command,
  writes: readonly Write[],
  { index }: Moment,
): Problem | null {
  const nameOf = (node: string): string => state.workers.get(node)?.name ?? node;
  if (command.kind === "lease-expire")
    return { kind: absenceKind(state, command.node), about: command.node, subject: nameOf(command.node), detail: "" };
  if (command.kind === "trace-violation") {
    const { node, seq, law } = command;
    return { kind: "violation", about: `${node}/${seq}`, subject: nameOf(node), detail: `${law}, in line ${seq}` };
  }
  if (command.kind === "backup-schedule" || command.kind === "backup-remove")
    return reducedLockOf(state, command.name, writes, index);
  if (command.kind !== "vm-reassign" && command.kind !== "vm-report") return null;
  const [vm] = writes.flatMap((write) => (write.table === "vm" ? (write.record ?? []) : []));
  if (vm === undefined || kindOf(command.name) === "task") return null;
  if (command.kind === "vm-report") return levelOf(state) < incidentLevels["vm-failed"] ? null : failureOf(state, vm);
  const detail = `from ${nameOf(command.from)} to ${nameOf(vm.owner)}`;
  return { kind: "failover", about: vm.uuid, subject: shortName(command.name), detail };
}
