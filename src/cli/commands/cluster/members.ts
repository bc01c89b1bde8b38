import { Flags } from "@oclif/core";
import { consistentFlag } from "../../flags/arguments.ts";
import { clusterMembers, memberListing } from "../../views/cluster/cluster-view.ts";
import { listingFlags } from "../../views/listing.ts";
import { ListCommand } from "../../session/list-command.ts";
import { surveyCluster } from "../../../client/cluster/cluster-wait.ts";

export default class ClusterMembers extends ListCommand {
  static override summary = "List the members of the committed configuration.";
  static override examples = [
    "<%= config.bin %> cluster members",
    "<%= config.bin %> cluster members --consistent --json",
  ];
  static override flags = {
    ...listingFlags(memberListing("")),
    consistent: consistentFlag,
    lag: Flags.boolean({ description: "Show the replication lag of every member." }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterMembers);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const answer = await this.daemon(flags).read((daemon, options) =>
        daemon.cluster.clusterStatus({ read: { consistent } }, options),
      );
      if (!flags.lag) return clusterMembers(answer, flags);
      const { nodes } = await this.daemon(flags).read(surveyCluster);
      return clusterMembers(
        answer,
        flags,
        new Map(nodes.map(({ id, status }) => [id, status?.groups[0]?.lagMs ?? null])),
      );
    });
  }
}
