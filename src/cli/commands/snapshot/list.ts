import { vmArgument } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { snapshotList, snapshotListing } from "../../views/disks/snapshot-view.ts";

export default class SnapshotList extends ListCommand {
  static override summary = "List the snapshots of a VM.";
  static override description =
    "Shows them on all workers, and warns about each worker that may store some and does not answer.";
  static override examples = ["<%= config.bin %> snapshot list db", "<%= config.bin %> snapshot list db --json"];
  static override args = { vm: vmArgument };
  static override flags = listingFlags(snapshotListing);

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(SnapshotList);
    await this.show(flags, async () => {
      const found = await this.daemon(flags).read((daemon, options) =>
        daemon.vm.listSnapshots({ name: args.vm }, options),
      );
      return snapshotList(found, flags);
    });
  }
}
