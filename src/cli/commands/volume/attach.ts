import { diskArgument, vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { diskChanged } from "../../views/disks/volume-view.ts";

export default class VolumeAttach extends DaemonCommand {
  static override summary = "Attach a detached disk to its VM again.";
  static override description =
    "The guest finds it as /dev/disk/by-id/virtio-NAME, with its former content. A microVM gets it at its next start.";
  static override examples = ["<%= config.bin %> volume attach db data"];
  static override args = { vm: vmArgument, name: diskArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeAttach);
    const { vm, name: disk } = args;
    const changed = await this.daemon(flags).write((daemon, request, options) =>
      daemon.vm.attachVolume({ request, vm, disk }, options),
    );
    await this.print(flags, diskChanged(vm, disk, "attached", changed));
  }
}
