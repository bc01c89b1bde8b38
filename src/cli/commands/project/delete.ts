import { projectArgument } from "../../../client/settings/project-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { projectChanged } from "../../views/logins/project-view.ts";

export default class ProjectDelete extends DaemonCommand {
  static override summary = "Delete a project that has no workloads.";
  static override examples = ["<%= config.bin %> project delete web"];
  static override args = { name: projectArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ProjectDelete);
    const { name } = args;
    const answer = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.deleteProject({ request, name }, options),
    );
    await this.print(flags, projectChanged(name, "deleted", answer));
  }
}
