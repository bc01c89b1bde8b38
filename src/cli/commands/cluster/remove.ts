import { Flags } from "@oclif/core";
import { nodeArgument } from "../../flags/arguments.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { DaemonCommand } from "../../session/command.ts";
import { prepareExit } from "../../../client/cluster/shard-exit.ts";
import { removed } from "../../views/cluster/membership-view.ts";
import { lossByRemoval, withLosses } from "../../../client/snapshots/snapshot-loss.ts";

export default class ClusterRemove extends DaemonCommand {
  static override summary = "Remove a node from the cluster. It can be offline.";
  static override examples = ["<%= config.bin %> cluster remove n3"];
  static override description =
    "Asks for confirmation at a terminal, not in scripts. It is refused if the voters that answer would not be a majority, or if a VM needs a copy of its disk there. The id of the node is never used again. Other members first take its place in its shards, for at most 10m without --timeout.";
  static override flags = {
    yes: yesFlag,
    "keep-disks": Flags.boolean({
      description:
        "Remove a failed worker although it has disks. Their VMs wait until its machine runs `join --keep-disks`.",
    }),
  };
  static override args = { node: nodeArgument({ required: true, description: "The node, by name or id." }) };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterRemove);
    const { node } = args;
    const keepDisks = flags["keep-disks"] === true;
    const notes = keepDisks ? [] : await lossByRemoval(this.daemon(flags), [node]);
    await confirmAtTerminal(
      flags,
      node,
      withLosses(
        `Node ${node} leaves the cluster for good; its machine can come back as a new node, with \`join --keep-disks\`.`,
        notes,
      ),
    );
    const answer = await this.daemon(flags).once(
      (daemon, options) => daemon.cluster.removeMember({ node, keepDisks }, options),
      await prepareExit(this.daemon(flags), [node]),
    );
    const shown = removed(node, answer);
    await this.print(flags, { ...shown, notes: [...notes, ...(shown.notes ?? [])] });
  }
}
