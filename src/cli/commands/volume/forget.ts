import { nodeArgument, vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { forgetCopy } from "../../../client/disks/copy-forgetting.ts";

export default class VolumeForget extends DaemonCommand {
  static override summary = "Delete a copy of the disk of a VM that a worker keeps.";
  static override description =
    "The disk of the VM itself stays: only `vm delete` deletes it. Its snapshots on this worker first move to the worker of the VM; if they cannot, the copy stays. If the worker has none and does not answer now, it deletes the copy when it returns. Asks for confirmation at a terminal, not in scripts.";
  static override examples = ["<%= config.bin %> volume forget db n1"];
  static override args = {
    vm: vmArgument,
    worker: nodeArgument({ required: true, description: "The worker that keeps the copy." }),
  };
  static override flags = { yes: yesFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VolumeForget);
    const { vm, worker } = args;
    await confirmAtTerminal(flags, vm, `The copy of the disk of VM ${vm} on worker ${worker} is deleted.`);
    const { index, moved } = await forgetCopy(this.daemon(flags), vm, worker);
    await this.print(flags, {
      json: { vm, worker, index },
      notes: moved.length === 0 ? [] : [`these snapshots have moved to the worker of VM ${vm}: ${moved.join(", ")}`],
      text: () => `worker ${worker} deletes its copy of the disk of VM ${vm}`,
    });
  }
}
