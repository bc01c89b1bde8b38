import { Args } from "@oclif/core";
import { vmArgument } from "../../flags/arguments.ts";
import { parseName } from "../../../client/values/name.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";

export default class VmRename extends DaemonCommand {
  static override summary = "Rename a stopped VM.";
  static override description =
    "The VM keeps its disk, snapshots and copies. A guest with cloud-init takes the new name as its host name at its next boot, unless the VM has a --hostname or was restored.";
  static override examples = ["<%= config.bin %> vm rename web www"];
  static override args = {
    name: vmArgument,
    to: Args.custom<string>({ parse: async (text) => parseName(text, "VM") })({
      required: true,
      description: "New name.",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmRename);
    const { name, to: newName } = args;
    const renamed = await this.daemon(flags).write((daemon, request, options) =>
      daemon.vm.rename({ request, name, newName }, options),
    );
    const notes = renamed.warnings.map((text) => `warning: ${text}`);
    await this.print(flags, { ...vmChanged(name, `renamed to ${newName}`, renamed), notes });
  }
}
