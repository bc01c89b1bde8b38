import { scheduleArgument } from "../../cli/flags/backup-flags.ts";
import { DaemonCommand } from "../../cli/session/command.ts";

export default class BackupRemove extends DaemonCommand {
  static override summary = "Remove a schedule. Its files stay.";
  static override examples = ["<%= config.bin %> backup remove nightly"];
  static override args = { name: scheduleArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(BackupRemove);
    const { name } = args;
    const { index } = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.removeSchedule({ request, name }, options),
    );
    await this.print(flags, { json: { name, index }, text: () => `schedule ${name} removed; its files stay` });
  }
}
