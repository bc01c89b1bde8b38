import { Args, Flags } from "@oclif/core";
import { cephFlags, cephSourceOf } from "../../flags/ceph-flags.ts";
import { poolArgument, poolNodeFlag } from "../../flags/pool-arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { poolAdded } from "../../views/disks/pool-view.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";
import { diskBounds, parseMebibytes } from "../../../client/values/size.ts";

export default class PoolAdd extends DaemonCommand {
  static override summary =
    "Keep disks of VMs in a directory of a worker, such as the mount point of a data disk, or in Ceph.";
  static override description =
    "VMs choose the pool with --storage. Give a directory the same name on each worker, so that VMs can move and have a replica. On XFS and Btrfs, snapshots and clones are instant. The command names the disks that other nodes have left in the path, and says how to use them. A Ceph pool is added once for the cluster, after each worker has tried it. Run the command again to change the size, or the key and the monitors of Ceph.";
  static override examples = [
    "<%= config.bin %> pool add fast /mnt/nvme",
    "<%= config.bin %> pool add fast /mnt/nvme --node n2 --size 2TiB",
    "<%= config.bin %> pool add fast /mnt/nvme --keep-disks",
    "<%= config.bin %> pool add big --ceph vms --ceph-config ceph.conf --ceph-keyring blixard.keyring",
  ];
  static override args = {
    name: poolArgument,
    path: Args.string({ description: "Absolute path on the worker, on a local file system. Not with --ceph." }),
  };
  static override flags = {
    node: poolNodeFlag,
    size: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, { ...diskBounds, least: 1 }) })({
      description: "Total capacity for the disks of VMs. [default: the free space]",
      helpValue: "SIZE",
    }),
    "new-disk": Flags.boolean({
      description: "The disk of this pool is lost, and a new one is mounted. Its former files then count as missing.",
    }),
    "keep-disks": Flags.boolean({
      description: "Bring the disks that a former member has left in this path, because its data directory is lost.",
    }),
    ...cephFlags,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(PoolAdd);
    const { ceph, notes } = cephSourceOf(flags, args.path);
    const asked = {
      name: args.name,
      path: args.path,
      node: flags.node,
      sizeMib: flags.size,
      newDisk: flags["new-disk"],
      keepDisks: flags["keep-disks"],
      ceph,
    };
    const added = await this.daemon(flags).write((daemon, _request, options) => daemon.worker.addPool(asked, options), {
      defaultMs: defaultWaitMs,
    });
    await this.print(flags, poolAdded({ ...added, notes: [...notes, ...added.notes] }));
  }
}
