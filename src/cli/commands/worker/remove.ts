import { nodeArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { workerChanged } from "../../views/cluster/worker-view.ts";
import { lossByRemoval } from "../../../client/snapshots/snapshot-loss.ts";

export default class WorkerRemove extends DaemonCommand {
  static override summary = "Remove a worker that has no VMs.";
  static override description =
    "A worker that stores snapshots must be drained first. The command is refused if a VM needs a copy of its disk there. If the worker has failed, the command names the snapshots and copies that are lost.";
  static override examples = ["<%= config.bin %> worker remove n2"];
  static override args = { node: nodeArgument({ required: true, description: "The worker, by name or id." }) };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(WorkerRemove);
    const notes = await lossByRemoval(this.daemon(flags), [args.node]);
    const changed = await this.daemon(flags).write((client, request, options) =>
      client.worker.remove({ request, node: args.node }, options),
    );
    await this.print(flags, { ...workerChanged(args.node, "is not a worker any more", changed), notes });
  }
}
