import { Args, Flags } from "@oclif/core";
import { nodeArgument } from "../../flags/arguments.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";
import { parseName } from "../../../client/values/name.ts";
import { DaemonCommand } from "../../session/command.ts";

export default class VolumeImport extends DaemonCommand {
  static override summary = "Create a VM with a disk of a former member or of another cluster.";
  static override description =
    "After `join --keep-disks`, `volume list` shows such disks as unknown: their VMs were created or enlarged in writes that a recovery has lost, or were deleted meanwhile. `pool add` names those in a pool. The VM gets its former settings, and is stopped.";
  static override examples = [
    "<%= config.bin %> volume import db n4",
    "<%= config.bin %> volume import db n4 --as db2",
  ];
  static override args = {
    disk: Args.string({
      required: true,
      description: "The name that the VM had, or the uuid or the path of the disk.",
    }),
    node: nodeArgument({ required: true, description: "The worker that has the disk, by name or id." }),
  };
  static override flags = {
    as: Flags.custom<string>({ parse: async (text) => parseName(text, "VM") })({
      description: "Name of the new VM. [default: the name that it had]",
      helpValue: "NAME",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeImport);
    const { disk, node } = args;
    const { index, vm } = await this.daemon(flags).write(
      (daemon, request, options) =>
        daemon.vm.importVolume({ request, vm: disk, node, newName: flags.as ?? "" }, options),
      { defaultMs: defaultWaitMs },
    );
    const name = vm?.name ?? flags.as ?? disk;
    await this.print(flags, {
      json: { vm: name, uuid: vm?.uuid ?? null, node, index },
      text: () => `VM ${name} is created on ${node} with its disk; \`blixard vm start ${name}\` starts it`,
    });
  }
}
