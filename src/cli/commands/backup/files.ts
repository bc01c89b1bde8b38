import { Args, Flags, type Interfaces } from "@oclif/core";
import { lookUpVm, lookUpVmInTarget } from "../../../client/backup/backup-lookup.ts";
import { storeOfNamedFile } from "../../../client/backup/backup-search.ts";
import { usesCluster } from "../../../client/backup/cluster-restore.ts";
import { directoryStore, type Draft } from "../../../client/backup/file-store.ts";
import type { BackupFiles as Files } from "../../../client/backup/files/backup-files.ts";
import { parseVolumePath, type VolumePath } from "../../../client/backup/files/volume-path.ts";
import { VmArchive } from "../../../client/backup/vm-archive.ts";
import { exitStatus, UserError } from "../../../base/errors.ts";
import { type CommonFlags, DaemonCommand } from "../../session/command.ts";
import type { Answer } from "../../terminal/answer.ts";
import { Progress } from "../../terminal/progress.ts";
import { entryList, filesPacked, volumeList } from "../../views/disks/backup-files-view.ts";
import { couldNameVm, namesVm } from "../../work/vms/restore-source.ts";
import { parseName } from "../../../client/values/name.ts";
import { atFlag, decryptFlags, fromFlags, scheduleFlag, sourceFlag } from "../../../client/settings/backup-flags.ts";
import { completes } from "../../../client/settings/completes.ts";
import { withScratch } from "../../../client/importers/scratch-directory.ts";

type FilesFlags = CommonFlags & Interfaces.InferredFlags<typeof BackupFiles.flags>;

interface Result {
  readonly answer: Answer;
  readonly isWhole: boolean;
}

export default class BackupFiles extends DaemonCommand {
  static override summary = "List the files in a backup of a VM, or write some of them into a tar archive.";
  static override description =
    "Without a path, it lists the volumes. It opens ext4, XFS, Btrfs, FAT and NTFS, also in LVM, in a temporary guest, and reads only the parts of the backup that it needs. This machine needs QEMU, and must reach the target. With --from or a file, it needs no cluster. The exit status is 1 if an entry cannot be read; the list or the archive then has all others.";
  static override examples = [
    "<%= config.bin %> backup files db --at yesterday",
    "<%= config.bin %> backup files db --at yesterday vg-root:/etc",
    "<%= config.bin %> backup files db --at yesterday vg-root:/etc --to etc.tar",
    "<%= config.bin %> backup files db.vmbackup root.1:/home/anna/notes.txt --to notes.tar",
  ];
  static override args = {
    vm: completes(
      "vm",
      Args.string({ required: true, description: "Name of the VM; or a backup file, also as s3://BUCKET/KEY." }),
    ),
    path: Args.custom<VolumePath>({ parse: async (text) => parseVolumePath(text) })({
      description: "VOLUME:/PATH of a directory or a file.",
    }),
  };
  static override flags = {
    to: Flags.string({ description: "Write the directory or the file into this tar archive.", helpValue: "FILE" }),
    replace: Flags.boolean({ description: "Replace the archive if it exists.", dependsOn: ["to"] }),
    sparse: Flags.boolean({
      description: "Keep the holes of files. The tar of BusyBox cannot unpack such an archive.",
      dependsOn: ["to"],
    }),
    at: atFlag,
    schedule: scheduleFlag,
    source: sourceFlag,
    ...fromFlags,
    ...decryptFlags,
  };

  override async run(): Promise<number> {
    const { args, flags } = await this.parse(BackupFiles);
    const { path } = args;
    const { to, replace = false } = flags;
    if (to === undefined)
      return this.#show(
        flags,
        await this.#read(args.vm, flags, async (files, file) => {
          if (path === undefined) return { answer: volumeList(file, await files.volumes()), isWhole: true };
          const listed = await files.list(path);
          return { answer: entryList(file, listed), isWhole: listed.leftOut.length === 0 };
        }),
      );
    if (path === undefined || to === "-" || to === "")
      throw new UserError("INVALID_ARGUMENT", "--to needs a volume with a path, and the name of a file", {
        next: "Give both, as in `blixard backup files db root.1:/etc --to etc.tar`. A pipe could get a cut archive.",
      });
    const draft = await directoryStore().create(to, replace);
    return this.#show(flags, await this.#pack(args.vm, path, draft, { ...flags, to }).finally(() => draft.close()));
  }

  async #show(flags: FilesFlags, { answer, isWhole }: Result): Promise<number> {
    await this.print(flags, answer);
    return isWhole ? exitStatus.ok : exitStatus.failed;
  }

  async #pack(
    vm: string,
    path: VolumePath,
    draft: Draft,
    flags: FilesFlags & { readonly to: string },
  ): Promise<Result> {
    const result = await this.#read(vm, flags, async (files, file) => {
      const packed = await files.pack(path, draft, flags.sparse);
      return { answer: filesPacked(file, flags.to, draft.bytes, packed), isWhole: packed.leftOut.length === 0 };
    });
    await draft.publish(async () => {});
    return result;
  }

  async #read(vm: string, flags: FilesFlags, use: (files: Files, file: string) => Promise<Result>): Promise<Result> {
    const signal = this.daemon(flags).timeLimit();
    const progress = new Progress();
    const archive = await this.#open(vm, flags, progress);
    const { withBackupFiles } = await import("../../../client/backup/files/backup-files.ts");
    return withScratch((directory) =>
      withBackupFiles(archive, { directory, signal, progress }, (files) => use(files, archive.path)),
    ).finally(() => archive.close());
  }

  async #open(argument: string, flags: FilesFlags, progress: Progress): Promise<VmArchive> {
    if (!namesVm(argument, flags) && !couldNameVm(argument))
      return VmArchive.open(argument, await storeOfNamedFile(argument, flags));
    const vm = parseName(argument, "VM");
    const { from } = flags;
    if (from === undefined && (await usesCluster(this.daemon(flags), flags)))
      throw new UserError("FORBIDDEN", "`backup files` reads the target itself, which a user of projects cannot do", {
        next: `Ask an admin, or restore a copy with \`blixard vm restore ${vm} --at latest --name NEW-NAME\`.`,
      });
    const { file, store } = await (from === undefined
      ? lookUpVm(this.daemon(flags), vm, flags)
      : lookUpVmInTarget(vm, { ...flags, from }, progress));
    return VmArchive.open(file, store);
  }
}
