import { snapshotArguments } from "../../flags/snapshot-arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { changeSnapshot } from "../../../client/snapshots/snapshot-change.ts";

export default class SnapshotCreate extends DaemonCommand {
  static override summary = "Take a snapshot of the disks of a running or stopped VM.";
  static override description =
    "The snapshot is a copy of the disk on the same worker. It does not protect from the loss of the worker: use `vm backup` for that.";
  static override examples = ["<%= config.bin %> snapshot create db before-upgrade"];
  static override args = snapshotArguments;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(SnapshotCreate);
    const { vm, snapshot } = args;
    const change = { name: vm, snapshot, action: "create" } as const;
    const { frozen, warning } = await changeSnapshot(this.daemon(flags), change);
    await this.print(flags, {
      json: { vm, snapshot, frozen, warning },
      notes: warning === "" ? [] : [`VM ${vm}: ${warning}`],
      text: () => `snapshot ${snapshot} of VM ${vm} created`,
    });
  }
}
