import { Args, Flags } from "@oclif/core";
import { poolArgument, poolNodeFlag } from "../../cli/flags/pool-arguments.ts";
import { DaemonCommand } from "../../cli/session/command.ts";
import { poolAdded } from "../../cli/views/pool-view.ts";
import { defaultWaitMs } from "../../client/session/daemon-session.ts";
import { diskBounds, parseMebibytes } from "../../client/values/size.ts";

export default class PoolAdd extends DaemonCommand {
  static override summary = "Let a worker keep disks of VMs in a directory, such as the mount point of a data disk.";
  static override description =
    "VMs choose the pool with --storage. Give it the same name on each worker, so that they can move and have a second copy. On XFS and Btrfs, snapshots and clones are instant. Run the command again to change the size.";
  static override examples = [
    "<%= config.bin %> pool add fast /mnt/nvme",
    "<%= config.bin %> pool add fast /mnt/nvme --node n2 --size 2TiB",
  ];
  static override args = {
    name: poolArgument,
    path: Args.string({ required: true, description: "Absolute path on the worker, on a local file system." }),
  };
  static override flags = {
    node: poolNodeFlag,
    size: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, { ...diskBounds, least: 1 }) })({
      description: "Room that the disks of VMs may have in all. [default: the free space]",
      helpValue: "SIZE",
    }),
    "new-disk": Flags.boolean({
      description: "The disk of this pool is lost, and a new one is mounted. Its former files then count as missing.",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(PoolAdd);
    const asked = {
      name: args.name,
      path: args.path,
      node: flags.node,
      sizeMib: flags.size,
      newDisk: flags["new-disk"],
    };
    const added = await this.daemon(flags).write((daemon, _request, options) => daemon.worker.addPool(asked, options), {
      defaultMs: defaultWaitMs,
    });
    await this.print(flags, poolAdded(added));
  }
}
