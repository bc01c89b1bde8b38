import { Args } from "@oclif/core";
import { atFlag, fromFlags, parseBackupTime, scheduleFlag } from "../../cli/flags/backup-flags.ts";
import { completes } from "../../cli/flags/completes.ts";
import { parseName } from "../../cli/flags/name.ts";
import { DaemonCommand } from "../../cli/session/command.ts";
import { backupTested, chosenLine } from "../../backup/schedule-view.ts";
import { backupAt, findBackups } from "../../backup/backup-search.ts";
import { randomVm, testBackup } from "../../backup/backup-test.ts";

export default class BackupTest extends DaemonCommand {
  static override summary = "Restore a VM from its latest backup, wait until it is up, and delete it.";
  static override description =
    "The copy has another name, and no network, published port, shared folder or device. So it does not disturb the original. This machine must reach the target.";
  static override examples = ["<%= config.bin %> backup test", "<%= config.bin %> backup test db --at yesterday"];
  static override args = {
    vm: completes("vm", Args.string({ description: "Name of the VM. [default: a random one]" })),
  };
  static override flags = { at: atFlag, schedule: scheduleFlag, ...fromFlags };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(BackupTest);
    const named = args.vm === undefined ? undefined : parseName(args.vm, "VM");
    const daemon = this.daemon(flags);
    const files = await findBackups(() => daemon, flags);
    const found = backupAt(files, named ?? (await randomVm(daemon, files)), flags.at ?? parseBackupTime("latest"));
    this.notify(chosenLine(found));
    const cleaning = this.connect(flags.addr);
    const sessions = { daemon, cleaning, waiting: (defaultMs: number) => this.waitingDaemon(flags, defaultMs) };
    await this.print(flags, backupTested(await testBackup(sessions, found).finally(() => cleaning.close())));
  }
}
