import { roleFlag, userArgument } from "../../cli/flags/user-flags.ts";
import { DaemonCommand } from "../../cli/session/command.ts";
import { roleSet } from "../../cli/views/user-view.ts";

export default class UserSet extends DaemonCommand {
  static override summary = "Change the role of a user.";
  static override description = "The connections of the user are closed; new ones have the new role.";
  static override examples = ["<%= config.bin %> user set anna --role admin"];
  static override args = { name: userArgument };
  static override flags = { role: roleFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(UserSet);
    const { name } = args;
    const { role } = flags;
    const { changed } = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.setUserRole({ request, name, role }, options),
    );
    await this.print(flags, roleSet(name, role, changed));
  }
}
