import { consistentFlag, imageArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { imageInspected } from "../../views/disks/image-view.ts";

export default class ImageInspect extends DaemonCommand {
  static override summary = "Show an image: its files, the nodes that have it, the VMs that use it.";
  static override examples = ["<%= config.bin %> image inspect web"];
  static override args = { name: imageArgument };
  static override flags = { consistent: consistentFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ImageInspect);
    const { consistent } = flags;
    const images = await this.daemon(flags).read((daemon, options) =>
      daemon.image.list({ read: { consistent } }, options),
    );
    await this.print(flags, imageInspected(args.name, images));
  }
}
