import { Args, Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { settingsAnswer } from "../../views/cluster/settings-view.ts";
import { addressIn, usualNodeFile } from "../../work/machine/node-file.ts";
import NodeStart from "./start.ts";

export default class NodeConfig extends DaemonCommand {
  static override summary = "Show the settings of a daemon and where each comes from, or check a configuration file.";
  static override description =
    "Without FILE, it shows the settings in force of a running daemon, which it finds like `node reload`. With FILE, it shows the settings with which `node start --config FILE` would start a daemon.";
  static override examples = [
    "<%= config.bin %> node config",
    "<%= config.bin %> node config --check /etc/blixard/node.yaml",
  ];
  static override args = { file: Args.string({ description: "Configuration file of a daemon." }) };
  static override flags = {
    check: Flags.boolean({
      description: `Only check the file, by default ${usualNodeFile}. Exit status 2 means that it has a mistake.`,
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(NodeConfig);
    if (args.file === undefined && !flags.check) {
      const addr = this.isDaemonNamed ? flags.addr : (addressIn(usualNodeFile) ?? flags.addr);
      const settings = await this.daemon({ ...flags, addr }).read(({ cluster }, options) =>
        cluster.nodeSettings({}, options),
      );
      return this.print(flags, settingsAnswer(settings));
    }
    const { file, settings } = await new NodeStart(["--config", args.file ?? usualNodeFile], this.config).settings();
    if (!flags.check) return this.print(flags, settingsAnswer({ file, settings }));
    await this.print(flags, { json: { file, valid: true }, text: () => `${file} is valid` });
  }
}
