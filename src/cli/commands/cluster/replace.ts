import { Args, Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { prepareExit } from "../../../client/cluster/shard-exit.ts";
import { replaced } from "../../views/cluster/membership-view.ts";
import { parseNames } from "../../../client/values/name.ts";
import { lossByRemoval } from "../../../client/snapshots/snapshot-loss.ts";

const names = async (text: string) => parseNames(text, "node");

export default class ClusterReplace extends DaemonCommand {
  static override summary = "Replace voters by learners in one step. The old voters can be offline.";
  static override description =
    "The new nodes must have joined with `cluster join --learner`. The command waits until they have caught up. During the change, both the old and the new voters must agree. The leader completes a change that has begun, even if this command is interrupted.";
  static override examples = [
    "<%= config.bin %> cluster replace n1 --with n4",
    "<%= config.bin %> cluster replace n1,n2 --with n4,n5 --timeout 2m",
  ];
  static override args = {
    old: Args.custom<readonly string[]>({ parse: names })({
      required: true,
      description: "Nodes that leave, by name or id, separated by commas.",
    }),
  };
  static override flags = {
    with: Flags.custom<readonly string[]>({ parse: names })({
      required: true,
      description: "Learners that replace them, by name or id, separated by commas.",
      helpValue: "NEW[,NEW]",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterReplace);
    const request = { leaving: args.old, entering: flags.with };
    const notes = await lossByRemoval(this.daemon(flags), args.old);
    const answer = await this.daemon(flags).once(
      (daemon, options) => daemon.cluster.replaceMembers(request, options),
      await prepareExit(this.daemon(flags), args.old),
    );
    await this.print(flags, { ...replaced(request, answer), notes });
  }
}
