import { diskArgument, vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { diskChanged } from "../../views/disks/volume-view.ts";

export default class VolumeDetach extends DaemonCommand {
  static override summary = "Detach a disk from a VM, and keep its content.";
  static override description =
    "First unmount the disk in the guest. The command waits until the guest has released it. The disk stays with the VM, moves with it, and is in its backups, until `volume attach` gives it back or `volume delete` deletes it. A microVM loses the disk at its next start.";
  static override examples = ["<%= config.bin %> volume detach db data"];
  static override args = { vm: vmArgument, name: diskArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeDetach);
    const { vm, name: disk } = args;
    const changed = await this.daemon(flags).write((daemon, request, options) =>
      daemon.vm.detachVolume({ request, vm, disk }, options),
    );
    await this.print(flags, diskChanged(vm, disk, "detached", changed));
  }
}
