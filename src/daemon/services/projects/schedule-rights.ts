/** What a user of projects sees of the schedules of backups. */

import { UserError } from "../../../base/errors.ts";
import { covers, isAmongAll } from "../../../core/state-machine/decisions/backups/scheduled-vms.ts";
import type { ScheduleRecord } from "../../../core/state-machine/model/disks/schedule-record.ts";
import { listVms } from "../../../core/state-machine/state/query.ts";
import type { ScheduleView } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { ProjectScope } from "./project-scope.ts";

const mostUnscheduled = 100;

/** Returns the names in the schedule that stand for VMs of the user, also for renamed and deleted ones. */
function ownNames(scope: ProjectScope, { settings: { vms = [] }, holders }: ScheduleRecord): readonly string[] {
  if (holders === undefined) return vms.filter((name) => scope.hasName(name));
  const { projectIds } = scope;
  return holders.filter(({ projectId }) => projectIds.includes(projectId)).map(({ vm }) => vm);
}

export function maySeeSchedule(scope: ProjectScope, name: string): boolean {
  const schedule = scope.state.schedules.peek(name);
  if (schedule === undefined) return false;
  const { all, project } = schedule.settings;
  return all || scope.hasProject(project) || ownNames(scope, schedule).length > 0;
}

/** Returns the schedule without the VMs and the project of others, or nothing if it is hidden. */
export function ownSchedule(scope: ProjectScope, view: Init<ScheduleView>): readonly Init<ScheduleView>[] {
  const { name = "", project } = view;
  const schedule = scope.state.schedules.peek(name);
  if (schedule === undefined || !maySeeSchedule(scope, name)) return [];
  const renamedVms = (view.renamedVms ?? []).filter((vm) => scope.hasName(vm));
  // The version covers the names of foreign VMs.
  return [
    {
      ...view,
      version: "",
      vms: ownNames(scope, schedule),
      renamedVms,
      project: scope.hasProject(project) ? project : "",
    },
  ];
}

/** A hidden schedule gets the same refusal as one that does not exist. */
export function missingSchedule(name: string): UserError {
  return new UserError("NOT_FOUND", `there is no schedule ${name.slice(0, 80)}`, {
    next: "See `blixard backup list`.",
  });
}

/** Returns the first VMs of the user that no schedule backs up. */
export function unscheduledVms(scope: ProjectScope): readonly string[] {
  const { state } = scope;
  const schedules = state.schedules.keys().flatMap((name) => state.schedules.peek(name) ?? []);
  return listVms(state)
    .filter((vm) => scope.hasVm(vm) && isAmongAll(vm) && !schedules.some((schedule) => covers(schedule, vm)))
    .slice(0, mostUnscheduled)
    .map(({ spec }) => spec.name);
}
