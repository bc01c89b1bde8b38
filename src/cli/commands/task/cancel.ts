import { stopFlags, taskArgument } from "../../flags/arguments.ts";
import { Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { taskChanged } from "../../views/vms/task-view.ts";
import { awaitTask } from "../../../client/vms/task-wait.ts";

export default class TaskCancel extends DaemonCommand {
  static override summary =
    "Cancel a task: its program gets SIGTERM, and SIGKILL after the grace period. No other attempt follows.";
  static override description = "A task that has ended is not changed; the exit status is 6.";
  static override examples = [
    "<%= config.bin %> task cancel report --wait",
    "<%= config.bin %> task cancel report --force",
  ];
  static override args = { name: taskArgument };
  static override flags = {
    ...stopFlags,
    wait: Flags.boolean({
      description: "Wait until its program has ended, with progress on stderr.",
      allowNo: true,
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(TaskCancel);
    const { name } = args;
    const { force, grace: graceMs = 0, wait } = flags;
    const daemon = this.daemon(flags);
    const changed = await daemon.write((client, request, options) =>
      client.task.cancel({ request, name, force, graceMs }, options),
    );
    await this.print(
      flags,
      taskChanged(name, wait ? "was cancelled" : "will be cancelled", wait ? await awaitTask(daemon, name) : changed),
    );
  }
}
