import { Args, Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { joinAdvice } from "../../../client/cluster/cluster-join.ts";
import { tokenCreated } from "../../views/cluster/membership-view.ts";
import { parseName } from "../../../client/values/name.ts";
import { parseDuration } from "../../../client/values/duration.ts";

const longestTtlMs = 3_600_000;

export default class ClusterToken extends DaemonCommand {
  static override summary = "Create a token for one node to join the cluster once.";
  static override description =
    "Prints only the token on stdout. On the new machine, run `blixard join TOKEN`. The token cannot be shown again.";
  static override examples = ["<%= config.bin %> cluster token n2", "<%= config.bin %> cluster token n2 --ttl 10m"];
  static override args = {
    name: Args.custom<string>({ parse: async (text) => parseName(text, "node") })({
      required: true,
      description: "Name of the node that will join.",
    }),
  };
  static override flags = {
    ttl: Flags.custom<number>({ parse: async (text) => parseDuration(text, longestTtlMs) })({
      description: "Lifetime of the token, at most 1h. [default: 1h]",
      helpValue: "DURATION",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterToken);
    const { name } = args;
    const ttlSeconds = Math.max(1, Math.round((flags.ttl ?? longestTtlMs) / 1000));
    const made = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.createToken({ request, name, ttlSeconds }, options),
    );
    await this.print(flags, tokenCreated(name, made, await joinAdvice(made)));
  }
}
