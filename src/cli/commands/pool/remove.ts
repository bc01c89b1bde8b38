import { Flags } from "@oclif/core";
import { poolArgument, poolNodeFlag } from "../../flags/pool-arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { poolRemoved } from "../../views/disks/pool-view.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";

export default class PoolRemove extends DaemonCommand {
  static override summary =
    "Remove a pool that has no disks: a directory from a worker, or a Ceph pool from the cluster.";
  static override examples = ["<%= config.bin %> pool remove fast --node n2", "<%= config.bin %> pool remove big"];
  static override args = { name: poolArgument };
  static override flags = {
    node: poolNodeFlag,
    "leave-images": Flags.boolean({
      description: "For a Ceph pool that is gone: do not wait until the images of deleted VMs are deleted there.",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(PoolRemove);
    const asked = { name: args.name, node: flags.node, leavesImages: flags["leave-images"] };
    const removed = await this.daemon(flags).write(
      (daemon, _request, options) => daemon.worker.removePool(asked, options),
      { defaultMs: defaultWaitMs },
    );
    await this.print(flags, poolRemoved(removed));
  }
}
