import { Args, Flags } from "@oclif/core";
import { parseWholeNumber } from "../../../client/values/name.ts";
import { requireShown } from "../../views/hidden-fields.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { shardsShown } from "../../views/kv/shard-view.ts";
import { surveyShards, waitForShards } from "../../../client/cluster/shard-survey.ts";
import { UserError } from "../../../base/errors.ts";

const numberOf = (what: string, least: number, most: number) => ({
  parse: async (text: string) => parseWholeNumber(text, what, least, most),
});

/** The wait is long, because the keys of each new shard must be copied. */
const openWithinMs = 600_000;

export default class ClusterShards extends DaemonCommand {
  static override summary = "Show the shards of the key-value store, or add shards.";
  static override description =
    "Without shards, every member holds the whole key-value store. A shard is a Raft group of a few members that holds a part of it. This cannot be undone: shards are never merged. Asks for confirmation at a terminal, not in scripts.";
  static override examples = [
    "<%= config.bin %> cluster shards",
    "<%= config.bin %> cluster shards 1",
    "<%= config.bin %> cluster shards 4 --depth 2 --voters 3",
  ];
  static override args = {
    count: Args.custom<number>(numberOf("a number of shards", 1, 16))({ description: "How many shards, up to 16." }),
  };
  static override flags = {
    depth: Flags.custom<number>(numberOf("a depth", 1, 8))({
      description: "How many segments of a key decide its shard. It is fixed from two shards on. [default: 1]",
      helpValue: "N",
    }),
    voters: Flags.custom<number>(numberOf("a number of voters", 0, 99))({
      description: "How many members vote in each shard; 0: as many as `cluster voters` says. [default: unchanged]",
      helpValue: "N",
    }),
    wait: Flags.boolean({
      description: "Wait until the shards are open, with progress on stderr; at most 10m without --timeout.",
      allowNo: true,
      default: true,
    }),
    yes: yesFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterShards);
    const { depth, voters } = flags;
    const daemon = this.daemon(flags);
    if ([args.count, depth, voters].every((given) => given === undefined)) {
      const survey = await daemon.read(surveyShards);
      requireShown(survey.cluster, "sharding", "the shards");
      return this.print(flags, shardsShown(survey));
    }
    const { sharding } = await daemon.read((node, options) =>
      node.cluster.clusterStatus({ read: { consistent: true } }, options),
    );
    const count = args.count ?? sharding?.count;
    if (count === undefined)
      throw new UserError("INVALID_ARGUMENT", "the cluster has no shards", { next: "Say how many it should have." });
    const isMore = count > (sharding?.count ?? 0);
    const warning =
      "This cannot be undone: shards are never merged. Only a restored backup has all keys in one group again.";
    if (isMore) await confirmAtTerminal(flags, "shards", warning);
    await daemon.write((node, request, options) => node.cluster.setShards({ request, count, depth, voters }, options));
    if (isMore) this.notify(`${count === 1 ? "1 shard is" : `${count} shards are`} wanted. ${warning}`);
    const survey = flags.wait ? waitForShards(this.waitingDaemon(flags, openWithinMs)) : daemon.read(surveyShards);
    await this.print(flags, shardsShown(await survey));
  }
}
