import { Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { guestAccessAnswer } from "../../views/cluster/guest-access-view.ts";

export default class ClusterGuestAccess extends DaemonCommand {
  static override summary = "Show or change which services of the nodes guests can reach.";
  static override description =
    "A guest on the user network reaches no address of a node, except published ports and the resolver of its worker. An exception opens a port for all such guests. An upgraded cluster enforces this a week after it has reached level 10. Until then, the trouble reaches-nodes names the connections that it would refuse.";
  static override examples = [
    "<%= config.bin %> cluster guest-access",
    "<%= config.bin %> cluster guest-access --allow n2:445 --allow 9100",
    "<%= config.bin %> cluster guest-access --enforce",
  ];
  static override flags = {
    allow: Flags.string({
      description: "Add an exception. Without NODE, it applies to every node. Can be repeated.",
      helpValue: "[NODE:]PORT[-PORT][/udp]",
      multiple: true,
      multipleNonGreedy: true,
    }),
    remove: Flags.string({
      description: "Remove an exception. Can be repeated.",
      helpValue: "EXCEPTION",
      multiple: true,
      multipleNonGreedy: true,
    }),
    enforce: Flags.boolean({ description: "End the week of an upgraded cluster now." }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterGuestAccess);
    const { allow = [], remove = [], enforce = false } = flags;
    const daemon = this.daemon(flags);
    const isChange = enforce || allow.length + remove.length > 0;
    const access = isChange
      ? await daemon.write((client, request, options) =>
          client.cluster.setGuestAccess({ request, allow, remove, enforce }, options),
        )
      : await daemon.read((client, options) => client.cluster.getGuestAccess({}, options));
    await this.print(flags, guestAccessAnswer(access, isChange));
  }
}
