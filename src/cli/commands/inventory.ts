import { Flags } from "@oclif/core";
import { UserError } from "../../base/errors.ts";
import { consistentFlag } from "../flags/arguments.ts";
import { completes } from "../../client/settings/completes.ts";
import { parseName } from "../../client/values/name.ts";
import { DaemonCommand } from "../session/command.ts";
import { settingsIn } from "../../client/vms/viewed-settings.ts";
import { type Access, hostVariables, inventoryOf, vmNameOf } from "../work/vms/ansible-inventory.ts";
import { loginUserOf } from "../../client/importers/image-catalogue.ts";
import { tunnelOptions } from "../work/consoles/ssh-settings.ts";
import { listWorkloads } from "../../client/vms/workload-list.ts";

export default class Inventory extends DaemonCommand {
  static override summary = "Print the VMs as a dynamic inventory for Ansible.";
  static override description =
    "It has the VMs of QEMU that should run, in groups by label, project and worker. Ansible connects to them through `vm ssh`. The output is always JSON.";
  static override examples = ["<%= config.bin %> inventory", "<%= config.bin %> inventory --host web"];
  static override flags = {
    list: Flags.boolean({ description: "Print all groups and hosts. This is the default.", exclusive: ["host"] }),
    host: completes(
      "vm",
      Flags.custom<string>({ parse: async (text) => parseName(vmNameOf(text), "VM") })({
        description: "Print the variables of this VM.",
        helpValue: "NAME",
      }),
    ),
    all: Flags.boolean({ description: "Also include stopped and paused VMs." }),
    consistent: consistentFlag,
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(Inventory);
    const { vms: listed } = await listWorkloads(this.daemon(flags), "vm", flags.consistent);
    const vms = listed.filter(({ driver, desired }) => driver === "qemu" && desired !== "deleted");
    const users = new Map([...new Set(vms.map(({ image }) => image))].map((image) => [image, loginUserOf(image)]));
    const access: Access = {
      userOf: ({ image }) => users.get(image),
      optionsOf: tunnelOptions(this.connectionFlags(flags)),
    };
    const host = vms.find(({ name }) => name === flags.host);
    if (flags.host !== undefined && host === undefined)
      throw new UserError("NOT_FOUND", `there is no VM ${flags.host} of the driver qemu`, {
        next: "See `blixard vm list`.",
      });
    // Also list a VM that a cold migration has stopped temporarily.
    const shown = vms.filter((vm) => flags.all || vm.desired === "running" || settingsIn(vm).start === true);
    const json = host === undefined ? inventoryOf(shown, access) : hostVariables(host, access);
    // Ansible shows each line on stderr as an error, so there are no notes.
    await this.print({ ...flags, json: true }, { json, text: () => null });
  }
}
