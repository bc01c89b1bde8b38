import { join } from "node:path";
import { Flags } from "@oclif/core";
import { LocalCommand } from "../session/command.ts";

export default class Demo extends LocalCommand {
  static override summary = "Run a demo: a cluster, a VM, a killed leader, a lost machine, verified traces.";
  static override description =
    "Starts three daemons on free ports of this machine, creates a VM (a plain process where QEMU cannot be used), kills the leader, writes under the next one, and checks the traces against the specification. " +
    "With QEMU and qemu-nbd it also destroys the machine of the VM, which then runs elsewhere with its data. " +
    "Each step is a command that you could type. It ends what it started and removes its data; after a failure the data is kept for a look.";
  static override examples = ["<%= config.bin %> demo", "<%= config.bin %> demo --traces ./traces --json"];
  static override flags = {
    traces: Flags.string({ description: "Copy the traces to this directory.", helpValue: "DIR" }),
    web: Flags.boolean({
      description: "Print the address of the web console when the cluster exists, and keep the cluster until Ctrl-C.",
    }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(Demo);
    const { json, timeout: timeoutMs, traces, web } = flags;
    const { runDemo } = await import("../demo/demo.ts");
    const options = { program: join(this.config.root, "bin/blixard.js"), json, timeoutMs, traces, web };
    await runDemo(options, (answer) => this.print(flags, answer));
  }
}
