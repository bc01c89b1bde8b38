/**
 * Keeps guests on bridges from sending into the tunnels of private networks. Their packets come from the network of the
 * machines, and can have the address of a worker, so the receiver cannot refuse them.
 */

import { encryptedPort, plainPort } from "../../core/state-machine/model/networks/nic.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { addressMatches, deletionOf, rulesOf } from "./filter-rules.ts";
import { KeptTable } from "./kept-table.ts";
import { runTool, ToolError } from "./tools.ts";

const table = "bridge blixard_tunnels";

export class TunnelShield {
  readonly #table = new KeptTable(table);
  readonly #run: typeof runTool;
  #isSet = false;

  /** `run` runs a program in the network namespace of the bridges. */
  constructor(run = runTool) {
    this.#run = run;
  }

  /** `addresses` are those of all nodes; none if no tunnel needs the table. */
  async keep(addresses: readonly string[]): Promise<void> {
    if (addresses.length === 0) {
      if (this.#isSet) await this.#run(["nft", "-f", "-"], deletionOf(table));
      return void (this.#isSet = false);
    }
    const ends = [...addressMatches(addresses, "saddr"), ...addressMatches(addresses, "daddr")];
    const drops = ends.map((end) => `${end} udp dport { ${plainPort}, ${encryptedPort} } drop`);
    // A receiver removes any number of tags with the id 0, and nftables reads only one.
    const rules = rulesOf(
      table,
      (mark) => `
  chain from {
    type filter hook prerouting priority -300; policy accept;
    iifname != "blx*" accept
    vlan id 0 vlan type { 0x8100, 0x88a8 } drop comment "${mark}"
    ether type 0x88a8 vlan id 0 drop
    ${drops.join("\n    ")}
  }`,
    );
    const listed = await this.#run(["nft", "list", "table", ...table.split(" ")]).catch(fallBack("", ToolError));
    await this.#table.keep(rules, listed, this.#run);
    this.#isSet = true;
  }
}
