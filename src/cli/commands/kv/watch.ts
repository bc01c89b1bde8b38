import { Args, Flags } from "@oclif/core";
import { indexFlag, positionFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { writeChanges } from "../../views/follow-view.ts";

export default class KvWatch extends DaemonCommand {
  static override summary = "Print changes of keys in order, each exactly once.";
  static override description =
    "All nodes report the same changes with the same indices, so you can continue at another node. A batch is one entry. With --json, prints one object for each line; an object with `progress` means that no change up to its index is missing. If the changes are not kept any more, the error names the first index that is. Each shard has its own indices, so with shards continue from a position, also that of `kv ls --json`.";
  static override examples = [
    "<%= config.bin %> kv watch /config/ --follow",
    "<%= config.bin %> kv watch / --since 1204 --follow --json",
    "<%= config.bin %> kv watch / --position 1:420,2:97 --follow",
  ];
  static override args = {
    prefix: Args.string({ description: "Prefix of the keys. [default: all keys]", default: "" }),
  };
  static override flags = {
    since: indexFlag({
      description: "Print changes after this index. [default: only new changes]",
      atLeastOne: ["since", "position", "follow"],
    }),
    position: positionFlag,
    follow: Flags.boolean({ char: "f", description: "Continue with new output." }),
    epoch: indexFlag({ description: "Epoch of the cluster to which the index belongs. Another epoch is refused." }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(KvWatch);
    const { since, position = "", follow, epoch = 0, json } = flags;
    await writeChanges(
      this.daemon(flags).stream((daemon, options) =>
        daemon.kv.watch({ prefix: args.prefix, since, position, follow, epoch }, options),
      ),
      json,
    );
  }
}
