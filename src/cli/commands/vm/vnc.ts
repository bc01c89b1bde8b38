import { Flags } from "@oclif/core";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { within } from "../../../base/time-limits.ts";
import { vmArgument } from "../../flags/arguments.ts";
import { parseWholeNumber } from "../../../client/values/name.ts";
import { DaemonCommand } from "../../session/command.ts";
import { serveScreen } from "../../work/consoles/vm-screen.ts";

export default class VmVnc extends DaemonCommand {
  static override summary = "Make the screen of a VM available to a VNC viewer on this machine.";
  static override description =
    "Runs until you interrupt it, or until --timeout is over. By default it creates a Unix socket that only you can use; TigerVNC and virt-viewer accept its path. Every user of this machine can use a --port. VMs with a kernel of their own have no screen: use `vm console`.";
  static override examples = ["<%= config.bin %> vm vnc box", "<%= config.bin %> vm vnc box --port 5900"];
  static override args = { name: vmArgument };
  static override flags = {
    socket: Flags.string({ description: "Path of the Unix socket. [default: in a new directory]", helpValue: "PATH" }),
    port: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a port", 1, 65_535) })({
      description: "Listen on this port of 127.0.0.1 instead.",
      helpValue: "PORT",
      exclusive: ["socket"],
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmVnc);
    const { name } = args;
    const { port } = flags;
    const directory =
      port === undefined && flags.socket === undefined ? await mkdtemp(join(tmpdir(), "blixard-")) : null;
    const path = flags.socket ?? join(directory ?? "", "vnc.sock");
    try {
      const server = await serveScreen(this.daemon(flags), name, port === undefined ? { path } : { port }, (error) =>
        this.notify(`a viewer was disconnected: ${(error as Error).message}`),
      );
      const address = port === undefined ? path : `127.0.0.1:${port}`;
      await this.print(flags, { json: { name, address }, text: () => `VNC of VM ${name}: ${address}` });
      const signals = ["SIGINT", "SIGTERM"].map((signal) => once(process, signal));
      await within(flags.timeout ?? Infinity, Promise.race(signals), null);
      server.close();
    } finally {
      if (directory !== null) await rm(directory, { recursive: true, force: true });
    }
    process.exit(0);
  }
}
