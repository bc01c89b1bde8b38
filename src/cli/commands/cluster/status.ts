import { consistentFlag } from "../../flags/arguments.ts";
import { clusterStatus } from "../../views/cluster/cluster-view.ts";
import { DaemonCommand } from "../../session/command.ts";
import { surveyShards } from "../../../client/cluster/shard-survey.ts";

export default class ClusterStatus extends DaemonCommand {
  static override summary = "Show the cluster: leader, log and members.";
  static override examples = [
    "<%= config.bin %> cluster status",
    "<%= config.bin %> cluster status --consistent --json",
  ];
  static override flags = { consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterStatus);
    const { consistent } = flags;
    const survey = await this.daemon(flags).read((daemon, options) => surveyShards(daemon, options, consistent));
    await this.print(flags, clusterStatus(survey));
  }
}
