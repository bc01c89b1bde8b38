import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { workerList, workerListing } from "../../views/cluster/worker-view.ts";

export default class WorkerList extends ListCommand {
  static override summary = "List the workers with their total and free capacity.";
  static override examples = [
    "<%= config.bin %> worker list",
    "<%= config.bin %> worker list --columns name,health,silent --filter admin=active",
  ];
  static override flags = { ...listingFlags(workerListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(WorkerList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const workers = await this.daemon(flags).read((daemon, options) =>
        daemon.worker.list({ read: { consistent } }, options),
      );
      return workerList(workers, flags);
    });
  }
}
