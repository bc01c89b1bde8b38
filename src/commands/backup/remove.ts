import { scheduleArgument } from "../../cli/flags/backup-flags.ts";
import { DaemonCommand } from "../../cli/session/command.ts";

export default class BackupRemove extends DaemonCommand {
  static override summary = "Remove a schedule. Its files stay.";
  static override description =
    "The cluster forgets the key of an encrypted schedule. Make sure that you have its recovery key.";
  static override examples = ["<%= config.bin %> backup remove nightly"];
  static override args = { name: scheduleArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(BackupRemove);
    const { name } = args;
    const { index, schedule } = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.removeSchedule({ request, name }, options),
    );
    const notes =
      schedule?.encrypt === true
        ? [`the cluster has forgotten the key ${schedule.keyId}; a restore needs --key-file with its recovery key`]
        : [];
    await this.print(flags, { json: { name, index }, notes, text: () => `schedule ${name} removed; its files stay` });
  }
}
