import { Flags } from "@oclif/core";
import { scheduleArgument } from "../../../client/settings/backup-flags.ts";
import { completes } from "../../../client/settings/completes.ts";
import { parseName } from "../../../client/values/name.ts";
import { DaemonCommand } from "../../session/command.ts";
import { emptyRunWarning, runEnded } from "../../views/disks/schedule-view.ts";
import { waitForRun } from "../../../client/backup/backup-wait.ts";
import { exitStatus } from "../../../base/errors.ts";

export default class BackupRun extends DaemonCommand {
  static override summary = "Run a backup schedule now.";
  static override description = "With --wait, the exit status is 1 if a backup has failed or is missing.";
  static override examples = [
    "<%= config.bin %> backup run nightly --wait",
    "<%= config.bin %> backup run nightly --vm db",
  ];
  static override args = { name: scheduleArgument };
  static override flags = {
    vm: completes(
      "vm",
      Flags.custom<string>({ parse: async (text) => parseName(text, "VM") })({
        description: "Back up only this VM of the schedule.",
        helpValue: "NAME",
      }),
    ),
    resume: Flags.boolean({
      description: "After `cluster restore`: let the schedule run at its times again. Only for admins.",
      exclusive: ["vm"],
    }),
    wait: Flags.boolean({ description: "Wait until the run has ended, however long that takes." }),
  };

  override async run(): Promise<number> {
    const { args, flags } = await this.parse(BackupRun);
    const { name } = args;
    const daemon = this.daemon(flags);
    const { index, runMs } = await daemon.write((client, request, options) =>
      client.cluster.runSchedule({ request, name, vm: flags.vm ?? "", resumes: flags.resume }, options),
    );
    if (!flags.wait) {
      const request = { read: { consistent: true }, prefix: `${name}/` };
      const { backups } = await daemon.read((client, options) => client.cluster.listBackups(request, options));
      const notes = backups.length === 0 ? [emptyRunWarning(name)] : [];
      await this.print(flags, {
        json: { name, index, runMs },
        text: () => `a run of schedule ${name} has begun`,
        notes,
      });
      return exitStatus.ok;
    }
    const ended = await waitForRun(daemon, name, flags.vm);
    await this.print(flags, runEnded(name, ended));
    return ended.backups.some(({ problem }) => problem !== "") ? exitStatus.failed : exitStatus.ok;
  }
}
