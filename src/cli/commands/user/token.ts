import { tokenFlags, tokenSecondsOf, userArgument } from "../../flags/user-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { apiTokenCreated } from "../../views/logins/api-token-view.ts";
import { userToken } from "../../views/logins/user-view.ts";

export default class UserToken extends DaemonCommand {
  static override summary = "Create another token for a user, to log in on a further machine, or for the HTTP API.";
  static override description =
    "Prints only the token on stdout. A token for a login replaces one that was not used. The existing TLS keys of the user stay valid.";
  static override examples = [
    "<%= config.bin %> user token anna",
    "<%= config.bin %> user token ci --api --role viewer --ttl 90d --label grafana",
  ];
  static override args = { name: userArgument };
  static override flags = tokenFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(UserToken);
    const { name } = args;
    const ttlSeconds = tokenSecondsOf(flags);
    if (flags.api) {
      const { role, label, project: projects } = flags;
      const session = this.daemon(flags);
      const created = await session.write((daemon, request, options) =>
        daemon.cluster.createApiToken({ request, name, role, projects, label, ttlSeconds }, options),
      );
      return this.print(flags, apiTokenCreated(name, created));
    }
    const made = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.createUserToken({ request, name, ttlSeconds }, options),
    );
    await this.print(flags, userToken(name, made));
  }
}
