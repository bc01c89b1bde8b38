import { Args, Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { votersSet, votersShown } from "../../views/cluster/membership-view.ts";

export default class ClusterVoters extends DaemonCommand {
  static override summary = "Show or set how many members vote.";
  static override description =
    "Each write waits for a majority of the voters. The other members are learners. If a voter is silent for five minutes, a learner takes its place. Voters are spread over the zones of the workers (`worker register --label zone=a`).";
  static override examples = [
    "<%= config.bin %> cluster voters",
    "<%= config.bin %> cluster voters 3",
    "<%= config.bin %> cluster voters --hold",
  ];
  static override args = { count: Args.integer({ description: "How many members vote.", min: 1, max: 99 }) };
  static override flags = {
    hold: Flags.boolean({
      description: "Replace no voters, for example while machines are moved. The next call without --hold ends this.",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterVoters);
    const { count, hold = false } = { ...args, ...flags };
    const daemon = this.daemon(flags);
    if (count === undefined && !hold)
      return this.print(
        flags,
        votersShown(await daemon.read((node, options) => node.cluster.clusterStatus({}, options))),
      );
    const answer = await daemon.write((node, request, options) =>
      node.cluster.setVoters({ request, count: count ?? 0, hold }, options),
    );
    await this.print(flags, votersSet(answer, hold));
  }
}
