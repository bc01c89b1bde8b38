import { diskArgument, vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { diskChanged } from "../../views/disks/volume-view.ts";

export default class VolumeDelete extends DaemonCommand {
  static override summary = "Delete a detached disk of a VM.";
  static override description =
    "Its content is lost, except in backups, in copies that former workers keep, and in snapshots: `snapshot restore` brings the disk back. Asks for confirmation at a terminal, not in scripts.";
  static override examples = ["<%= config.bin %> volume delete db data"];
  static override args = { vm: vmArgument, name: diskArgument };
  static override flags = { yes: yesFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeDelete);
    const { vm, name: disk } = args;
    await confirmAtTerminal(flags, disk, `The disk ${disk} of VM ${vm} is deleted with its content.`);
    const changed = await this.daemon(flags).write((daemon, request, options) =>
      daemon.vm.deleteVolume({ request, vm, disk }, options),
    );
    await this.print(flags, diskChanged(vm, disk, "deleted", changed));
  }
}
