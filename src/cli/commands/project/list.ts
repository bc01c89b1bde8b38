import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { projectList, projectListing } from "../../views/logins/project-view.ts";

export default class ProjectList extends ListCommand {
  static override summary = "List the projects with their use and their limits.";
  static override examples = ["<%= config.bin %> project list"];
  static override flags = { ...listingFlags(projectListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ProjectList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const projects = await this.daemon(flags).read((daemon, options) =>
        daemon.cluster.listProjects({ read: { consistent } }, options),
      );
      return projectList(projects, flags);
    });
  }
}
