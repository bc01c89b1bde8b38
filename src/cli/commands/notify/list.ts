import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { targetList, targetListing } from "../../views/notify-view.ts";

export default class NotifyList extends ListCommand {
  static override summary = "List the notification targets, and the incidents that are open.";
  static override examples = ["<%= config.bin %> notify list"];
  static override flags = { ...listingFlags(targetListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(NotifyList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const targets = await this.daemon(flags).read((daemon, options) =>
        daemon.cluster.listNotifyTargets({ read: { consistent } }, options),
      );
      return targetList(targets, flags);
    });
  }
}
