import { stopFlags, vmArgument, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { notifyIfUnchanged, waitForVm } from "../../../client/vms/vm-wait.ts";
import { graceNotes } from "../../work/vms/stop-grace.ts";
import { killWarnings } from "../../../client/vms/stop-time.ts";

export default class VmStop extends DaemonCommand {
  static override summary = "Stop a VM: ask the guest to shut down, and end it by force after the grace period.";
  static override description =
    "The guest has the time of its --stop-timeout. --timeout ends only the wait of this command. With --force, a graceful stop that is under way becomes a forced one.";
  static override examples = [
    "<%= config.bin %> vm stop web --grace 30s",
    "<%= config.bin %> vm stop web --force --wait",
  ];
  static override args = { name: vmArgument };
  static override flags = { ...stopFlags, wait: waitFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmStop);
    const { name } = args;
    const { force, grace: graceMs = 0, wait } = flags;
    const daemon = this.daemon(flags);
    const changed = await daemon.write((client, request, options) =>
      client.vm.stop({ request, name, force, graceMs }, options),
    );
    const isUnchanged = notifyIfUnchanged(daemon, name, changed);
    if (!wait) return this.print(flags, vmChanged(name, isUnchanged ? "is stopped" : "will stop", changed));
    const seen = await waitForVm(daemon, name, "stopped", changed);
    const notes = graceNotes(force ? [] : killWarnings([seen.vm], changed.index), graceMs);
    await this.print(flags, { ...vmChanged(name, isUnchanged ? "is stopped" : "stopped", seen), notes });
  }
}
