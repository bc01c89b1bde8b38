import { Flags } from "@oclif/core";
import { consistentFlag } from "../../flags/arguments.ts";
import { fromFlags, scheduleFlag } from "../../../client/settings/backup-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { backupList, fileList } from "../../views/disks/schedule-view.ts";
import { findBackups, noSchedule } from "../../../client/backup/backup-search.ts";
import { withBrokenChains } from "../../../client/backup/broken-chains.ts";
import { withHeads } from "../../../client/backup/file-heads.ts";
import { withChainLocks } from "../../../client/backup/chain-locks.ts";
import { searchByCluster, usesCluster } from "../../../client/backup/cluster-restore.ts";
import { listBackups } from "../../../client/backups/backup-list.ts";

export default class BackupList extends DaemonCommand {
  static override summary = "List the schedules, and the last good backup of each VM.";
  static override description =
    "With --files, it lists all backups in the targets, which this machine must reach; for a user of projects, the workers read them. With --from, it needs no cluster.";
  static override examples = [
    "<%= config.bin %> backup list",
    "<%= config.bin %> backup list --files",
    "<%= config.bin %> backup list --from /mnt/backups",
  ];
  static override flags = {
    files: Flags.boolean({ description: "List the files in the targets." }),
    schedule: scheduleFlag,
    ...fromFlags,
    consistent: consistentFlag,
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(BackupList);
    const { schedule, consistent } = flags;
    if (flags.files && flags.from === undefined && (await usesCluster(this.daemon(flags), flags))) {
      const { files, failures } = await searchByCluster(this.daemon(flags), flags);
      if (failures.length > 0) throw failures[0];
      return this.print(flags, fileList(files));
    }
    if (flags.files || flags.from !== undefined) {
      const files = await withHeads(await findBackups(() => this.daemon(flags), flags));
      return this.print(flags, fileList(await withChainLocks(withBrokenChains(files))));
    }
    const prefix = schedule === undefined ? "" : `${schedule}/`;
    const listed = await listBackups(this.daemon(flags), { read: { consistent }, prefix });
    const schedules = listed.schedules.filter(({ name }) => name === (schedule ?? name));
    if (schedule !== undefined && schedules.length === 0) throw noSchedule(schedule);
    await this.print(flags, backupList({ ...listed, schedules }));
  }
}
