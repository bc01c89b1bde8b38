import { nodeArgument, vmArgument } from "../../cli/flags/arguments.ts";
import { DaemonCommand } from "../../cli/session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../cli/terminal/confirm.ts";
import { lossByForgetting, withLosses } from "../../client/snapshots/snapshot-loss.ts";

export default class VolumeForget extends DaemonCommand {
  static override summary = "Delete a copy of the disk of a VM that a worker keeps.";
  static override description =
    "The disk of the VM itself stays: only `vm delete` deletes it. Its snapshots on this worker are deleted as well; the command names them. If the worker does not answer now, it deletes the copy when it returns. Asks for confirmation at a terminal, not in scripts.";
  static override examples = ["<%= config.bin %> volume forget db n1"];
  static override args = {
    vm: vmArgument,
    worker: nodeArgument({ required: true, description: "The worker that keeps the copy." }),
  };
  static override flags = { yes: yesFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeForget);
    const { vm, worker } = args;
    const notes = await lossByForgetting(this.daemon(flags), vm, worker);
    const question = `The copy of the disk of VM ${vm} on worker ${worker} is deleted.`;
    await confirmAtTerminal(flags, vm, withLosses(question, notes));
    const { index } = await this.daemon(flags).write((daemon, request, options) =>
      daemon.vm.forgetVolume({ request, vm, node: worker }, options),
    );
    await this.print(flags, {
      json: { vm, worker, index },
      notes,
      text: () => `worker ${worker} deletes its copy of the disk of VM ${vm}`,
    });
  }
}
