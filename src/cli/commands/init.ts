import { Flags } from "@oclif/core";
import { setupFlags } from "../flags/setup-flags.ts";
import { LocalCommand } from "../session/command.ts";
import { notify } from "../terminal/output.ts";
import { machineSetUp } from "../views/cluster/setup-view.ts";
import { initMachine } from "../work/machine/machine-setup.ts";

export default class Init extends LocalCommand {
  static override summary = "Make this machine the first one of a new cluster.";
  static override description =
    "Checks the machine, starts its daemon, founds the cluster, registers the worker, and switches the web console on. With the Debian package, systemd runs the daemon. A second run changes nothing, but starts the daemon if it is stopped.";
  static override examples = [
    "<%= config.bin %> init",
    "<%= config.bin %> init --id n1 --listen 192.0.2.1 --data-dir /srv/blixard",
  ];
  static override flags = {
    ...setupFlags("the host name"),
    "no-web": Flags.boolean({ description: "Do not switch the web console on." }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(Init);
    const { id: name, listen, "data-dir": dataDir, timeout: timeoutMs } = flags;
    const { machineCheck: check } = await import("../../daemon/host/machine-check.ts");
    const needsQemu = !flags["no-qemu"];
    const options = { name, listen, dataDir, dataAddress: flags["data-address"], needsQemu, check, timeoutMs, notify };
    await this.print(flags, machineSetUp(await initMachine(options, !flags["no-web"])));
  }
}
