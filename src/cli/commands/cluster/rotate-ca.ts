import { Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { authorityChanged } from "../../views/cluster/membership-view.ts";

export default class ClusterRotateCa extends DaemonCommand {
  static override summary = "Replace the certificate authority of the cluster.";
  static override description =
    "Creates another authority, from which all nodes get new certificates within seconds. Both are valid until --finish removes the earlier one. Tokens of `cluster token`, `user add` and `user token` that were not used before stop working.";
  static override examples = ["<%= config.bin %> cluster rotate-ca", "<%= config.bin %> cluster rotate-ca --finish"];
  static override flags = {
    finish: Flags.boolean({ description: "Remove the earlier authority." }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterRotateCa);
    const { finish = false } = flags;
    await this.daemon(flags).once((daemon, options) => daemon.cluster.rotateCa({ finish }, options));
    await this.print(flags, authorityChanged(finish));
  }
}
