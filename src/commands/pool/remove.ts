import { poolArgument, poolNodeFlag } from "../../cli/flags/pool-arguments.ts";
import { DaemonCommand } from "../../cli/session/command.ts";
import { poolRemoved } from "../../cli/views/pool-view.ts";
import { defaultWaitMs } from "../../client/session/daemon-session.ts";

export default class PoolRemove extends DaemonCommand {
  static override summary = "Remove a pool that has no disks from a worker.";
  static override examples = ["<%= config.bin %> pool remove fast --node n2"];
  static override args = { name: poolArgument };
  static override flags = { node: poolNodeFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(PoolRemove);
    const removed = await this.daemon(flags).write(
      (daemon, _request, options) => daemon.worker.removePool({ name: args.name, node: flags.node }, options),
      { defaultMs: defaultWaitMs },
    );
    await this.print(flags, poolRemoved(removed));
  }
}
