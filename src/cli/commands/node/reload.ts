import { DaemonCommand } from "../../session/command.ts";
import { reloadAnswer } from "../../views/cluster/settings-view.ts";
import { addressIn, usualNodeFile } from "../../work/machine/node-file.ts";

export default class NodeReload extends DaemonCommand {
  static override summary = "Make a daemon read its configuration file and its certificates again.";
  static override description = `Changes the log level and the limits of history and traces at once, and names the settings that need a restart. If the file or a certificate is wrong, nothing changes. Without --addr, it asks the daemon of ${usualNodeFile}, if there is this file. SIGHUP has the same effect.`;
  static override examples = ["<%= config.bin %> node reload", "<%= config.bin %> node reload --addr 127.0.0.1:7102"];

  override async run(): Promise<void> {
    const { flags } = await this.parse(NodeReload);
    const addr = this.isDaemonNamed ? flags.addr : (addressIn(usualNodeFile) ?? flags.addr);
    const daemon = this.daemon({ ...flags, addr });
    await this.print(flags, reloadAnswer(await daemon.once(({ cluster }, options) => cluster.reloadNode({}, options))));
  }
}
