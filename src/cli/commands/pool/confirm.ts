import { poolArgument } from "../../flags/pool-arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { poolConfirmed } from "../../views/disks/pool-view.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";

export default class PoolConfirm extends DaemonCommand {
  static override summary = "Let a recovered or restored cluster use a Ceph pool again.";
  static override description =
    "Run it only when all machines of the former cluster are off. This cluster then blocklists their QEMUs, starts the VMs, and deletes the images of deleted VMs. The cluster that has run it last has the pool; the other one changes nothing there. Never run it in a trial of a recovery: it would take the disks from the running VMs.";
  static override examples = ["<%= config.bin %> pool confirm big"];
  static override args = { name: poolArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(PoolConfirm);
    const confirmed = await this.daemon(flags).write(
      (daemon, _request, options) => daemon.worker.confirmPool({ name: args.name }, options),
      { defaultMs: defaultWaitMs },
    );
    await this.print(flags, poolConfirmed(confirmed));
  }
}
