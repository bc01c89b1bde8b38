import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { poolList, poolListing } from "../../views/disks/pool-view.ts";
import { withDefaultSpace } from "../../../client/disks/pool-space.ts";

export default class PoolList extends ListCommand {
  static override summary = "List the pools of all workers with their state and their capacity.";
  static override examples = ["<%= config.bin %> pool list"];
  static override flags = { ...listingFlags(poolListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(PoolList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const daemon = this.daemon(flags);
      const listed = await daemon.read((client, options) => client.worker.listPools({ read: { consistent } }, options));
      return poolList({ ...listed, pools: await withDefaultSpace(daemon, listed.pools) }, flags);
    });
  }
}
