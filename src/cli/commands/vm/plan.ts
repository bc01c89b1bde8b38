import { exitStatus } from "../../../base/errors.ts";
import { vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmPlanned } from "../../views/vms/vm-plan.ts";
import { installerWarnings } from "../../../client/vms/installer-disks.ts";
import { catalogueRowOf, plannedVm } from "../../../client/importers/catalogue-vm.ts";
import VmCreate, { specOf } from "./create.ts";

const { start: _start, wait: _wait, ...specFlags } = VmCreate.flags;

export default class VmPlan extends DaemonCommand {
  static override summary = "Show where a VM would be placed, and why not on other workers. Changes nothing.";
  static override description =
    "Takes the flags of `vm create`. The exit status is 0 if the VM fits without a change to other VMs, and 1 otherwise.";
  static override examples = [
    "<%= config.bin %> vm plan web --memory 2GiB --spread zone",
    "<%= config.bin %> vm plan db --apart app=db --json",
  ];
  static override args = { name: vmArgument };
  static override flags = specFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmPlan);
    const given = specOf(args.name, { ...flags, start: true });
    const row = catalogueRowOf(flags);
    const spec = row === undefined ? given : await plannedVm(this.daemon(flags), row, given);
    const { answer, fits } = vmPlanned(
      args.name,
      await this.daemon(flags).read((daemon, options) => daemon.vm.plan(spec, options)),
    );
    for (const warning of await installerWarnings(this.daemon(flags), [spec])) this.notify(warning);
    await this.print(flags, answer);
    if (!fits) this.exit(exitStatus.failed);
  }
}
