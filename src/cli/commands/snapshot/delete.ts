import { existingSnapshotArguments } from "../../flags/snapshot-arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { changeSnapshot } from "../../../client/snapshots/snapshot-change.ts";

export default class SnapshotDelete extends DaemonCommand {
  static override summary = "Delete a snapshot of a VM.";
  static override description =
    "The disk of the VM does not change. Asks for confirmation at a terminal, not in scripts.";
  static override examples = ["<%= config.bin %> snapshot delete db before-upgrade"];
  static override args = existingSnapshotArguments;
  static override flags = { yes: yesFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(SnapshotDelete);
    const { vm, snapshot } = args;
    await confirmAtTerminal(flags, snapshot, `Snapshot ${snapshot} of VM ${vm} is deleted.`);
    await changeSnapshot(this.daemon(flags), { name: vm, snapshot, action: "delete" });
    await this.print(flags, {
      json: { vm, snapshot, deleted: true },
      text: () => `snapshot ${snapshot} of VM ${vm} deleted`,
    });
  }
}
