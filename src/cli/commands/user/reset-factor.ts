import { userArgument } from "../../flags/user-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { factorReset } from "../../views/logins/user-view.ts";

export default class UserResetFactor extends DaemonCommand {
  static override summary = "Remove the second factor of a user of the web console.";
  static override description =
    "Its recovery codes and the logins of the user end. If the console requires a factor, the user sets up another one at the next login.";
  static override examples = ["<%= config.bin %> user reset-factor anna"];
  static override args = { name: userArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(UserResetFactor);
    const { name } = args;
    const { changed } = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.resetFactor({ request, name }, options),
    );
    await this.print(flags, factorReset(name, changed));
  }
}
