import { consistentFlag, vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmStatus } from "../../views/vms/vm-view.ts";

export default class VmStatus extends DaemonCommand {
  static override summary = "Show a VM: desired and observed state, worker, reason for the placement.";
  static override examples = ["<%= config.bin %> vm status web"];
  static override args = { name: vmArgument };
  static override flags = { consistent: consistentFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmStatus);
    const { consistent } = flags;
    const vm = await this.daemon(flags).read((daemon, options) =>
      daemon.vm.get({ name: args.name, read: { consistent } }, options),
    );
    await this.print(flags, vmStatus(vm));
  }
}
