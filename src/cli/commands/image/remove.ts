import { Flags } from "@oclif/core";
import { imageArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { imageChanged } from "../../views/disks/image-view.ts";

export default class ImageRemove extends DaemonCommand {
  static override summary = "Remove an image and its content on every node.";
  static override description =
    "An image that VMs use is removed only with --force. These VMs continue to run, but cannot be started again. Asks for confirmation at a terminal, not in scripts.";
  static override examples = ["<%= config.bin %> image remove web"];
  static override args = { name: imageArgument };
  static override flags = {
    force: Flags.boolean({ description: "Remove the image even if VMs were created from it." }),
    yes: yesFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ImageRemove);
    const { name } = args;
    await confirmAtTerminal(flags, name, `Image ${name} is removed from every node.`);
    const removed = await this.daemon(flags).write((daemon, request, options) =>
      daemon.image.remove({ request, name, force: flags.force }, options),
    );
    await this.print(flags, imageChanged(name, "removed", removed));
  }
}
