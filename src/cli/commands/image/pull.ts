import { imageArgument, nodeFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { pullImage } from "../../../client/disks/image-pull.ts";
import { imagePulled } from "../../views/disks/image-view.ts";

export default class ImagePull extends DaemonCommand {
  static override summary = "Fetch the content of an image to a node before a VM needs it.";
  static override description =
    "Checks files that are already there, and fetches damaged ones again from another node.";
  static override examples = ["<%= config.bin %> image pull web --node n2"];
  static override args = { name: imageArgument };
  static override flags = {
    node: nodeFlag({ description: "The node, by name or id. [default: the node of --addr]" }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ImagePull);
    const { nodeId, digest } = await pullImage(this.daemon(flags), args.name, flags.node ?? "");
    await this.print(flags, imagePulled(args.name, nodeId, digest));
  }
}
