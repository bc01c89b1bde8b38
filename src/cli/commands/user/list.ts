import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { userList, userListing } from "../../views/logins/user-view.ts";

export default class UserList extends ListCommand {
  static override summary = "List the users of the cluster.";
  static override examples = ["<%= config.bin %> user list", "<%= config.bin %> user list --filter role=admin"];
  static override flags = { ...listingFlags(userListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(UserList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const users = await this.daemon(flags).read((daemon, options) =>
        daemon.cluster.listUsers({ read: { consistent } }, options),
      );
      return userList(users, flags);
    });
  }
}
