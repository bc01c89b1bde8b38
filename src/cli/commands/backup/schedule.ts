import { scheduled } from "../../views/disks/schedule-view.ts";
import { scheduleArgument } from "../../../client/settings/backup-flags.ts";
import { scheduleFlags, scheduleRequestOf } from "../../../client/settings/schedule-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { lockWarning, scheduleLosses } from "../../../client/backups/schedule-notes.ts";
import { listBackups } from "../../../client/backups/backup-list.ts";

export default class BackupSchedule extends DaemonCommand {
  static override summary = "Schedule daily backups.";
  static override description =
    "Each VM is backed up by the worker that has its disk. The files are in a folder of the target with the name of the schedule. For a schedule that exists, the command replaces all settings, but a schedule that is encrypted stays so, with its key, and one with a lock keeps it. It says what the schedule then ceases to back up or to test. That and --lock ask for confirmation at a terminal.";
  static override examples = [
    "<%= config.bin %> backup schedule nightly --vms all --at 02:00 --to /mnt/backups --keep 7d,4w,12m",
    "<%= config.bin %> backup schedule away --vms db,web --cluster --at 03:00 --to s3://backups --endpoint https://s3.example.org --encrypt --lock 30d",
    "<%= config.bin %> backup schedule shop --project shop --at 02:00 --to /mnt/shop",
    "<%= config.bin %> backup schedule large --vms all --at 01:00 --to /mnt/backups --parallel 4 --bandwidth 100MiB --test weekly",
  ];
  static override args = { name: scheduleArgument };
  static override flags = { ...scheduleFlags, yes: yesFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(BackupSchedule);
    const { name } = args;
    const daemon = this.daemon(flags);
    const key = flags["key-file"];
    // Throws for contradicting flags before the daemon is asked.
    scheduleRequestOf(flags);
    // No backup matches this prefix, so the answer contains only the schedules.
    const { schedules } = await listBackups(daemon, { read: { consistent: true }, prefix: "/" });
    const present = schedules.find((one) => one.name === name);
    // If an earlier release derived a different key from the same key file, pick the key that the schedule uses.
    const wanted = scheduleRequestOf({ ...flags, "key-file": key?.isAmbiguous ? key.matching(present?.keyId) : key });
    const losses = scheduleLosses(name, present, wanted.schedule);
    const lock = flags.lock && wanted.schedule.endpoint !== "" ? [lockWarning(flags.lock)] : [];
    if (losses.length + lock.length > 0) await confirmAtTerminal(flags, name, `${[...losses, ...lock].join("; ")}.`);
    for (const loss of losses) this.notify(`warning: ${loss}`);
    const answer = await daemon.write((client, request, options) =>
      client.cluster.setSchedule({ request, name, ...wanted }, options),
    );
    await this.print(flags, scheduled(name, answer, wanted.recoveryKey !== ""));
  }
}
