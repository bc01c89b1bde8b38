import { vmArgument, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { changeVm } from "../../../client/vms/vm-wait.ts";

export default class VmPause extends DaemonCommand {
  static override summary = "Pause a VM. Its guest keeps its memory and does not run.";
  static override examples = ["<%= config.bin %> vm pause web --wait"];
  static override args = { name: vmArgument };
  static override flags = { wait: waitFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmPause);
    const { name } = args;
    const { wait } = flags;
    const seen = await changeVm(this.daemon(flags), name, wait ? "paused" : null, (client, request, options) =>
      client.vm.pause({ request, name }, options),
    );
    const done = wait ? "paused" : "will be paused";
    await this.print(flags, vmChanged(name, seen.isUnchanged ? "is paused" : done, seen));
  }
}
