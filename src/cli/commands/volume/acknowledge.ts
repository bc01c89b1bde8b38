import { vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { damageText } from "../../../client/disks/damage-text.ts";

export default class VolumeAcknowledge extends DaemonCommand {
  static override summary = "End the warnings about the damaged disk of a VM.";
  static override description =
    "Use it after you have checked the data of the VM. The snapshots with the other versions stay, with one exception: a worker that has no free space for the resync after a scrub deletes the version of its copy. Damage that is found again is reported again.";
  static override examples = ["<%= config.bin %> volume acknowledge db"];
  static override args = { vm: vmArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeAcknowledge);
    const { vm } = args;
    const { index, damages } = await this.daemon(flags).write((daemon, request, options) =>
      daemon.vm.acknowledgeDamage({ request, name: vm }, options),
    );
    await this.print(flags, {
      json: { vm, damages, index },
      notes: damages.map(damageText),
      text: () => (damages.length === 0 ? `no damage of VM ${vm} is known` : `the damage of VM ${vm} is acknowledged`),
    });
  }
}
