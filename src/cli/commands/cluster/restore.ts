import { resolve } from "node:path";
import { Args, Flags } from "@oclif/core";
import { atFlag, decryptFlags, fromFlags, sourceFlag } from "../../../client/settings/backup-flags.ts";
import { accessOf } from "../../../client/backup/target-access.ts";
import { readBackup } from "../../../client/backup/backup-file.ts";
import { storeOfNamedFile } from "../../../client/backup/backup-search.ts";
import { unrenewedLockNotes } from "../../../client/backup/chain-locks.ts";
import { Progress } from "../../terminal/progress.ts";
import { LocalCommand, readAddress } from "../../session/command.ts";
import { parseName } from "../../../client/values/name.ts";
import { founded } from "../../views/cluster/recovery-view.ts";
import { lookUpState } from "../../../client/backup/backup-lookup.ts";
import { UserError } from "../../../base/errors.ts";

export default class ClusterRestore extends LocalCommand {
  static override summary = "Restore a cluster from a backup, with a new node as its only member.";
  static override description =
    "Works offline, into a new data directory. The cluster continues in a new epoch, which refuses members of the former epoch. It has the whole key-value store, and no shards. Its backup schedules rest until `backup run --resume`. A damaged file is refused before anything is written.";
  static override examples = [
    "<%= config.bin %> cluster restore monday.backup --data-dir ./r1 --id r1 --address 127.0.0.1:7100",
    "<%= config.bin %> cluster restore --from /mnt/backups --data-dir ./r1 --id r1 --address 127.0.0.1:7100",
  ];
  static override args = {
    file: Args.string({ description: "A backup of the state, also as s3://BUCKET/KEY. Not with --from." }),
  };
  static override flags = {
    "data-dir": Flags.string({ description: "Data directory of the new node.", required: true, helpValue: "DIR" }),
    id: Flags.custom<string>({ parse: async (text) => parseName(text, "node") })({
      description: "Name of the new node.",
      required: true,
      helpValue: "NAME",
    }),
    address: Flags.custom<string>({ parse: readAddress })({
      description: "Address that other nodes will use.",
      required: true,
      helpValue: "HOST:PORT",
    }),
    ...fromFlags,
    ...decryptFlags,
    at: atFlag,
    source: sourceFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterRestore);
    const { from, at, source } = flags;
    if (args.file === undefined ? from === undefined : (from ?? at ?? source) !== undefined)
      throw new UserError("INVALID_ARGUMENT", "name either a file or a target", {
        next: "Give `cluster restore FILE`, or `cluster restore --from TARGET` with or without --at.",
      });
    // Throws if S3 flags are given together with a local file.
    if (from === undefined) accessOf(args.file ?? "", flags);
    const found = from === undefined ? undefined : await lookUpState({ ...flags, from }, new Progress());
    const store = found?.store ?? (await storeOfNamedFile(args.file ?? "", flags));
    const { head, rows, shards } = await readBackup(found?.file ?? args.file ?? "", store);
    const { restoreIn } = await import("../../../daemon/host/offline.ts");
    const target = { dataDir: resolve(flags["data-dir"]), name: flags.id, address: flags.address };
    const lockNotes = await unrenewedLockNotes(found);
    const answer = founded(await restoreIn(target, head, rows, Date.now(), shards), "restored", null);
    await this.print(flags, { ...answer, notes: [...(answer.notes ?? []), ...lockNotes] });
  }
}
