/**
 * Decides which VMs a schedule backs up. A schedule names VMs, but names change hands, and its target may belong to one
 * team. So from level 8 on, it records the holder of each name:
 *
 *     the first VM with the name              becomes the holder
 *     another VM, in the holder's project     becomes the holder
 *     the holder, in another project          stays the holder, with that project
 *     another VM, in another project          is left out
 *
 * From level 10 on, the schedule also follows a VM that gives up its name, as long as it lists that name.
 */

import { kindOf } from "../../../../base/workload-name.ts";
import type { Command, VmAnswered } from "../../model/commands.ts";
import type { Decision, Write } from "../../model/decision.ts";
import { levelOf, projectIdLevel, scheduleGuardLevel } from "../../model/level.ts";
import type { VmRecord } from "../../model/records.ts";
import { backupKey, type NameHolder, type ScheduleRecord } from "../../model/disks/schedule-record.ts";
import { projectIdOf } from "../../state/project-ids.ts";
import { getVmByUuid } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { isTestGuest } from "../../model/cluster/validation-record.ts";

/** Label of the VMs that `backup test` creates. */
const testLabel = "backup-test=yes";

type Selection = Pick<ScheduleRecord, "settings" | "holders" | "followed">;

/** Returns whether the schedule backs up this VM. */
export function covers(schedule: Selection, vm: VmRecord): boolean {
  if (isTestGuest(vm)) return false;
  const { all, project } = schedule.settings;
  const isSelected = all || (project !== undefined && project === vm.spec.project);
  return (isSelected && isAmongAll(vm)) || isNamedIn(schedule, vm);
}

/** Only a runner can read the files of its VMs. */
export function isAmongAll({ spec: { name, driver, labels = [] }, desired }: VmRecord): boolean {
  return kindOf(name) === "vm" && desired !== "deleted" && driver !== "runner" && !labels.includes(testLabel);
}

function isNamedIn(schedule: Selection, vm: VmRecord): boolean {
  const { vms = [] } = schedule.settings;
  const isFollowed = schedule.followed?.some(({ uuid }) => uuid === vm.uuid) === true;
  return vm.desired !== "deleted" && (isFollowed || (vms.includes(vm.spec.name) && !isLeftOut(schedule, vm)));
}

/** Returns the living VMs that the schedule backs up under a former name, or under the former name `name`. */
export function followedVms(state: ReplicatedState, { followed = [] }: Selection, name?: string): readonly VmRecord[] {
  return followed
    .flatMap(({ vm, uuid }) => (vm === (name ?? vm) ? (getVmByUuid(state, uuid) ?? []) : []))
    .filter(({ desired }) => desired !== "deleted");
}

/** Returns the field `followed`, without deleted VMs and without the names that the schedule does not list. */
export function followedField(
  state: ReplicatedState,
  names: readonly string[] = [],
  known: ScheduleRecord["followed"] = [],
): Pick<ScheduleRecord, "followed"> {
  const followed = known.filter(({ vm, uuid }) => names.includes(vm) && state.vmUuids.has(uuid));
  return followed.length === 0 ? {} : { followed };
}

/** Returns the same object unless the VM gives up a name that the schedule lists, or gets it back. */
function withRenamed(state: ReplicatedState, schedule: ScheduleRecord, before: VmRecord, vm: VmRecord): ScheduleRecord {
  const { followed = [], ...others } = schedule;
  const { uuid, spec } = before;
  if (spec.name === vm.spec.name || levelOf(state) < scheduleGuardLevel || !isNamedIn(schedule, before))
    return schedule;
  const own = followed.find((one) => one.uuid === uuid) ?? { vm: spec.name, uuid };
  const isBack = own.vm === vm.spec.name && !isLeftOut(schedule, vm);
  const all = [...followed.filter((one) => one !== own), ...(isBack ? [] : [own])];
  return { ...others, ...followedField(state, schedule.settings.vms, all) };
}

/** Returns whether the schedule lists this VM's name, but that name refers to a VM of another project. */
export function isLeftOut({ holders = [] }: Selection, { spec, uuid }: VmRecord): boolean {
  return holders.some((holder) => holder.vm === spec.name && holder.uuid !== uuid);
}

function holderOf(state: ReplicatedState, vm: string, { uuid, spec }: VmRecord): NameHolder {
  return { vm, uuid, projectId: projectIdOf(state, spec.project) };
}

/** Returns `holders`, which maps each of `names` to a VM. A name in `known` keeps its VM. */
export function holdersField(
  state: ReplicatedState,
  names: readonly string[] = [],
  known: readonly NameHolder[] = [],
): Pick<ScheduleRecord, "holders"> {
  const byName = new Map(known.map((holder) => [holder.vm, holder]));
  const holders = names.flatMap((name) => {
    const vm = state.vms.peek(name);
    return byName.get(name) ?? (vm === undefined ? [] : holderOf(state, name, vm));
  });
  return holders.length === 0 ? {} : { holders };
}

/** Adds `holders` to all schedules when the cluster reaches level 8. The last run shows which VM had each name. */
export function firstHolders(state: ReplicatedState): readonly Write[] {
  const rows = state.backups.keys().flatMap((key) => state.backups.peek(key) ?? []);
  return state.schedules.keys().map((key) => {
    const schedule = state.schedules.get(key) as ScheduleRecord;
    const known = rows.flatMap(({ schedule: name, vm, uuid }) => {
      const saved = name === key ? getVmByUuid(state, uuid) : undefined;
      const present = state.vms.peek(vm);
      const isReplaced = present !== undefined && present.spec.project === saved?.spec.project;
      return saved === undefined || isReplaced ? [] : holderOf(state, vm, saved);
    });
    return { table: "schedule", key, record: { ...schedule, ...holdersField(state, schedule.settings.vms, known) } };
  });
}

/** Only these commands give a VM a name or a project. */
const naming: ReadonlySet<Command["kind"]> = new Set(["vm-create", "vm-rename", "vm-set"]);

/** Updates the schedules when a VM gets a name or a project, and lists the affected schedules in the reply. */
export function withScheduledVms(state: ReplicatedState, command: Command, decision: Decision): Decision {
  if (!naming.has(command.kind) || !decision.accepted || levelOf(state) < projectIdLevel) return decision;
  const { uuid } = decision.value as VmAnswered;
  const [vm] = decision.writes.flatMap((one) => (one.table === "vm" && one.record?.uuid === uuid ? one.record : []));
  const before = getVmByUuid(state, uuid);
  if (vm === undefined || (before?.spec.name === vm.spec.name && before.spec.project === vm.spec.project))
    return decision;
  const hasMoved = before !== undefined && before.spec.project !== vm.spec.project;
  const writes: Write[] = [];
  const lostSchedules: string[] = [];
  const followingSchedules: string[] = [];
  for (const key of state.schedules.keys()) {
    const schedule = state.schedules.get(key) as ScheduleRecord;
    const following = before === undefined ? schedule : withRenamed(state, schedule, before, vm);
    const record = withHolder(state, following, vm);
    if (record !== schedule) writes.push({ table: "schedule", key, record });
    const wasCovered = before !== undefined && covers(schedule, before);
    const isCovered = covers(record, vm);
    if (wasCovered && !isCovered) lostSchedules.push(key);
    if (wasCovered && isCovered && hasMoved && isNamedIn(record, vm)) followingSchedules.push(key);
    // A backup that waits, or is tried again, would write the VM of the new project to the target of the former one.
    const row = backupKey(key, uuid);
    if (hasMoved && !isCovered && state.backups.has(row)) writes.push({ table: "backup", key: row, record: null });
  }
  const value = {
    ...(decision.value as VmAnswered),
    ...(lostSchedules.length > 0 && { lostSchedules }),
    ...(followingSchedules.length > 0 && { followingSchedules }),
  };
  return { ...decision, value, writes: [...decision.writes, ...writes] };
}

/** Returns the same object if the VM does not become the holder of its name. */
function withHolder(state: ReplicatedState, schedule: ScheduleRecord, vm: VmRecord): ScheduleRecord {
  const { name } = vm.spec;
  const { settings, holders = [] } = schedule;
  if (settings.vms?.includes(name) !== true) return schedule;
  const wanted = holderOf(state, name, vm);
  const { uuid, projectId } = holders.find((holder) => holder.vm === name) ?? wanted;
  if (uuid !== wanted.uuid && projectId !== wanted.projectId) return schedule;
  return { ...schedule, ...holdersField(state, settings.vms, [...holders, wanted]) };
}
