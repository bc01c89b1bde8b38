import { Args } from "@oclif/core";
import { parseMebibytes } from "../../../client/values/size.ts";
import { requireShown } from "../../views/hidden-fields.ts";
import { DaemonCommand } from "../../session/command.ts";
import { treeSizes } from "../../views/kv/tree-size-view.ts";
import { surveyShards } from "../../../client/cluster/shard-survey.ts";

export default class KvLimit extends DaemonCommand {
  static override summary = "Show the memory use of the key-value store, or set its quota.";
  static override description =
    "Each key counts with its name, its value and 512 bytes. A write that would exceed the limit is refused. A limit below the present size deletes nothing. With shards, the limit applies to each shard.";
  static override examples = ["<%= config.bin %> kv limit", "<%= config.bin %> kv limit 512MiB"];
  static override args = {
    size: Args.custom<number>({
      parse: async (text) => (text === "none" ? 0 : parseMebibytes(text, { least: 1, most: 2 ** 20 })),
    })({ description: "The limit, or `none`." }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(KvLimit);
    const { size: limitMib } = args;
    const daemon = this.daemon(flags);
    if (limitMib !== undefined)
      await daemon.write((node, request, options) => node.cluster.setTreeLimit({ request, limitMib }, options));
    const survey = await daemon.read(surveyShards);
    requireShown(survey.cluster, "tree", "the size of the keys");
    await this.print(flags, treeSizes(survey));
  }
}
