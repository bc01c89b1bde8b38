import { nodeArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { transferred } from "../../views/cluster/membership-view.ts";
import { groupFlag, transferShard } from "../../work/cluster/shard-leaders.ts";

export default class ClusterTransfer extends DaemonCommand {
  static override summary = "Transfer leadership to another voter.";
  static override description =
    "If another voter is preferred, it soon leads again. With several shards, the cluster prefers one in each, to spread the leaders; `cluster prefer` changes that permanently.";
  static override examples = [
    "<%= config.bin %> cluster transfer n2",
    "<%= config.bin %> cluster transfer",
    "<%= config.bin %> cluster transfer n4 --group shard-1",
  ];
  static override flags = { group: groupFlag };
  static override args = {
    node: nodeArgument({ description: "The voter, by name or id. [default: the leader chooses]" }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterTransfer);
    const { node = "" } = args;
    if (flags.group !== "meta") return this.print(flags, await transferShard(this.daemon(flags), flags.group, node));
    const answer = await this.daemon(flags).once((daemon, options) =>
      daemon.cluster.transferLeadership({ node }, options),
    );
    await this.print(flags, transferred(answer));
  }
}
