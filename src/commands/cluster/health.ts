import { healthWarnings } from "../../client/monitoring/health-warnings.ts";
import { clusterHealth } from "../../cli/work/cluster/cluster-health.ts";
import { DaemonCommand } from "../../cli/session/command.ts";
import { surveyCluster } from "../../client/cluster/cluster-wait.ts";

export default class ClusterHealth extends DaemonCommand {
  static override summary = "Check the health of every member and of the cluster.";
  static override description =
    "Shows for each member whether it is ready, is not ready or has failed, and the last error. JSON calls these states formed, forming and failed. With shards, a member has a row for each of its groups. A member has also failed if it has no leader, if its link to the leader is cut, or if it does not catch up. The exit status is 0 if all is well, 1 if a member has a problem or a trace violates the specification, 4 without a leader, and 5 without a quorum, in any group. Warnings do not change it. Warns of VMs and services that are down, unhealthy, cut off or wait for their disks, of wrong wall clocks, of two voters, of slow disks, of VMs whose replica is not in sync, of VMs that no other worker could take over, of scheduled backups that have failed or are missing, of budgets that will not hold the traces for their retention, of a round of maintenance, of a shutdown of the cluster, and from 30 days before a certificate expires. A user of projects gets the warnings about their VMs.";
  static override examples = ["<%= config.bin %> cluster health", "<%= config.bin %> cluster health --json"];

  override async run(): Promise<number> {
    const { flags } = await this.parse(ClusterHealth);
    const survey = await this.daemon(flags).read((client, options) =>
      surveyCluster(client, options, { withCopies: true }),
    );
    const warnings = await healthWarnings(this.daemon(flags), survey, this.ownCertificate);
    const { answer, exit } = clusterHealth(
      survey,
      warnings.map(({ text }) => text),
    );
    await this.print(flags, answer);
    return exit;
  }
}
