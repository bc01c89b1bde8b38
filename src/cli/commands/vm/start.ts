import { Flags } from "@oclif/core";
import { bootFlag, vmArgument, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { damageWarning } from "../../../client/disks/damage-text.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { detailsIn } from "../../../client/vms/vm-details.ts";
import { notifyIfUnchanged, startWaitMs, waitForVm } from "../../../client/vms/vm-wait.ts";
import type { DiskDamage } from "../../../transport/messages.generated.ts";

export default class VmStart extends DaemonCommand {
  static override summary = "Start a VM.";
  static override examples = ["<%= config.bin %> vm start web", "<%= config.bin %> vm start web --wait --timeout 2m"];
  static override args = { name: vmArgument };
  static override flags = {
    "accept-data-loss": Flags.boolean({
      description:
        "If the worker that has the disk does not answer, start the VM on another one: from the newest copy that can be reached. If none can, it starts with an empty disk. If the disk is damaged and no copy is in sync, start the VM with what is left.",
    }),
    from: Flags.string({
      description:
        "The worker of the copy from which the VM starts. Needed if it is not known which copy is the newest.",
      helpValue: "WORKER",
      dependsOn: ["accept-data-loss"],
    }),
    boot: bootFlag,
    wait: waitFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmStart);
    const { name } = args;
    const daemon = this.daemon(flags);
    const { from = "", boot = "" } = flags;
    const changed = await daemon.write((client, request, options) =>
      client.vm.start({ request, name, acceptDataLoss: flags["accept-data-loss"], from, boot }, options),
    );
    const isUnchanged = notifyIfUnchanged(daemon, name, changed);
    // Print which copy the VM starts from before waiting, because the wait may fail.
    if (changed.dataNote !== "") this.notify(changed.dataNote);
    const result = flags.wait
      ? await waitForVm(this.waitingDaemon(flags, startWaitMs()), name, "running", changed)
      : changed;
    // A VM whose file is damaged starts from its replica.
    const details = result.vm === null ? null : detailsIn<{ damages?: readonly DiskDamage[] }>(result.vm);
    for (const damage of details?.damages ?? []) this.notify(damageWarning(damage));
    const done = flags.wait ? "started" : "will start";
    await this.print(flags, vmChanged(name, isUnchanged ? "is running" : done, result));
  }
}
