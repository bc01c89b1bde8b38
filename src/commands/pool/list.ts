import { consistentFlag } from "../../cli/flags/arguments.ts";
import { ListCommand } from "../../cli/session/list-command.ts";
import { listingFlags } from "../../cli/views/listing.ts";
import { poolList, poolListing } from "../../cli/views/disks/pool-view.ts";

export default class PoolList extends ListCommand {
  static override summary = "List the pools of all workers with their state and their capacity.";
  static override examples = ["<%= config.bin %> pool list"];
  static override flags = { ...listingFlags(poolListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(PoolList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const pools = await this.daemon(flags).read((daemon, options) =>
        daemon.worker.listPools({ read: { consistent } }, options),
      );
      return poolList(pools, flags);
    });
  }
}
