import { Args, Flags } from "@oclif/core";
import { nodeFlag, vmArgument } from "../../flags/arguments.ts";
import { parseName, parseExistingSnapshot } from "../../../client/values/name.ts";
import { restoreFlags } from "../../flags/restore-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { copyAnswer } from "../../views/disks/copy-view.ts";
import { cloneVm } from "../../../client/backup/vm-clone.ts";
import { startWaitMs, waitForVm } from "../../../client/vms/vm-wait.ts";

const { name: _name, address: _address, ...flags } = restoreFlags;

export default class VmClone extends DaemonCommand {
  static override summary = "Create a VM with the settings of another one and a copy of its disk.";
  static override description =
    "The original continues to run. The new VM does not start unless --start is given, so that it does not disturb the original. Exclusive settings, such as fixed addresses, shared folders and devices, are left out; the command lists them. For cloud-init it is a new machine with its own host name and SSH host keys, but the user data does not run again.";
  static override examples = [
    "<%= config.bin %> vm clone db db-test",
    "<%= config.bin %> vm clone db db-test --offline --start --wait",
    "<%= config.bin %> vm clone db db-before --from n1",
    "<%= config.bin %> vm clone db db-old --snapshot before-upgrade",
  ];
  static override args = {
    vm: vmArgument,
    name: Args.custom<string>({ parse: async (text) => parseName(text, "VM") })({
      required: true,
      description: "Name of the new VM.",
    }),
  };
  static override flags = {
    ...flags,
    "run-user-data": Flags.boolean({
      description: "Run the user data of the original again at the first boot of the clone, over the copied disks.",
    }),
    from: nodeFlag({ description: "Worker that keeps an older copy of the disk, to use instead; see `volume list`." }),
    snapshot: Flags.custom<string>({ parse: async (text) => parseExistingSnapshot(text) })({
      description: "Snapshot to use instead of the disk; see `snapshot list`.",
      helpValue: "NAME",
      exclusive: ["from"],
    }),
  };

  override async run(): Promise<void> {
    const { args, flags: given } = await this.parse(VmClone);
    const { vm, name } = args;
    const { from = "", snapshot = "", node = "", storage, project, publish, start, wait } = given;
    const options = {
      vm,
      name,
      from,
      snapshot,
      node,
      storage,
      project,
      publish,
      start,
      offline: given.offline,
      shares: given["keep-shares"],
      runsUserData: given["run-user-data"],
    };
    const { warning, created, ...copy } = await cloneVm(this.daemon(given), options);
    if (warning !== "") this.notify(`VM ${vm}: ${warning}`);
    const seen =
      wait && start ? await waitForVm(this.waitingDaemon(given, startWaitMs()), name, "running", created) : created;
    await this.print(given, copyAnswer({ ...copy, created: seen }, "created"));
  }
}
