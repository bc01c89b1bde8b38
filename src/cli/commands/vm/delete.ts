import { vmArgument, waitFlag, wordsBehind } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { yesFlag } from "../../terminal/confirm.ts";
import { confirmRemoval, namesToRemove, removeWorkloads } from "../../work/vms/removal.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";

export default class VmDelete extends DaemonCommand {
  static override summary = "Delete VMs and their disks.";
  static override examples = [
    "<%= config.bin %> vm delete web",
    "<%= config.bin %> vm delete web db --wait --timeout 2m",
  ];
  static override usage = "vm delete NAME... [FLAGS]";
  static override args = { name: vmArgument };
  static override strict = false;
  static override description =
    "Asks for confirmation at a terminal, not in scripts. If one of several VMs does not exist, none is deleted.";
  static override flags = { wait: waitFlag, yes: yesFlag };

  override async run(): Promise<void> {
    const { flags, raw } = await this.parse(VmDelete);
    const names = namesToRemove("vm", wordsBehind(raw, 0));
    await confirmRemoval(
      names,
      flags,
      names.length === 1 ? `VM ${names[0]} and its disk are lost.` : `${names.length} VMs and their disks are lost.`,
    );
    const answer = (name: string, seen: Parameters<typeof vmChanged>[2]) =>
      vmChanged(name, flags.wait ? "deleted" : "will be deleted", seen);
    await this.print(flags, await removeWorkloads(this.daemon(flags), { kind: "vm", names, wait: flags.wait, answer }));
  }
}
