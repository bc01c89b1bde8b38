import { once } from "node:events";
import { Flags } from "@oclif/core";
import { within } from "../../base/time-limits.ts";
import { parseWholeNumber } from "../../client/values/name.ts";
import { DaemonCommand } from "../session/command.ts";
import { defaultAddress } from "../../transport/address.ts";

export default class Web extends DaemonCommand {
  static override summary = "Show the cluster in a browser.";
  static override description =
    "Serves the web console on 127.0.0.1 and prints its address, which contains a secret token. Whoever has the address acts with your role. Runs until you interrupt it, or until --timeout is over. From another machine, use `ssh -L`.";
  static override examples = ["<%= config.bin %> web", "<%= config.bin %> web --context prod --port 8100 --read-only"];
  static override flags = {
    port: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a port", 1, 65_535) })({
      description: "Listen on this port of 127.0.0.1. [default: a free one]",
      helpValue: "PORT",
    }),
    "read-only": Flags.boolean({ description: "Refuse all changes, and all input to consoles and screens." }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(Web);
    const { addr, port = 0, "read-only": isReadOnly, timeout } = flags;
    const signals = ["SIGINT", "SIGTERM"].map((signal) => once(process, signal));
    const context = this.contextName;
    const { startWeb } = await import("../../web/server/web.ts");
    const web = await startWeb({
      port,
      isReadOnly,
      context,
      connect: (member) => (member === null ? this.connect(addr) : this.connectMember(member)),
      commandFlags: context === null ? (addr === defaultAddress ? [] : ["--addr", addr]) : ["--context", context],
    });
    try {
      await this.print(flags, { json: { url: web.url }, text: () => web.url });
      this.notify("open this address in a browser, and keep it secret; Ctrl-C ends the web console");
      await within(timeout ?? Infinity, Promise.race(signals), null);
    } finally {
      web.close();
    }
  }
}
