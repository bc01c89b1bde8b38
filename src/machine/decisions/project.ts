/** Decisions about projects, and the check of their limits. */

import type { Command, WorkerAnswered } from "../model/commands.ts";
import { accept, refuse, type Decision, type Refused } from "../model/decision.ts";
import { type ProjectCommand, type ProjectRecord, resources, shareOf } from "../model/project-record.ts";
import type { VmRecord } from "../model/records.ts";
import { recordEvent } from "../state/events.ts";
import type { MachineState } from "../state/state.ts";
import { noUsage } from "../state/views.ts";
import { phrase } from "../texts/wording.ts";
import { listNetworks } from "../state/query.ts";

const projectLimit = 10_000;

export function decideProject(state: MachineState, command: ProjectCommand): Decision {
  const { name } = command;
  const before = state.projects.get(name);
  if (command.kind === "project-create") {
    if (before !== undefined) return refuse("ALREADY_EXISTS", "project-exists", name);
    if (state.projects.size >= projectLimit) return refuse("OVERLOADED", "too-many-projects", projectLimit);
  } else if (before === undefined) return refuse("NOT_FOUND", "project-missing", name);
  if (command.kind === "project-delete") {
    const network = listNetworks(state).find(({ project }) => project === name);
    if (network !== undefined) return refuse("WRONG_STATE", "project-with-network", name, network.name);
    const count = state.projectUsage.get(name)?.vms ?? 0;
    return count > 0 ? refuse("WRONG_STATE", "project-in-use", name, count) : written(name, null, "deleted");
  }
  const wanted = { ...before, ...command.limits };
  const record: ProjectRecord = Object.fromEntries(
    resources.flatMap((it) => (wanted[it] == null ? [] : [[it, wanted[it]]])),
  );
  if (JSON.stringify(before) === JSON.stringify(record)) return accept({ changed: false } satisfies WorkerAnswered);
  return written(name, record, before === undefined ? "created" : "changed");
}

function written(name: string, record: ProjectRecord | null, what: string): Decision {
  const { cpus = null, memoryMib = null, diskMib = null, vms = null } = record ?? {};
  const text = record === null ? "" : phrase("project-limits", cpus, memoryMib, diskMib, vms);
  const event = recordEvent({ kind: "project", what, subject: name, node: null, text });
  return accept({ changed: true } satisfies WorkerAnswered, { table: "project", key: name, record }, event);
}

/** Only these commands make a workload larger, or bring it into a project. */
const growing: ReadonlySet<Command["kind"]> = new Set(["vm-create", "vm-set", "volume-add", "volume-grow"]);

/** Returns a refusal instead of the decision if a project would use more of a resource, and more than its limit. */
export function withinLimits(state: MachineState, { kind }: Command, decision: Decision): Decision {
  if (!growing.has(kind) || !decision.accepted) return decision;
  for (const write of decision.writes) {
    const refusal = write.table === "vm" && write.record !== null ? excessOf(state, write.record) : null;
    if (refusal !== null) return refusal;
  }
  return decision;
}

function excessOf(state: MachineState, vm: VmRecord): Refused | null {
  const { name, project } = vm.spec;
  if (project === undefined) return null;
  const limits = state.projects.get(project);
  if (limits === undefined) return refuse("NOT_FOUND", "project-missing", project);
  const before = state.vms.get(name);
  const had = before?.spec.project === project ? shareOf(before) : noUsage;
  const wants = shareOf(vm);
  const usage = state.projectUsage.get(project) ?? noUsage;
  for (const resource of resources) {
    const more = wants[resource] - had[resource];
    const used = usage[resource];
    const limit = limits[resource] ?? Infinity;
    if (more > 0 && used + more > limit)
      return refuse("NO_CAPACITY", "project-full", project, name, resource, more, used, limit);
  }
  return null;
}
