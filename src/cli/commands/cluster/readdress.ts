import { resolve } from "node:path";
import { Flags } from "@oclif/core";
import { UserError } from "../../../base/errors.ts";
import { DaemonCommand, readAddress } from "../../session/command.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";
import { setDataAddresses } from "../../../client/cluster/data-addresses.ts";
import { dataReaddressed, readdressed } from "../../views/cluster/address-view.ts";

export default class ClusterReaddress extends DaemonCommand {
  static override summary = "Change the address of members.";
  static override description =
    "Stop the daemon first: the command is refused while its former address answers. Afterwards, start the daemon with the new address in --listen. If the other members have no quorum, as after a move of all machines, run the command with --data-dir and the whole list on each stopped node. With --data-network, the daemons keep running.";
  static override usage = "cluster readdress NODE=HOST:PORT... [--data-dir DIR | --data-network]";
  static override examples = [
    "<%= config.bin %> cluster readdress n2=192.0.2.12:7100",
    "<%= config.bin %> cluster readdress n1=198.51.100.1:7100 n2=198.51.100.2:7100 --data-dir /var/lib/blixard",
    "<%= config.bin %> cluster readdress --data-network n1=198.51.100.1 n2=198.51.100.2",
  ];
  static override strict = false;
  static override flags = {
    "data-dir": Flags.string({
      description: "Store the addresses in the data directory of this stopped node, in place of an earlier list.",
      helpValue: "DIR",
    }),
    "data-network": Flags.boolean({
      description: "Set the second address of members, for replicas, migrations and images. `NODE=none` removes it.",
      exclusive: ["data-dir"],
    }),
  };

  protected override mayConnect({ flags }: { readonly flags: Record<string, unknown> }): boolean {
    return flags["data-dir"] === undefined;
  }

  override async run(): Promise<void> {
    const { argv, flags } = await this.parse(ClusterReaddress);
    const wanted = (argv.length === 0 ? [""] : (argv as string[])).map(wantedAddress);
    if (flags["data-network"]) {
      const asked = wanted.map(({ node, address }) => ({ node, address: address === "none" ? "" : address }));
      return this.print(flags, dataReaddressed((await setDataAddresses(this.daemon(flags), asked)).changed));
    }
    const addresses = await Promise.all(
      wanted.map(async (one) => ({ ...one, address: await readAddress(one.address) })),
    );
    const dataDir = flags["data-dir"];
    if (dataDir !== undefined) {
      const { readdressIn } = await import("../../../daemon/membership/offline-addresses.ts");
      return this.print(flags, readdressed(await readdressIn(resolve(dataDir), addresses), null));
    }
    const { changed, configurationIndex } = await this.daemon(flags).once(
      (daemon, options) => daemon.cluster.readdress({ addresses }, options),
      defaultWaitMs,
    );
    await this.print(flags, readdressed(changed, configurationIndex));
  }
}

function wantedAddress(text: string): { readonly node: string; readonly address: string } {
  const [, node, address] = /^([^=]+)=(.+)$/s.exec(text) ?? [];
  if (node !== undefined && address !== undefined) return { node, address };
  const message = text === "" ? "no member is named" : `${JSON.stringify(text)} does not name a member and its address`;
  throw new UserError("INVALID_ARGUMENT", message, { next: "Give NODE=HOST:PORT, for example n2=192.0.2.12:7100." });
}
