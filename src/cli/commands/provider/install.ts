import { join } from "node:path";
import { Flags } from "@oclif/core";
import { LocalCommand } from "../../session/command.ts";
import { installProvider, providerSource } from "../../work/integrations/provider-install.ts";

export default class ProviderInstall extends LocalCommand {
  static override summary = "Install the provider for OpenTofu and Terraform.";
  static override description = `Installs it for this user, with the source ${providerSource}. The provider runs this installation of blixard. The command downloads nothing and does not change the CLI configuration of OpenTofu or Terraform; if that needs further lines, it prints them.`;
  static override examples = [
    "<%= config.bin %> provider install",
    "<%= config.bin %> provider install --directory /srv/mirror",
  ];
  static override flags = {
    directory: Flags.directory({
      description: "File system mirror to install it in. [default: ~/.local/share/terraform/plugins]",
      helpValue: "DIRECTORY",
    }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ProviderInstall);
    await this.print(flags, installProvider(join(this.config.root, "bin", "blixard.js"), flags.directory));
  }
}
