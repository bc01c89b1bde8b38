import { Flags } from "@oclif/core";
import { DaemonCommand } from "../../cli/session/command.ts";
import { checksOf, checksShown, checkSwitched } from "../../cli/views/check-view.ts";
import { surveyNodes } from "../../cli/work/node-survey.ts";
import { exitStatus } from "../../base/errors.ts";

export default class ClusterVerify extends DaemonCommand {
  static override summary = "Show the permanent check of the traces, or switch it on or off.";
  static override description =
    "In a new cluster, one member checks the traces of all against the specification while they are written. If it fails, another one continues. The exit status is 8 if a check has found a violation.";
  static override examples = ["<%= config.bin %> cluster verify", "<%= config.bin %> cluster verify --off"];
  static override flags = {
    on: Flags.boolean({
      description: "Let the members check. They continue at the last checkpoint.",
      exclusive: ["off"],
    }),
    off: Flags.boolean({ description: "End the check, except on nodes that were started with --verify." }),
  };

  override async run(): Promise<number> {
    const { flags } = await this.parse(ClusterVerify);
    const daemon = this.daemon(flags);
    if (flags.on || flags.off) {
      const on = !flags.off;
      const { changed } = await daemon.write((node, request, call) => node.cluster.setCheck({ request, on }, call));
      await this.print(flags, checkSwitched(on, changed));
      return exitStatus.ok;
    }
    const { checkOn } = await daemon.read((node, call) => node.cluster.clusterStatus({}, call));
    const checks = checksOf(await daemon.read((node, call) => surveyNodes(node, call)));
    await this.print(flags, checksShown(checkOn, checks));
    return checks.some(({ state }) => state === "violation") ? exitStatus.verificationFailed : exitStatus.ok;
  }
}
