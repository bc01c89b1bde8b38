import { Args } from "@oclif/core";
import { atFlag, fromFlags, scheduleFlag, sourceFlag } from "../../cli/flags/backup-flags.ts";
import { parseName } from "../../cli/flags/name.ts";
import { restoreFlags } from "../../cli/flags/restore-flags.ts";
import { DaemonCommand } from "../../cli/session/command.ts";
import { vmChanged } from "../../cli/views/vm-view.ts";
import { lookUpVm } from "../../backup/backup-lookup.ts";
import { createFromArchive } from "../../backup/vm-restore.ts";
import { startWaitMs } from "../../cli/work/vm-wait.ts";

export default class VmRestore extends DaemonCommand {
  static override summary = "Create a VM from a backup.";
  static override description =
    "The new VM has the settings and the disk of the backup. It does not start unless --start is given, so that it does not disturb the original. Its image must be in the cluster, unless a schedule has written the backup. An incremental backup needs the files on which it builds, in the same directory. With --at or --from, the argument is the name of a VM, and the command finds its scheduled backup; this machine must reach the target.";
  static override examples = [
    "<%= config.bin %> vm restore db.vmbackup --name db-monday",
    "<%= config.bin %> vm restore db.vmbackup --name db-monday --no-publish --start --wait",
    "<%= config.bin %> vm restore db --at yesterday --name db-yesterday",
    "<%= config.bin %> vm restore db --from /mnt/backups",
  ];
  static override args = {
    file: Args.string({ required: true, description: "File of `vm backup`; with --at or --from, the name of a VM." }),
  };
  static override flags = { ...restoreFlags, at: atFlag, schedule: scheduleFlag, source: sourceFlag, ...fromFlags };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmRestore);
    const waiting = () => this.waitingDaemon(flags, startWaitMs());
    const daemon = this.daemon(flags);
    const isSearch = (flags.at ?? flags.from ?? flags.schedule ?? flags.source ?? flags.endpoint) !== undefined;
    const found = isSearch ? await lookUpVm(daemon, parseName(args.file, "VM"), flags) : undefined;
    const wanted = { ...flags, name: flags.name ?? found?.vm };
    const { name, created } = await createFromArchive(daemon, waiting, found?.file ?? args.file, wanted, found?.store);
    await this.print(flags, vmChanged(name, "restored", created));
  }
}
