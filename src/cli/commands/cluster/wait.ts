import { Flags } from "@oclif/core";
import { waitForCluster } from "../../../client/cluster/cluster-wait.ts";
import { DaemonCommand } from "../../session/command.ts";
import { parseWholeNumber } from "../../../client/values/name.ts";
import { formedAnswer } from "../../views/cluster/cluster-view.ts";

export default class ClusterWait extends DaemonCommand {
  static override summary = "Wait until the cluster has reached a state.";
  static override description =
    "Asks every member, about all groups. The number of voters is that of `meta`. The command can be repeated.";
  static override examples = [
    "<%= config.bin %> cluster wait --formed 3 --leader",
    "<%= config.bin %> cluster wait --caught-up --timeout 30s",
  ];
  static override flags = {
    formed: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a number of voters", 1, 99) })({
      description:
        "Wait until there are at least this many voters, and every member knows them. If enough members vote, learners count, too.",
      atLeastOne: ["formed", "leader", "caught-up"],
      helpValue: "VOTERS",
    }),
    leader: Flags.boolean({ description: "Wait until there is a leader." }),
    "caught-up": Flags.boolean({
      description:
        "Wait until every member has applied what is committed now, and the replicas of running VMs are in sync.",
    }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterWait);
    const { formed = null, leader, "caught-up": caughtUp } = flags;
    await this.print(flags, formedAnswer(await waitForCluster(this.daemon(flags), { formed, leader, caughtUp })));
  }
}
