import { consistentFlag, taskArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { taskStatus } from "../../views/vms/task-view.ts";

export default class TaskStatus extends DaemonCommand {
  static override summary = "Show a task: state, attempts, result, end of its output.";
  static override description = "The state is pending, assigned, running, completed, failed, timed-out or cancelled.";
  static override examples = ["<%= config.bin %> task status report"];
  static override args = { name: taskArgument };
  static override flags = { consistent: consistentFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskStatus);
    const { consistent } = flags;
    await this.print(
      flags,
      taskStatus(
        await this.daemon(flags).read((daemon, options) =>
          daemon.task.get({ name: args.name, read: { consistent } }, options),
        ),
      ),
    );
  }
}
