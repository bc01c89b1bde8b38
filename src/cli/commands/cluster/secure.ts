import { DaemonCommand } from "../../session/command.ts";
import { secured } from "../../views/cluster/membership-view.ts";

export default class ClusterSecure extends DaemonCommand {
  static override summary = "Encrypt the connections between the nodes of an older cluster.";
  static override description =
    "Nodes of new clusters have TLS keys from the start. A cluster that 0.1.0 has created gets them with this command, when all members are upgraded. The command can be repeated.";
  static override examples = ["<%= config.bin %> cluster secure"];

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterSecure);
    const answer = await this.daemon(flags).once((daemon, options) => daemon.cluster.secure({}, options));
    await this.print(flags, secured(answer));
  }
}
