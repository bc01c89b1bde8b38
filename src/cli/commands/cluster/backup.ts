import { Args, Flags } from "@oclif/core";
import { writeBackup } from "../../../client/backup/backup-file.ts";
import { encryptFlags } from "../../../client/settings/backup-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { backedUp } from "../../views/disks/archive-view.ts";

export default class ClusterBackup extends DaemonCommand {
  static override summary = "Write the replicated state to a file.";
  static override description =
    "The file contains the replicated state with the key-value data of all shards and a checksum, including all writes that were acknowledged before. Only you can read it, since values may be secrets. Only with --key-file does it have the keys of encrypted schedules, and the credentials for S3, Ceph, mail, webhooks and OIDC. It contains no disks of VMs: `vm backup --all` writes them.";
  static override examples = [
    "<%= config.bin %> cluster backup monday.backup",
    "<%= config.bin %> cluster backup last.backup --stale",
  ];
  static override args = { file: Args.string({ required: true, description: "The file to write." }) };
  static override flags = {
    stale: Flags.boolean({
      description:
        "Back up the state that this daemon has applied. This works without a quorum, if one member of each shard answers.",
    }),
    replace: Flags.boolean({ description: "Overwrite an existing file." }),
    ...encryptFlags,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterBackup);
    const key = flags["key-file"];
    const chunks = this.daemon(flags).stream((daemon, options) =>
      daemon.cluster.backup({ read: { consistent: !flags.stale }, withKeys: key !== undefined }, options),
    );
    await this.print(flags, backedUp(args.file, await writeBackup(args.file, chunks, flags.replace, key), key?.id));
  }
}
