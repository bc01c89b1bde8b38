import { Args, Flags } from "@oclif/core";
import { consistentFlag, maxLagFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { listKeys } from "../../work/kv/kv-list.ts";
import { kvList } from "../../views/kv/kv-view.ts";
import { parseWholeNumber } from "../../../client/values/name.ts";

export default class KvLs extends DaemonCommand {
  static override summary = "List the keys that begin with a prefix.";
  static override examples = ["<%= config.bin %> kv ls", "<%= config.bin %> kv ls /config/ --limit 20"];
  static override args = {
    prefix: Args.string({ description: "Prefix of the keys. [default: all keys]", default: "" }),
  };
  static override flags = {
    consistent: consistentFlag,
    "max-lag": maxLagFlag,
    limit: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a limit", 1, 10_000_000) })({
      description: "Maximum number of keys.",
      default: 1000,
      helpValue: "N",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(KvLs);
    const { consistent, limit, "max-lag": maxAgeMs = 0 } = flags;
    await this.print(
      flags,
      kvList(await listKeys(this.daemon(flags), { prefix: args.prefix, limit, consistent, maxAgeMs })),
    );
  }
}
