import { Flags } from "@oclif/core";
import { backupProblems } from "../../../client/backups/backup-list.ts";
import { countTroubles } from "../../../client/monitoring/trouble-count.ts";
import { troubledWorkloads } from "../../../client/monitoring/trouble-warnings.ts";
import { healthWarnings } from "../../../client/monitoring/health-warnings.ts";
import { clusterHealth } from "../../work/cluster/cluster-health.ts";
import { DaemonCommand } from "../../session/command.ts";
import { surveyCluster } from "../../../client/cluster/cluster-wait.ts";

export default class ClusterHealth extends DaemonCommand {
  static override summary = "Check the health of every member and of the cluster.";
  static override description =
    "Shows for each member whether it is ready, is not ready or has failed, and the last error. JSON calls these states formed, forming and failed. With shards, a member has a row for each of its groups. A member has also failed if it has no leader, if its link to the leader is cut, or if it does not catch up. The exit status is 0 if all is well; 1 if a member has a problem, a trace violates the specification, a VM or service is down or in an unknown state, or a scheduled backup has failed or is missing; 4 without a leader, and 5 without a quorum, in any group. The last line counts the troubles. In JSON, `health` is about the members and the traces, and `troubles` has these counts. Warnings name each trouble. They also name two voters, slow disks, VMs that no other worker could take over, budgets that will not hold the traces for their retention, a round of maintenance, a shutdown of the cluster, and certificates that expire within 30 days. A user of projects gets the troubles of their VMs.";
  static override flags = {
    members: Flags.boolean({ description: "Let only the members and the traces decide the exit status." }),
  };
  static override examples = ["<%= config.bin %> cluster health", "<%= config.bin %> cluster health --members --json"];

  override async run(): Promise<number> {
    const { flags } = await this.parse(ClusterHealth);
    const daemon = this.daemon(flags);
    const survey = await daemon.read((client, options) => surveyCluster(client, options, { withCopies: true }));
    const troubled = await troubledWorkloads(daemon);
    const warnings = await healthWarnings(daemon, survey, this.ownCertificate, troubled);
    const count = flags.members ? undefined : countTroubles(troubled, await daemon.read(backupProblems), survey.nodes);
    const { answer, exit } = clusterHealth(
      survey,
      warnings.map(({ text }) => text),
      count,
    );
    await this.print(flags, answer);
    return exit;
  }
}
