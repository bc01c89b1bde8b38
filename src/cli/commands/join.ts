import { Args, Flags } from "@oclif/core";
import { UserError } from "../../base/errors.ts";
import { keepDisksFlag } from "../flags/keep-disks.ts";
import { setupFlags } from "../flags/setup-flags.ts";
import { LocalCommand } from "../session/command.ts";
import { notify } from "../terminal/output.ts";
import { machineSetUp } from "../views/cluster/setup-view.ts";
import { joinMachine } from "../work/machine/machine-setup.ts";

export default class Join extends LocalCommand {
  static override summary = "Add this machine to a cluster.";
  static override description =
    "Checks the machine, starts its daemon, joins the cluster and registers the worker. `blixard cluster token NAME` on a member prints the token, which contains the name of the new node and the addresses of the cluster. A second run changes nothing.";
  static override examples = [
    "<%= config.bin %> join TOKEN",
    "<%= config.bin %> join TOKEN --witness",
    "<%= config.bin %> join TOKEN --keep-disks",
  ];
  static override args = {
    token: Args.string({ description: "The token from `cluster token`. [default: the value of BLIXARD_TOKEN]" }),
  };
  static override flags = {
    ...setupFlags("the name in the token"),
    witness: Flags.boolean({ description: "Vote, but run no VMs: the small third machine beside two servers." }),
    "keep-disks": keepDisksFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Join);
    const token = (args.token ?? process.env["BLIXARD_TOKEN"] ?? "").trim();
    if (token === "")
      throw new UserError("INVALID_ARGUMENT", "no token is given", {
        next: "Run `blixard cluster token NAME` on a member, and `blixard join TOKEN` here.",
      });
    const { id: name, listen, "data-dir": dataDir, timeout: timeoutMs, witness = false } = flags;
    const { machineCheck: check } = await import("../../daemon/host/machine-check.ts");
    const options = {
      name,
      listen,
      dataDir,
      dataAddress: flags["data-address"],
      needsQemu: !witness && !flags["no-qemu"],
      check,
      timeoutMs,
      notify,
    };
    await this.print(
      flags,
      machineSetUp(await joinMachine(token, { isWitness: witness, keepDisks: flags["keep-disks"] === true }, options)),
    );
  }
}
