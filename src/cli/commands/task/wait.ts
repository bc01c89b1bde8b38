import { taskArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { expectCompleted, taskChanged } from "../../views/vms/task-view.ts";
import { awaitTask } from "../../../client/vms/task-wait.ts";

export default class TaskWait extends DaemonCommand {
  static override summary = "Wait until a task has ended.";
  static override description =
    "The exit status is 0 if the task completed, 1 if it failed, timed out or was cancelled, and 5 if it has not ended in time.";
  static override examples = ["<%= config.bin %> task wait report --timeout 10m"];
  static override args = { name: taskArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskWait);
    const seen = await awaitTask(this.daemon(flags), args.name);
    if (seen.vm !== null) expectCompleted(seen.vm);
    await this.print(flags, taskChanged(args.name, "has ended", seen));
  }
}
