import { setOwnDataAddress } from "../../../client/cluster/data-addresses.ts";
import { dataAddressFlag } from "../../flags/data-address.ts";
import { DaemonCommand } from "../../session/command.ts";
import { initialized } from "../../views/cluster/membership-view.ts";

export default class ClusterInit extends DaemonCommand {
  static override summary = "Create a cluster with this daemon as its first member.";
  static override description = "Refused if the daemon belongs to a cluster already.";
  static override examples = ["<%= config.bin %> cluster init"];
  static override flags = { "data-address": dataAddressFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterInit);
    const founded = await this.daemon(flags).once((daemon, options) => daemon.cluster.initialize({}, options));
    await setOwnDataAddress(this.daemon(flags), flags["data-address"]);
    await this.print(flags, initialized(founded));
  }
}
