import { Args, Flags } from "@oclif/core";
import { vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmBackedUp } from "../../views/disks/archive-view.ts";
import { backUpVm } from "../../../client/backup/vm-backup.ts";

export default class VmExport extends DaemonCommand {
  static override summary = "Write a VM with its disk and its image to a file, for another cluster.";
  static override description =
    "`vm import` reads the file. It does not contain the built-in image, because every worker creates that itself. The file is verified before it gets its name.";
  static override examples = ["<%= config.bin %> vm export db db.vm"];
  static override args = {
    vm: vmArgument,
    file: Args.string({ required: true, description: "File to write." }),
  };
  static override flags = { replace: Flags.boolean({ description: "Overwrite an existing file." }) };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmExport);
    const options = { vm: args.vm, path: args.file, replace: flags.replace, withImage: true };
    await this.print(flags, vmBackedUp(await backUpVm(this.daemon(flags), options)));
  }
}
