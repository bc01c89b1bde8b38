import { Flags } from "@oclif/core";
import { taskArgument, wordsBehind } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { yesFlag } from "../../terminal/confirm.ts";
import { confirmRemoval, namesToRemove, removeWorkloads } from "../../work/vms/removal.ts";
import { taskChanged } from "../../views/vms/task-view.ts";

export default class TaskRemove extends DaemonCommand {
  static override summary = "Remove tasks with their results and logs. Running tasks are ended.";
  static override description =
    "Asks for confirmation at a terminal, not in scripts. If one of several tasks does not exist, none is removed.";
  static override examples = ["<%= config.bin %> task remove report --wait"];
  static override usage = "task remove NAME... [FLAGS]";
  static override args = { name: taskArgument };
  static override strict = false;
  static override flags = {
    wait: Flags.boolean({ description: "Wait until it is removed, with progress on stderr.", allowNo: true }),
    yes: yesFlag,
  };

  override async run(): Promise<void> {
    const { flags, raw } = await this.parse(TaskRemove);
    const names = namesToRemove("task", wordsBehind(raw, 0));
    const lost =
      names.length === 1
        ? `Task ${names[0]} is ended, if it runs; its result and its log are lost.`
        : `${names.length} tasks are ended, if they run; their results and logs are lost.`;
    await confirmRemoval(names, flags, lost);
    const answer = (name: string, seen: Parameters<typeof taskChanged>[2]) =>
      taskChanged(name, flags.wait || seen.vm === null ? "removed" : "will be removed", seen);
    await this.print(
      flags,
      await removeWorkloads(this.daemon(flags), { kind: "task", names, wait: flags.wait, answer }),
    );
  }
}
