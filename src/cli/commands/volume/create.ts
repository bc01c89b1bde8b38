import { Flags } from "@oclif/core";
import { diskArgument, vmArgument } from "../../flags/arguments.ts";
import { parseDiskSize } from "../../../client/settings/new-disk.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import { DaemonCommand } from "../../session/command.ts";

export default class VolumeCreate extends DaemonCommand {
  static override summary = "Create an additional disk (a volume) for a VM.";
  static override description =
    "A running VM with a disk image gets the disk at once, a microVM at its next start. The guest finds it as /dev/disk/by-id/virtio-NAME. The disk stays with the VM until `volume delete` or `vm delete`, and is part of its backups and snapshots.";
  static override examples = ["<%= config.bin %> volume create db data --size 20GiB"];
  static override args = {
    vm: vmArgument,
    name: diskArgument,
  };
  static override flags = {
    size: Flags.custom<number>({ parse: async (text) => parseDiskSize(text) })({
      required: true,
      description: "Size in MiB.",
      helpValue: "SIZE",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeCreate);
    const { vm, name } = args;
    const { size: diskMib } = flags;
    const { index, runs, waitsFor } = await this.daemon(flags).write((daemon, request, options) =>
      daemon.vm.createVolume({ request, vm, disk: { name, diskMib } }, options),
    );
    await this.print(flags, {
      json: { vm, name, diskMib, waitsForRestart: runs, waitsFor: waitsFor || null, index },
      notes: runs ? [`the guest does not have the disk yet: ${waitsFor}`] : [],
      text: () => `disk ${name} created for VM ${vm}: ${formatMebibytes(diskMib)}`,
    });
  }
}
