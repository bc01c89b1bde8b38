import { DaemonCommand } from "../../session/command.ts";
import { initialized } from "../../views/cluster/membership-view.ts";

export default class ClusterInit extends DaemonCommand {
  static override summary = "Create a cluster with this daemon as its first member.";
  static override description = "Refused if the daemon belongs to a cluster already.";
  static override examples = ["<%= config.bin %> cluster init"];

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterInit);
    const founded = await this.daemon(flags).once((daemon, options) => daemon.cluster.initialize({}, options));
    await this.print(flags, initialized(founded));
  }
}
