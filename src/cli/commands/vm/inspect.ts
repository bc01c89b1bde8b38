import { vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmInspected } from "../../views/vms/vm-view.ts";

export default class VmInspect extends DaemonCommand {
  static override summary = "Show all details of a VM: desired and observed state, placement, process, files, history.";
  static override description =
    "Details of the process come from the worker of the VM. If the worker does not answer, they are missing.";
  static override examples = ["<%= config.bin %> vm inspect web", "<%= config.bin %> vm inspect web --json"];
  static override args = { name: vmArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmInspect);
    const { name } = args;
    await this.print(
      flags,
      vmInspected(await this.daemon(flags).read((daemon, options) => daemon.vm.inspect({ name }, options))),
    );
  }
}
