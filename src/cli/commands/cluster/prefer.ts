import { Flags } from "@oclif/core";
import { nodeArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { preferred, preferredNode } from "../../views/cluster/membership-view.ts";
import { groupFlag, preferInShard } from "../../work/cluster/shard-leaders.ts";

export default class ClusterPrefer extends DaemonCommand {
  static override summary = "Set the preferred leader.";
  static override description =
    "The leader hands over leadership when this voter has been connected and caught up for some time. At most one voter is preferred. With --region, a reachable voter in that region is preferred (`worker register --label region=eu`). A region applies to all groups. In a shard, --none leaves the choice to the cluster.";
  static override examples = [
    "<%= config.bin %> cluster prefer n2",
    "<%= config.bin %> cluster prefer --region eu",
    "<%= config.bin %> cluster prefer --none",
    "<%= config.bin %> cluster prefer n4 --group shard-1",
  ];
  static override args = { node: nodeArgument({ description: "The voter, by name or id." }) };
  static override flags = {
    none: Flags.boolean({ description: "Remove the preference." }),
    region: Flags.string({
      description: "Prefer any voter of this region.",
      helpValue: "NAME",
      exclusive: ["none", "group"],
    }),
    group: groupFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterPrefer);
    const { region = "" } = flags;
    const node = region === "" ? preferredNode(args.node, flags.none) : (args.node ?? "");
    const daemon = this.daemon(flags);
    if (flags.group !== "meta") return this.print(flags, await preferInShard(daemon, flags.group, node));
    const answer = await daemon.once((client, options) => client.cluster.preferLeader({ node, region }, options));
    await this.print(flags, preferred(answer));
  }
}
