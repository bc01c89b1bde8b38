import { Flags } from "@oclif/core";
import { planPrune } from "../../../client/backup/backup-prune.ts";
import { pruned } from "../../views/disks/schedule-view.ts";
import { decryptFlags, keepFlag, scheduleArgument } from "../../../client/settings/backup-flags.ts";
import { parseName } from "../../../client/values/name.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, confirmByTyping, inCluster, yesFlag } from "../../terminal/confirm.ts";
import { plain } from "../../terminal/paint.ts";
import { Progress } from "../../terminal/progress.ts";

export default class BackupPrune extends DaemonCommand {
  static override summary = "Delete the backups that are outside the retention of a schedule.";
  static override description =
    "The newest backup of each VM stays, and is verified before older ones are deleted. Base files of retained incremental backups stay, as do the files of other schedules and clusters. Asks for confirmation at a terminal; with --deleted, scripts need --yes. This machine must reach the target.";
  static override examples = [
    "<%= config.bin %> backup prune nightly --dry-run",
    "<%= config.bin %> backup prune nightly --keep 3",
    "<%= config.bin %> backup prune nightly --deleted --vm old-db",
  ];
  static override args = { name: scheduleArgument };
  static override flags = {
    keep: keepFlag({
      description: "Retention for this run, as for `backup schedule`. [default: that of the schedule]",
    }),
    deleted: Flags.boolean({
      description:
        "Also delete all backups of VMs that have been deleted. If a living VM was restored from them, or has the same name, they stay unless --vm names them.",
    }),
    vm: Flags.custom<string>({ parse: async (text) => parseName(text, "VM") })({
      description: "Only the backups of this VM, and of deleted VMs that had its name.",
      helpValue: "NAME",
    }),
    "dry-run": Flags.boolean({ description: "Only show what would be deleted." }),
    ...decryptFlags,
    yes: yesFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(BackupPrune);
    const { keep, deleted = false, vm, "key-file": key } = flags;
    const plan = await planPrune(this.daemon(flags), { schedule: args.name, keep, deleted, vm, key }, new Progress());
    if (flags["dry-run"]) return this.print(flags, pruned(plan, false));
    if (plan.files.length > 0 && !flags.yes) {
      const question = `this cannot be undone:\n${pruned(plan, false).text(plain)}\n`;
      await (deleted
        ? confirmByTyping("prune", inCluster(flags, question))
        : confirmAtTerminal(flags, "prune", question));
    }
    await this.print(flags, pruned(await plan.run(), true));
  }
}
