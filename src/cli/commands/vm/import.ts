import { Args, Flags } from "@oclif/core";
import { byName, pairFlag } from "../../../client/settings/pair.ts";
import { restoreFlags } from "../../flags/restore-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { foreignNotes, foreignPlan } from "../../views/foreign-view.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import {
  type DescribedVm,
  sendForeign,
  withDescribedVm,
  withForeign,
} from "../../../client/importers/foreign-import.ts";
import { copyAnswer } from "../../views/disks/copy-view.ts";
import { keyedDirectory } from "../../../client/backup/encrypted-store.ts";
import { decryptFlags } from "../../../client/settings/backup-flags.ts";
import { copyInProject } from "../../../client/backup/copy-project.ts";
import { directoryStore } from "../../../client/backup/file-store.ts";
import { headOf } from "../../../client/backup/schedule-folder.ts";
import { requireVmRights } from "../../../client/logins/early-refusal.ts";
import { createFromArchive } from "../../../client/backup/vm-restore.ts";
import { startWaitMs, waitForVm } from "../../../client/vms/vm-wait.ts";
import { UserError } from "../../../base/errors.ts";
import { placeRefusal } from "../../../client/disks/volume-sending.ts";
import type { VmSpec } from "../../../core/state-machine/model/records.ts";
import { storedRule } from "../../../core/state-machine/model/networks/firewall.ts";
import type { Name } from "../../../core/state-machine/model/records.ts";

export default class VmImport extends DaemonCommand {
  static override summary = "Create a VM from a file of `vm export`, libvirt or Proxmox VE, or from an OVA.";
  static override description =
    "The file is that of `vm export`, also of another cluster; the XML of `virsh dumpxml`; `/etc/pve/qemu-server/ID.conf`; or an OVA or OVF file. The disks are read from this machine: from their path in the file, beside the file, or from where --disk and --disks say. Unsupported settings are listed before the VM is created. The VM does not start unless --start is given.";
  static override examples = [
    "<%= config.bin %> vm import db.vm --name db2 --node n2 --start --wait",
    "<%= config.bin %> vm import web.xml --dry-run",
    "<%= config.bin %> vm import 100.conf --disk scsi0=vm-100-disk-0.qcow2 --bridge vmbr0=br0",
  ];
  static override args = {
    file: Args.string({ required: true, description: "File of `vm export`, libvirt or Proxmox VE; OVA or OVF file." }),
  };
  static override flags = {
    ...restoreFlags,
    ...decryptFlags,
    disk: pairFlag({
      description:
        "File with the content of a disk, which has the name of its device or of its storage. Can be repeated.",
      helpValue: "NAME=FILE",
      example: "scsi0=web.qcow2",
    }),
    disks: Flags.string({ description: "Directory with the files of the disks.", helpValue: "DIRECTORY" }),
    bridge: pairFlag({
      description: "Bridge of the workers for a network in the file; `user`: the user network. Can be repeated.",
      helpValue: "NETWORK=BRIDGE",
      example: "vmbr0=br0",
    }),
    allow: Flags.custom<string>({ parse: async (text) => storedRule(text) })({
      description: "Firewall rule, as for `vm create`. [default: none if the original has a firewall, otherwise all]",
      helpValue: "RULE",
      multiple: true,
      multipleNonGreedy: true,
    }),
    "dry-run": Flags.boolean({ description: "Only show the settings of the new VM, and the unsupported ones." }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmImport);
    const signal = flags.timeout === undefined ? undefined : this.daemon(flags).timeLimit();
    if (!flags["dry-run"]) await requireProject(await requireVmRights(this.daemon(flags)), args.file, flags.project);
    const importIfForeign = async (described: DescribedVm | null): Promise<boolean> => {
      if (described !== null) await this.#importForeign(described, args.file, signal);
      return described !== null;
    };
    if (await withDescribedVm(args.file, importIfForeign, signal)) return;
    const superfluous = (["disk", "disks", "bridge", "allow", "dry-run"] as const).find((flag) => {
      const value = flags[flag];
      return Array.isArray(value) ? value.length > 0 : value !== undefined && value !== false;
    });
    if (superfluous !== undefined)
      throw new UserError("INVALID_ARGUMENT", `--${superfluous} is for files of other programs`);
    const waiting = () => this.waitingDaemon(flags, startWaitMs());
    const copied = await createFromArchive(
      this.daemon(flags),
      waiting,
      args.file,
      flags,
      keyedDirectory(flags["key-file"]),
    );
    await this.print(flags, copyAnswer(copied, "imported"));
  }

  async #importForeign({ vm, unpacked }: DescribedVm, file: string, signal: AbortSignal | undefined): Promise<void> {
    const { flags } = await this.parse(VmImport);
    const { name, node = "", address = true, start, wait, disks: directory } = flags;
    const inCluster = (spec: VmSpec) => {
      const stored = { ...spec, ...(flags.storage !== undefined && { storage: flags.storage as Name }) };
      return copyInProject(this.daemon(flags), stored, { project: flags.project, offline: flags.offline });
    };
    const admit = async (least: VmSpec): Promise<void> => {
      const refusal = await placeRefusal(this.daemon(flags), (await inCluster(least)).spec, node);
      if (refusal !== null) throw refusal;
    };
    const askCluster = async () => {
      const { workers } = await this.daemon(flags).read((client, call) => client.worker.list({}, call));
      const machineTypes = workers.flatMap(({ qemu }) => (qemu === null ? [] : [qemu.machines]));
      return { machineTypes };
    };
    const options = {
      name,
      address,
      directory,
      ...(unpacked && { unpacked }),
      signal,
      askCluster: flags["dry-run"] ? undefined : askCluster,
      admit: flags["dry-run"] ? undefined : admit,
      files: byName(flags.disk, "disk"),
      networks: byName(flags.bridge, "bridge"),
      allow: flags.allow,
    };
    await withForeign(vm, file, options, async (mapped, disks) => {
      for (const note of disks.flatMap(({ notes }) => notes)) this.notify(note);
      if (flags["dry-run"]) return this.print(flags, foreignPlan(mapped));
      for (const note of foreignNotes(mapped)) this.notify(note);
      const { spec, leftOut } = await inCluster(mapped.spec);
      for (const { text } of leftOut) this.notify(`left out ${text}`);
      const created = await sendForeign(this.daemon(flags), { ...mapped, spec }, disks, { node, start });
      const now =
        wait && start
          ? await waitForVm(this.waitingDaemon(flags, startWaitMs()), mapped.spec.name, "running", created)
          : created;
      await this.print(flags, vmChanged(mapped.spec.name, "imported", now));
    });
  }
}

/** Checks the project early, because the cluster would refuse it only after the disks are unpacked and converted. */
async function requireProject(own: readonly string[], file: string, named: string | undefined): Promise<void> {
  if (own.length === 0 || (named === undefined ? own.length === 1 : own.includes(named))) return;
  // An archive may name its project, and needs no preparation.
  if (named === undefined && (await headOf(directoryStore(), file)) !== null) return;
  throw new UserError("FORBIDDEN", `the VM must be in one of your projects (${own.join(", ")})`, {
    next: "Name it with --project.",
  });
}
