import type { VmAnswered } from "../../../core/state-machine/model/commands.ts";

/** Says what a new name or a new project of the VM `name` means for its backups. */
export function scheduleWarnings(name: string, answer: VmAnswered): readonly string[] {
  const { lostSchedules = [], followingSchedules = [] } = answer;
  const advice = "an admin changes that with `blixard backup schedule`";
  return [
    ...lostSchedules.map((schedule) => `schedule ${schedule} does not back up VM ${name} any more; ${advice}`),
    ...followingSchedules.map(
      (schedule) => `schedule ${schedule} still writes VM ${name} to its target, also in its new project; ${advice}`,
    ),
  ];
}
