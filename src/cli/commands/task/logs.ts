import { logsFlags, taskArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { writeLogs } from "../../views/vms/vm-logs.ts";

export default class TaskLogs extends DaemonCommand {
  static override summary = "Print the output of the last attempt at a task.";
  static override description =
    "Ends with the log, or with --follow when the task has ended. The log is on the worker that ran the task; `task status` shows its end even if that worker is lost. With --json, prints one object for each line.";
  static override examples = ["<%= config.bin %> task logs report --tail 20", "<%= config.bin %> task logs report -f"];
  static override args = { name: taskArgument };
  static override flags = logsFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskLogs);
    const { follow, tail = 0, json } = flags;
    await writeLogs(
      this.daemon(flags).stream((daemon, options) => daemon.task.logs({ name: args.name, tail, follow }, options)),
      json,
    );
  }
}
