import { limitFlags, limitsOf, projectArgument } from "../../forms/project-flags.ts";
import { DaemonCommand } from "../../cli/session/command.ts";
import { projectChanged } from "../../cli/views/project-view.ts";
import { UserError } from "../../base/errors.ts";

export default class ProjectSet extends DaemonCommand {
  static override summary = "Change limits of a project.";
  static override description = "Other limits are unchanged. A limit below the current usage does not stop workloads.";
  static override examples = ["<%= config.bin %> project set web --memory 128GiB --vms none"];
  static override args = { name: projectArgument };
  static override flags = limitFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ProjectSet);
    const asked = { name: args.name, limits: limitsOf(flags) };
    if (asked.limits.length === 0)
      throw new UserError("INVALID_ARGUMENT", "no limit is named", { next: "Give --cpus, --memory, --disk or --vms." });
    const answer = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.setProject({ request, ...asked }, options),
    );
    await this.print(flags, projectChanged(args.name, "changed", answer));
  }
}
