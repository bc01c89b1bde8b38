import { bootFlag, stopFlags, vmArgument, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { startWaitMs, waitForVm } from "../../../client/vms/vm-wait.ts";
import { killWarnings } from "../../../client/vms/stop-time.ts";
import { graceNotes } from "../../work/vms/stop-grace.ts";

export default class VmRestart extends DaemonCommand {
  static override summary = "Restart a VM.";
  static override description =
    "Asks the guest to shut down, and ends it by force after its --stop-timeout. --timeout ends only the wait of this command. A VM that does not run is started.";
  static override examples = [
    "<%= config.bin %> vm restart web --wait",
    "<%= config.bin %> vm restart web --force --wait",
  ];
  static override args = { name: vmArgument };
  static override flags = { ...stopFlags, boot: bootFlag, wait: waitFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmRestart);
    const { name } = args;
    const { force, grace: graceMs = 0, boot = "", wait } = flags;
    const daemon = this.daemon(flags);
    const changed = await daemon.write((client, request, options) =>
      client.vm.restart({ request, name, force, graceMs, boot }, options),
    );
    if (!wait) return this.print(flags, vmChanged(name, "will be restarted", changed));
    const seen = await waitForVm(this.waitingDaemon(flags, startWaitMs()), name, "running", changed);
    const notes = graceNotes(killWarnings([seen.vm], changed.index), graceMs);
    await this.print(flags, { ...vmChanged(name, "restarted", seen), notes });
  }
}
