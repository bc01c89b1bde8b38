import { consistentFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { apiTokenList } from "../../views/logins/api-token-view.ts";

export default class UserTokens extends DaemonCommand {
  static override summary = "List the tokens for the HTTP API, without their secrets.";
  static override examples = ["<%= config.bin %> user tokens"];
  static override flags = { consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(UserTokens);
    const { consistent } = flags;
    const users = await this.daemon(flags).read((daemon, options) =>
      daemon.cluster.listUsers({ read: { consistent } }, options),
    );
    await this.print(flags, apiTokenList(users, Date.now()));
  }
}
