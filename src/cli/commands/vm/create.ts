import { Flags, type Interfaces } from "@oclif/core";
import { nodeFlag, vmArgument, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { networkNotes } from "../../../client/networks/network-text.ts";
import { installerWarnings } from "../../../client/vms/installer-disks.ts";
import { startWaitMs, waitForNewVm } from "../../../client/vms/vm-wait.ts";
import { catalogueRowOf, prepareVm } from "../../../client/importers/catalogue-vm.ts";
import type { VmCreateRequest } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { settingFlags, settingsOf } from "../../../client/settings/setting-flags.ts";
import { osFlag, withPreset } from "../../../client/settings/os-presets.ts";
import { newVmDefaults } from "../../../client/vms/new-vm-defaults.ts";

export default class VmCreate extends DaemonCommand {
  static override summary = "Create a VM, place it on a worker and start it.";
  static override description =
    "By default the VM runs on the worker with the most free memory; `vm plan` shows which one. Sizes are in MiB, or have a unit, such as 2GiB. With an image of the catalogue (`image list --catalogue`), the VM gets the memory and disk size listed there, and your public SSH key.";
  static override examples = [
    "<%= config.bin %> vm create box --image debian:13 --wait",
    "<%= config.bin %> vm create web --wait",
    "<%= config.bin %> vm create db --driver qemu --cpus 2 --memory 512 --node n2 --no-start",
    "<%= config.bin %> vm create www --publish 127.0.0.1:8080:80 --restart on-failure --restart-limit 5",
    "<%= config.bin %> vm create api --publish 8080:80 --health http:80/ready --restart always",
    "<%= config.bin %> vm create web --image debian --memory 512 --ssh-key ~/.ssh/id_ed25519.pub --publish 2222:22 --wait",
    "<%= config.bin %> vm create web --network lan --publish 0.0.0.0:8080:80",
    "<%= config.bin %> vm create urgent --priority 10 --preempt",
    "<%= config.bin %> vm create win --os windows --image win11 --cdrom virtio-win --memory 8GiB --disk 80GiB",
    "<%= config.bin %> vm create db1 --label app=db --apart app=db --spread zone",
  ];
  static override args = { name: vmArgument };
  static override flags = {
    ...settingFlags,
    os: osFlag,
    node: nodeFlag({ description: "Worker to place it on, by name or id." }),
    start: Flags.boolean({ description: "Start the VM now.", default: true, allowNo: true }),
    wait: waitFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmCreate);
    const daemon = this.daemon(flags);
    const given = specOf(args.name, flags);
    const row = catalogueRowOf(flags);
    const spec = row === undefined ? given : await prepareVm(daemon, row, given, (line) => this.notify(line));
    for (const warning of await installerWarnings(daemon, [spec])) this.notify(warning);
    const created = await daemon.write((client, request, options) =>
      client.vm.create({ ...spec, request, ...newVmDefaults }, options),
    );
    const waits = flags.wait && flags.start;
    const shown = waits
      ? await waitForNewVm(this.waitingDaemon(flags, startWaitMs(flags["boot-deadline"])), args.name, created)
      : created;
    await this.print(flags, { ...vmChanged(args.name, "created", shown), notes: networkNotes(shown, "--publish") });
  }
}

export type VmFlags = Omit<Interfaces.InferredFlags<typeof VmCreate.flags>, "wait">;

/** Builds the request from the flags. */
export function specOf(name: string, flags: VmFlags): Init<VmCreateRequest> {
  return { name, node: flags.node ?? "", start: flags.start, ...settingsOf(withPreset(flags, flags.os)) };
}
