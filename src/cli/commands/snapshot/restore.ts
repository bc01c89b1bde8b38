import { existingSnapshotArguments } from "../../flags/snapshot-arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { changeSnapshot, effectsOfRollback } from "../../../client/snapshots/snapshot-change.ts";
import { formerContentNote } from "../../../client/snapshots/former-content.ts";

export default class SnapshotRestore extends DaemonCommand {
  static override summary = "Roll the disks of a stopped VM back to a snapshot.";
  static override description =
    "The snapshot may be on another worker. Disks that were deleted since the snapshot come back, and newer disks keep their content. The former content becomes a snapshot of its own, which you can delete. Asks for confirmation at a terminal, not in scripts.";
  static override examples = ["<%= config.bin %> snapshot restore db before-upgrade"];
  static override args = existingSnapshotArguments;
  static override flags = { yes: yesFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(SnapshotRestore);
    const { vm, snapshot } = args;
    const daemon = this.daemon(flags);
    const effects = await effectsOfRollback(daemon, vm, snapshot);
    for (const effect of effects) this.notify(effect);
    await confirmAtTerminal(flags, vm, `The disk of VM ${vm} gets the content of snapshot ${snapshot}.`);
    const { former, warning } = await changeSnapshot(daemon, { name: vm, snapshot, action: "restore" });
    const kept = former === "" ? formerContentNote(former) : `its former content is in ${former}`;
    await this.print(flags, {
      json: { vm, snapshot, former },
      notes: warning === "" ? [] : [`VM ${vm}: ${warning}`],
      text: () => `the disk of VM ${vm} has the content of snapshot ${snapshot}; ${kept}`,
    });
  }
}
