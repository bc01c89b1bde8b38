import { Flags } from "@oclif/core";
import { vmArgument } from "../../flags/arguments.ts";
import { volumeFlag } from "../../../client/settings/new-disk.ts";
import { diskBounds, formatMebibytes, parseMebibytes } from "../../../client/values/size.ts";
import { DaemonCommand } from "../../session/command.ts";

export default class VmResize extends DaemonCommand {
  static override summary = "Enlarge the disk of a VM, also while it runs.";
  static override description =
    "The guest sees the new size at once; enlarge its partitions and file systems there. A disk that has another one behind it becomes larger at the next start of the VM, for which its content is copied. Disks cannot become smaller.";
  static override examples = ["<%= config.bin %> vm resize db --disk 20GiB"];
  static override args = { name: vmArgument };
  static override flags = {
    volume: volumeFlag,
    disk: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, { ...diskBounds, least: 1 }) })({
      required: true,
      description: "New size in MiB.",
      helpValue: "SIZE",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmResize);
    const { name } = args;
    const { disk: diskMib, volume: disk } = flags;
    const resized = await this.daemon(flags).write((daemon, request, options) =>
      daemon.vm.growDisk({ request, name, diskMib, disk }, options),
    );
    const { index, changed, waitsFor } = resized;
    await this.print(flags, {
      json: { name, diskMib: resized.diskMib, changed, waitsFor: waitsFor || null, index },
      notes:
        waitsFor === "" ? [] : [`the guest gets the new size at the latest when VM ${name} starts again: ${waitsFor}`],
      text: () => `${disk ? `disk ${disk}` : "the disk"} of VM ${name} has ${formatMebibytes(resized.diskMib)}`,
    });
  }
}
