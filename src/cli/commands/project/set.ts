import { projectArgument, projectFlags, projectSettingsOf } from "../../../client/settings/project-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { projectChanged } from "../../views/logins/project-view.ts";
import { UserError } from "../../../base/errors.ts";
import { changeProject } from "../../../client/vms/project-change.ts";

export default class ProjectSet extends DaemonCommand {
  static override summary = "Change the limits or the ports of a project.";
  static override description = "Other limits are unchanged. A limit below the current usage does not stop workloads.";
  static override examples = [
    "<%= config.bin %> project set web --memory 128GiB --vms none",
    "<%= config.bin %> project set web --ports 8000-8099",
    "<%= config.bin %> project set web --snapshots 200GiB --pools default,fast",
  ];
  static override args = { name: projectArgument };
  static override flags = projectFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ProjectSet);
    const asked = { name: args.name, ...projectSettingsOf(flags) };
    if (asked.limits?.length === 0 && (asked.ports ?? asked.snapshots ?? asked.pools) === undefined)
      throw new UserError("INVALID_ARGUMENT", "no limit is named", {
        next: "Give --cpus, --memory, --disk, --vms, --snapshots, --pools or --ports.",
      });
    const answer = await changeProject(this.daemon(flags), "setProject", asked);
    await this.print(flags, projectChanged(args.name, "changed", answer));
  }
}
