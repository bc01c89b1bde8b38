import { resolve } from "node:path";
import { Flags } from "@oclif/core";
import { durationFlag } from "../../../client/settings/value-flags.ts";
import { LocalCommand } from "../../session/command.ts";
import { titleOf } from "../../../base/workload-name.ts";

export default class NodeEndVms extends LocalCommand {
  static override summary = "Shut down the VMs of a stopped node, without the cluster.";
  static override description =
    "VMs that are pinned to their worker run on without its daemon. End them before you give up the data directory, or when the cluster has no quorum to stop them. Their disks stay. The networks of the node end, too, with their published ports. Offline: no daemon may run on the directory.";
  static override examples = ["<%= config.bin %> node end-vms --data-dir ./n1"];
  static override flags = {
    "data-dir": Flags.string({ description: "Data directory of the node.", required: true, helpValue: "DIR" }),
    grace: durationFlag({ description: "Time that a guest has to shut down. [default: its --stop-timeout, else 30s]" }),
    force: Flags.boolean({ description: "Do not ask the guests to shut down.", exclusive: ["grace"] }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(NodeEndVms);
    const dataDir = resolve(flags["data-dir"]);
    const { endVmsIn } = await import("../../../daemon/host/end-vms.ts");
    const force = flags.force === true;
    const ended = await endVmsIn(dataDir, {
      graceMs: flags.grace ?? 30_000,
      isGraceGiven: flags.grace !== undefined,
      force,
    });
    const killed = force ? [] : ended.filter(({ how }) => how === "host-kill");
    await this.print(flags, {
      json: { dataDir, ended },
      notes: killed.map(
        ({ name }) =>
          `warning: ${titleOf(name)} did not shut down in time, and was killed; --grace or the setting --stop-timeout of a VM gives more time`,
      ),
      text: () => ended.map(({ name, how }) => `${titleOf(name)} ended: ${how}`).join("\n") || "no VM runs here",
    });
  }
}
