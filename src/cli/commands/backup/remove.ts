import { scheduleArgument } from "../../../client/settings/backup-flags.ts";
import { listBackups } from "../../../client/backups/backup-list.ts";
import { lockEndNotes } from "../../../client/backups/schedule-notes.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";

export default class BackupRemove extends DaemonCommand {
  static override summary = "Remove a schedule. Its files stay.";
  static override description =
    "The cluster forgets the key of an encrypted schedule. Make sure that you have its recovery key. Asks for that at a terminal; scripts need --yes.";
  static override examples = ["<%= config.bin %> backup remove nightly"];
  static override args = { name: scheduleArgument };
  static override flags = { yes: yesFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(BackupRemove);
    const { name } = args;
    const { schedules, backups } = await listBackups(this.daemon(flags), {
      read: { consistent: true },
      prefix: `${name}/`,
    });
    const { encrypt = false, lacksKey = false, keyId } = schedules.find((one) => one.name === name) ?? {};
    const hasKey = encrypt && !lacksKey;
    const question = `The cluster forgets the key ${keyId}. Without its recovery key, no backup of schedule ${name} can be restored.`;
    if (hasKey) await confirmAtTerminal(flags, name, question);
    const forgetsKey = flags.yes || (hasKey && process.stdin.isTTY === true);
    const { index, schedule } = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.removeSchedule({ request, name, forgetsKey }, options),
    );
    const keyNotes =
      schedule?.encrypt === true
        ? [`the cluster has forgotten the key ${schedule.keyId}; a restore needs --key-file with its recovery key`]
        : [];
    const notes = [...keyNotes, ...lockEndNotes(backups, schedule?.zone ?? "UTC")];
    await this.print(flags, { json: { name, index }, notes, text: () => `schedule ${name} removed; its files stay` });
  }
}
