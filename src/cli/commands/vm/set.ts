import { Flags } from "@oclif/core";
import { vmArgument } from "../../flags/arguments.ts";
import { changeFlags, unsetFlag } from "../../../client/settings/change-flags.ts";
import { parseDiskSize, parseNewDisk } from "../../../client/settings/new-disk.ts";
import { DaemonCommand } from "../../session/command.ts";
import { setVm } from "../../../client/settings/vm-change.ts";
import { UserError } from "../../../base/errors.ts";
import { vmSet } from "../../views/vms/vm-settings-view.ts";

export default class VmSet extends DaemonCommand {
  static override summary = "Change settings of a VM.";
  static override description =
    "Takes the flags of `vm create`. Either all changes are made, or none. Changes to the hardware of a running VM, such as CPUs, memory, ports and networks, apply at its next start; other changes apply immediately. The command lists the pending changes.";
  static override examples = [
    "<%= config.bin %> vm set db --cpus 4 --memory 8GiB --disk 40GiB",
    "<%= config.bin %> vm set web --label app=web --label tier=front --restart always",
    "<%= config.bin %> vm set web --publish 8080:80 --publish 8443:443 --health http:80/ready",
    "<%= config.bin %> vm set db --volume logs=10GiB --network bridge=br1 --unset publish",
  ];
  static override args = { name: vmArgument };
  static override flags = {
    ...changeFlags,
    disk: Flags.custom<number>({ parse: async (text) => parseDiskSize(text) })({
      description: "Disk in MiB. A disk cannot become smaller.",
      helpValue: "SIZE",
    }),
    volume: Flags.string({
      description:
        "NAME=SIZE adds or enlarges an additional disk, and can be repeated. NAME alone chooses the disk that gets the size of --disk, for example root.",
      helpValue: "NAME[=SIZE]",
      multiple: true,
      multipleNonGreedy: true,
    }),
    unset: unsetFlag,
    "no-labels": Flags.boolean({ description: "Remove all labels.", exclusive: ["label"] }),
    eject: Flags.boolean({
      description: "Remove the ISO image from a stopped VM. From then on, it boots from its own disk only.",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmSet);
    const { disk: diskMib, eject, volume: volumes = [] } = flags;
    const [disk, ...more] = volumes.filter((text) => !text.includes("="));
    if (more.length > 0 || (disk !== undefined && diskMib === undefined))
      throw new UserError("INVALID_ARGUMENT", `--volume ${more[0] ?? disk} has no size`, {
        next: "Write --volume NAME=SIZE, or --volume NAME --disk SIZE for one disk.",
      });
    const volume = volumes.filter((text) => text.includes("=")).map(parseNewDisk);
    const given = {
      ...Object.fromEntries(Object.entries(flags).filter(([flag]) => flag in changeFlags)),
      ...(volume.length === 0 ? {} : { volume }),
    };
    const unset = [...(flags.unset ?? []), ...(flags["no-labels"] ? ["label"] : [])];
    const change = { given, unset, fields: { diskMib, disk, eject } };
    const { set, texts } = await setVm(this.daemon(flags), args.name, change);
    await this.print(flags, vmSet(args.name, set, texts));
  }
}
