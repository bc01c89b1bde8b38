import { Flags } from "@oclif/core";
import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { taskList, taskListing } from "../../views/vms/task-view.ts";
import { listWorkloads } from "../../../client/vms/workload-list.ts";

const states = [
  "pending",
  "assigned",
  "running",
  "unknown",
  "completed",
  "failed",
  "timed-out",
  "cancelling",
  "cancelled",
] as const;

export default class TaskList extends ListCommand {
  static override summary = "List the tasks of the cluster.";
  static override description = "The cluster keeps the last 1,000 ended tasks with their results.";
  static override examples = [
    "<%= config.bin %> task list",
    "<%= config.bin %> task list --state failed --state timed-out",
    "<%= config.bin %> task list --columns name,exit,failure --filter worker=n2",
  ];
  static override flags = {
    ...listingFlags(taskListing),
    state: Flags.option({ options: states, multiple: true, multipleNonGreedy: true, default: [] as never })({
      description: "Show only tasks in this state. Can be repeated.",
    }),
    consistent: consistentFlag,
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(TaskList);
    const { consistent, state } = flags;
    await this.show(flags, async () => {
      const tasks = await listWorkloads(this.daemon(flags), "task", consistent);
      return taskList(tasks, state, flags);
    });
  }
}
