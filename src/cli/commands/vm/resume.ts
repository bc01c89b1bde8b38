import { vmArgument, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { changeVm } from "../../../client/vms/vm-wait.ts";

export default class VmResume extends DaemonCommand {
  static override summary = "Resume a paused VM.";
  static override examples = ["<%= config.bin %> vm resume web --wait"];
  static override args = { name: vmArgument };
  static override flags = { wait: waitFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmResume);
    const { name } = args;
    const { wait } = flags;
    const seen = await changeVm(this.daemon(flags), name, wait ? "running" : null, (client, request, options) =>
      client.vm.resume({ request, name }, options),
    );
    const done = wait ? "resumed" : "will be resumed";
    await this.print(flags, vmChanged(name, seen.isUnchanged ? "is running" : done, seen));
  }
}
