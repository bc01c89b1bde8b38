import { Args } from "@oclif/core";
import { atFlag, decryptFlags, fromFlags, scheduleFlag, sourceFlag } from "../../../client/settings/backup-flags.ts";
import { completes } from "../../../client/settings/completes.ts";
import { parseName } from "../../../client/values/name.ts";
import { DaemonCommand } from "../../session/command.ts";
import { backupTested } from "../../views/disks/schedule-view.ts";
import { restoreByCluster, usesCluster } from "../../../client/backup/cluster-restore.ts";
import { lookUpByCluster, lookUpVm } from "../../../client/backup/backup-lookup.ts";
import { testBackup } from "../../../client/backup/backup-test.ts";

export default class BackupTest extends DaemonCommand {
  static override summary = "Restore a VM from its latest backup, wait until it is up, and delete it.";
  static override description =
    "The copy has another name, and no network, published port, shared folder or device. So it does not disturb the original. This machine must reach the target. For a user of projects, a worker makes the test, and the copy counts against the project.";
  static override examples = ["<%= config.bin %> backup test", "<%= config.bin %> backup test db --at yesterday"];
  static override args = {
    vm: completes("vm", Args.string({ description: "Name of the VM. [default: a random one]" })),
  };
  static override flags = { at: atFlag, schedule: scheduleFlag, source: sourceFlag, ...fromFlags, ...decryptFlags };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(BackupTest);
    const named = args.vm === undefined ? undefined : parseName(args.vm, "VM");
    const daemon = this.daemon(flags);
    if (await usesCluster(daemon, flags)) {
      const chosen = await lookUpByCluster(daemon, named, flags);
      const { name: copy, upAfterMs } = await restoreByCluster(daemon, chosen, { isTest: true });
      const { vm, file, takenMs } = chosen;
      return this.print(flags, backupTested({ vm, file, takenMs, copy, upAfterMs }));
    }
    const found = await lookUpVm(daemon, named, flags);
    const cleaning = this.connect(flags.addr);
    const sessions = { daemon, cleaning, waiting: (defaultMs: number) => this.waitingDaemon(flags, defaultMs) };
    await this.print(flags, backupTested(await testBackup(sessions, found).finally(() => cleaning.close())));
  }
}
