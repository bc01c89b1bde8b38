import { Args, Flags, type Interfaces } from "@oclif/core";
import { atFlag, decryptFlags, fromFlags, scheduleFlag, sourceFlag } from "../../../client/settings/backup-flags.ts";
import { parseName } from "../../../client/values/name.ts";
import { restoreFlags } from "../../flags/restore-flags.ts";
import { type CommonFlags, DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { restoreByCluster, usesCluster } from "../../../client/backup/cluster-restore.ts";
import { lookUpByCluster, lookUpVm } from "../../../client/backup/backup-lookup.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { copyAnswer } from "../../views/disks/copy-view.ts";
import { storeOfNamedFile } from "../../../client/backup/backup-search.ts";
import { presentName, restoreInPlace } from "../../../client/backup/in-place-restore.ts";
import { VmArchive } from "../../../client/backup/vm-archive.ts";
import { createFromArchive } from "../../../client/backup/vm-restore.ts";
import { changeVm, startWaitMs, waitForVm } from "../../../client/vms/vm-wait.ts";
import { formerContentNote } from "../../../client/snapshots/former-content.ts";
import { namesVm, refuseNameAsFile } from "../../work/vms/restore-source.ts";

type RestoreFlags = CommonFlags & Interfaces.InferredFlags<typeof VmRestore.flags>;

export default class VmRestore extends DaemonCommand {
  static override summary = "Create a VM from a backup, or restore the disks of a stopped VM.";
  static override description =
    "The new VM has the settings and the disk of the backup, and its guest keeps its host name and SSH host keys. If the original exists, exclusive settings such as fixed addresses are left out; the command lists them. It does not start unless --start is given, so that it does not disturb the original. Its image must be in the cluster, unless a schedule has written the backup. An incremental backup needs the files on which it builds, in the same directory. With --at or --from, the argument is the name of a VM, and the command finds its scheduled backup; this machine must reach the target, except for a user of projects, for whom a worker reads it.";
  static override examples = [
    "<%= config.bin %> vm restore db.vmbackup --name db-monday",
    "<%= config.bin %> vm restore db.vmbackup --name db-monday --no-publish --start --wait",
    "<%= config.bin %> vm restore db --at yesterday --name db-yesterday",
    "<%= config.bin %> vm restore db --at yesterday --in-place",
    "<%= config.bin %> vm restore db --from /mnt/backups",
  ];
  static override args = {
    file: Args.string({
      required: true,
      description: "A backup file, also as s3://BUCKET/KEY; with --at or --from, the name of a VM.",
    }),
  };
  static override flags = {
    ...restoreFlags,
    "in-place": Flags.boolean({
      description:
        "Replace the disks of the stopped VM of the backup, or of the VM that --name names. It keeps its settings, and its former content becomes a snapshot. Asks for confirmation at a terminal.",
      exclusive: ["node", "storage", "project", "publish", "address", "offline", "keep-shares"],
    }),
    yes: yesFlag,
    at: atFlag,
    schedule: scheduleFlag,
    source: sourceFlag,
    ...fromFlags,
    ...decryptFlags,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmRestore);
    const waiting = () => this.waitingDaemon(flags, startWaitMs());
    const daemon = this.daemon(flags);
    const isSearch = namesVm(args.file, flags);
    if (isSearch && (await usesCluster(daemon, flags))) return this.#byCluster(parseName(args.file, "VM"), flags);
    if (!isSearch) refuseNameAsFile(args.file);
    const found = isSearch ? await lookUpVm(daemon, parseName(args.file, "VM"), flags) : undefined;
    const wanted = { ...flags, name: flags.name ?? found?.vm };
    const file = found?.file ?? args.file;
    const store = found?.store ?? (await storeOfNamedFile(file, flags));
    if (!flags["in-place"])
      return this.print(flags, copyAnswer(await createFromArchive(daemon, waiting, file, wanted, store), "restored"));
    const archive = await VmArchive.open(file, store);
    await this.#inPlace(archive, wanted).finally(() => archive.close());
  }

  async #byCluster(vm: string, flags: RestoreFlags): Promise<void> {
    const daemon = this.daemon(flags);
    const { "in-place": inPlace, node, storage, project, publish, address, start } = flags;
    const { offline = false, "keep-shares": keepShares = false } = flags;
    const found = await lookUpByCluster(daemon, vm, flags);
    const name = flags.name ?? vm;
    if (inPlace) {
      await confirmAtTerminal(flags, name, `The disks of VM ${name} get the content of ${found.file}.`);
      const { former, notes } = await restoreByCluster(daemon, found, { name, inPlace });
      return this.#afterReplacement(name, former, notes, flags);
    }
    const wanted = { name, node, storage, project, publish, address, offline, keepShares, start };
    const { notes, leftOut } = await restoreByCluster(daemon, found, wanted);
    const created = await daemon.read((client, options) =>
      client.vm.get({ name, read: { consistent: true } }, options),
    );
    const seen =
      start && flags.wait
        ? await waitForVm(this.waitingDaemon(flags, startWaitMs()), name, "running", created)
        : created;
    const { json, text } = vmChanged(name, "restored", seen);
    await this.print(flags, { json: { ...(json as object), leftOut: JSON.parse(leftOut) as unknown }, text, notes });
  }

  async #inPlace(archive: VmArchive, flags: RestoreFlags): Promise<void> {
    const daemon = this.daemon(flags);
    const name = flags.name ?? (await presentName(daemon, archive.head));
    const confirm = () => confirmAtTerminal(flags, name, `The disks of VM ${name} get the content of ${archive.path}.`);
    const { former, notes } = await restoreInPlace(daemon, archive, name, confirm);
    const all = [...notes, formerContentNote(former)];
    await this.#afterReplacement(name, former, all, flags);
  }

  async #afterReplacement(name: string, former: string, notes: readonly string[], flags: RestoreFlags): Promise<void> {
    const daemon = this.daemon(flags);
    // These lines come first, because the start can fail.
    for (const note of notes) this.notify(note);
    const seen = flags.start
      ? await changeVm(
          daemon,
          name,
          flags.wait ? "running" : null,
          (client, request, options) => client.vm.start({ request, name }, options),
          () => this.waitingDaemon(flags, startWaitMs()),
        )
      : await daemon.read((client, options) => client.vm.get({ name, read: { consistent: true } }, options));
    const answer = vmChanged(name, "restored", seen);
    await this.print(flags, { ...answer, json: { ...(answer.json as object), former } });
  }
}
