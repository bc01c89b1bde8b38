import { Args, Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { encryptFlags } from "../../../client/settings/backup-flags.ts";
import { completes } from "../../../client/settings/completes.ts";
import { parseName } from "../../../client/values/name.ts";
import { allBackedUp, vmBackedUp } from "../../views/disks/archive-view.ts";
import { backUpAll } from "../../../client/backup/vm-backup-all.ts";
import { backUpVm } from "../../../client/backup/vm-backup.ts";
import { exitStatus, UserError } from "../../../base/errors.ts";

export default class VmBackup extends DaemonCommand {
  static override summary = "Write a VM with its disk to a file.";
  static override description =
    "A microVM continues to run meanwhile. In a directory, the file gets the name of the VM and the time. The file is verified before it gets its name. With --incremental, it contains only what has changed since the latest backup of this VM in the same directory, and needs that file for `vm restore`. With --all, every VM of the cluster is written to the directory; the exit status is 1 if one could not be.";
  static override examples = [
    "<%= config.bin %> vm backup db /backups",
    "<%= config.bin %> vm backup db /backups --incremental",
    "<%= config.bin %> vm backup --all /backups",
  ];
  static override usage = ["vm backup VM FILE-OR-DIRECTORY", "vm backup --all DIRECTORY"];
  static override args = {
    vm: completes("vm", Args.string({ required: true, description: "Name of the VM; with --all, the directory." })),
    path: Args.string({ description: "File to write, or directory." }),
  };
  static override flags = {
    all: Flags.boolean({ description: "Back up all VMs." }),
    incremental: Flags.boolean({ description: "Write only what has changed since the latest backup." }),
    replace: Flags.boolean({ description: "Overwrite an existing file." }),
    ...encryptFlags,
  };

  override async run(): Promise<number> {
    const { args, flags } = await this.parse(VmBackup);
    const { all = false, incremental, replace, "key-file": key } = flags;
    const daemon = this.daemon(flags);
    if (all === (args.path !== undefined))
      throw new UserError("INVALID_ARGUMENT", all ? "--all takes no name of a VM" : "no file or directory is named", {
        next: "Give `vm backup VM FILE-OR-DIRECTORY`, or `vm backup --all DIRECTORY`.",
      });
    if (args.path === undefined) {
      const { backups, failed } = await backUpAll(daemon, args.vm, { incremental, key });
      await this.print(flags, allBackedUp(backups, failed));
      return failed.length === 0 ? exitStatus.ok : exitStatus.failed;
    }
    const vm = parseName(args.vm, "VM");
    await this.print(flags, vmBackedUp(await backUpVm(daemon, { vm, path: args.path, incremental, replace, key })));
    return exitStatus.ok;
  }
}
