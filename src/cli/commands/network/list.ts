import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { networkList, networkListing } from "../../views/network-view.ts";

export default class NetworkList extends ListCommand {
  static override summary = "List the networks with their ranges and the number of their VMs.";
  static override examples = ["<%= config.bin %> network list"];
  static override flags = { ...listingFlags(networkListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(NetworkList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const networks = await this.daemon(flags).read((daemon, options) =>
        daemon.cluster.listNetworks({ read: { consistent } }, options),
      );
      return networkList(networks, flags);
    });
  }
}
