import { projectArgument, projectFlags, projectSettingsOf } from "../../../client/settings/project-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { projectChanged } from "../../views/logins/project-view.ts";
import { changeProject } from "../../../client/vms/project-change.ts";

export default class ProjectCreate extends DaemonCommand {
  static override summary = "Create a project: VMs, services and tasks that share limits.";
  static override description =
    "Workloads join it with --project. Stopped VMs count, too, so a limit never refuses a start or a failover.";
  static override examples = ["<%= config.bin %> project create web --cpus 32 --memory 64GiB --vms 50"];
  static override args = { name: projectArgument };
  static override flags = projectFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ProjectCreate);
    const asked = { name: args.name, ...projectSettingsOf(flags) };
    const answer = await changeProject(this.daemon(flags), "createProject", asked);
    await this.print(flags, projectChanged(args.name, "created", answer));
  }
}
