import { Flags } from "@oclif/core";
import { projectsFlag, roleFlag, userArgument } from "../../flags/user-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { roleSet } from "../../views/logins/user-view.ts";

export default class UserSet extends DaemonCommand {
  static override summary = "Change the role or the projects of a user.";
  static override description =
    "The connections of the user are closed; new ones have the new rights. --project replaces all projects of the user. Without it and without --all-projects, the user keeps them.";
  static override examples = [
    "<%= config.bin %> user set anna --role admin",
    "<%= config.bin %> user set ben --role operator --project shop",
  ];
  static override args = { name: userArgument };
  static override flags = {
    role: roleFlag,
    project: projectsFlag,
    "all-projects": Flags.boolean({ description: "Let the role hold for the whole cluster.", exclusive: ["project"] }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(UserSet);
    const { name } = args;
    const { role, project: projects, "all-projects": allProjects } = flags;
    const session = this.daemon(flags);
    const { changed } = await session.write((daemon, request, options) =>
      daemon.cluster.setUserRole({ request, name, role, projects, allProjects }, options),
    );
    await this.print(flags, roleSet(name, role, changed, projects));
  }
}
