import { Flags } from "@oclif/core";
import { vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { awaitVm, startWaitMs, vmGoals } from "../../../client/vms/vm-wait.ts";

export default class VmWait extends DaemonCommand {
  static override summary = "Wait until a VM is in a state.";
  static override description =
    "`stopped` includes VMs that failed. The exit status is 5 if the state is not reached in time, and 1 if the VM ended instead.";
  static override examples = [
    "<%= config.bin %> vm wait web --for running --timeout 2m",
    "<%= config.bin %> vm wait web --for gone",
  ];
  static override args = { name: vmArgument };
  static override flags = {
    for: Flags.option({ options: vmGoals })({ description: "The state.", default: "running" }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmWait);
    const goal = flags.for;
    const daemon = goal === "running" ? this.waitingDaemon(flags, startWaitMs()) : this.daemon(flags);
    await this.print(flags, vmChanged(args.name, `is ${goal}`, await awaitVm(daemon, args.name, goal)));
  }
}
