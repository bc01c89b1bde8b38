import { vmArgument, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { changeVm } from "../../../client/vms/vm-wait.ts";

export default class VmKill extends DaemonCommand {
  static override summary = "Power off a VM immediately, without a guest shutdown.";
  static override description =
    "The same as `vm stop --force`. Data that the guest has not written to its disk is lost.";
  static override examples = ["<%= config.bin %> vm kill web --wait"];
  static override args = { name: vmArgument };
  static override flags = { wait: waitFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmKill);
    const { name } = args;
    const { wait } = flags;
    const seen = await changeVm(this.daemon(flags), name, wait ? "stopped" : null, (client, request, options) =>
      client.vm.stop({ request, name, force: true }, options),
    );
    const done = wait ? "killed" : "will be killed";
    await this.print(flags, vmChanged(name, seen.isUnchanged ? "is stopped" : done, seen));
  }
}
