import { userArgument } from "../../flags/user-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { userRemoved } from "../../views/logins/user-view.ts";

export default class UserRemove extends DaemonCommand {
  static override summary = "Remove a user and revoke all of the user's TLS keys.";
  static override description =
    "Each node closes the connections of the user as soon as it learns of the removal. Asks for confirmation at a terminal, not in scripts.";
  static override examples = ["<%= config.bin %> user remove anna"];
  static override args = { name: userArgument };
  static override flags = { yes: yesFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(UserRemove);
    const { name } = args;
    await confirmAtTerminal(flags, name, `User ${name} loses access to the cluster.`);
    await this.daemon(flags).write((daemon, request, options) => daemon.cluster.removeUser({ request, name }, options));
    await this.print(flags, userRemoved(name));
  }
}
