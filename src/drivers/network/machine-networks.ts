/** The networks of one data directory on this machine, and the table that protects their tunnels. */

import { readdir } from "node:fs/promises";
import { join } from "node:path";

import type { NetworkPlan } from "../../core/state-machine/model/networks/network-plan.ts";
import { fallBack, ignore, recover } from "../../base/os/expected-errors.ts";
import { tapPrefix } from "../../core/state-machine/model/networks/nic.ts";
import { Esp } from "./esp.ts";
import { deletionOf, machineRules, machineTable, replyRules, replyTable } from "./filter-rules.ts";
import { JoinedNetwork } from "./joined-network.ts";
import { KeptTable } from "./kept-table.ts";
import { Namespace } from "./namespace.ts";
import type { ProcessOptions } from "./network-process.ts";
import { runTool, ToolError } from "./tools.ts";

/** Calls must not overlap. */
export class MachineNetworks {
  readonly #directory: string;
  readonly #options: Omit<ProcessOptions, "onEnd">;
  /** By the name of their directory, which is their number. */
  readonly #joined = new Map<string, JoinedNetwork>();
  readonly #table = new KeptTable(machineTable);
  /** Whether this directory may have made the table. Other daemons of the machine must not delete it. */
  #mayHaveTable = false;
  /** Initially true, because an earlier daemon may have left the table. */
  #mayHaveReplyTable = true;

  constructor(dataDir: string, options: Omit<ProcessOptions, "onEnd">) {
    this.#directory = join(dataDir, "networks");
    this.#options = options;
  }

  /** Whether an earlier daemon has left networks. */
  async hasAny(): Promise<boolean> {
    return (await this.#present()).length > 0;
  }

  /** `onEnd` is called when a process of the network has ended. */
  async join({ number }: NetworkPlan, onEnd: () => void): Promise<JoinedNetwork> {
    const name = String(number);
    const joined =
      this.#joined.get(name) ?? (await JoinedNetwork.open(join(this.#directory, name), { ...this.#options, onEnd }));
    this.#joined.set(name, joined);
    return joined;
  }

  /**
   * Removes the networks that have no plan. One that still has a guest stays, unless `byForce`, because a running guest
   * cannot get a new tap.
   */
  async keepOnly(plans: readonly NetworkPlan[], byForce = false): Promise<void> {
    for (const name of await this.#present()) {
      this.#mayHaveTable = true;
      if (plans.some(({ number }) => String(number) === name)) continue;
      if (!byForce && (await Namespace.hasDevice(join(this.#directory, name), tapPrefix))) continue;
      await this.#joined.get(name)?.close();
      this.#joined.delete(name);
      await Namespace.remove(join(this.#directory, name));
    }
  }

  /** Must be called before a tunnel is made, and again from time to time: a reload of a firewall deletes all tables. */
  async protect(plans: readonly NetworkPlan[]): Promise<void> {
    const rules = machineRules(plans);
    if (rules === null) return;
    this.#mayHaveTable = true;
    const listed = await runTool(["nft", "list", "table", ...machineTable.split(" ")]).catch(fallBack("", ToolError));
    await this.#table.keep(rules, listed, runTool);
  }

  /** Makes the table for the replies of UDP ports as the plans need it. Must be called as often as `protect`. */
  async keepReplyTable(plans: readonly NetworkPlan[]): Promise<void> {
    const rules = replyRules(plans);
    if (rules === null) {
      if (this.#mayHaveTable && this.#mayHaveReplyTable) await this.#deleteReplyTable();
      return;
    }
    this.#mayHaveTable = true;
    this.#mayHaveReplyTable = true;
    // List only one chain, because the listing of the whole table includes every client.
    const listed = await runTool(["nft", "list", "chain", ...replyTable.split(" "), "in"]).catch(
      fallBack("", ToolError),
    );
    if (!listed.includes(rules.mark)) await runTool(["nft", "-f", "-"], rules.script);
  }

  async #deleteReplyTable(): Promise<void> {
    this.#mayHaveReplyTable = false;
    // A kernel that lacks this kind of table has none to delete.
    await runTool(["nft", "-f", "-"], deletionOf(replyTable)).catch(ignore(ToolError));
  }

  /** Deletes the tables, and the policies and keys of encryption, after the last network. */
  async unprotect(): Promise<void> {
    if (!this.#mayHaveTable) return;
    await runTool(["nft", "-f", "-"], deletionOf(machineTable));
    await this.#deleteReplyTable();
    // Most machines have no ESP policies or keys.
    await new Esp().clear().catch(ignore(ToolError));
    this.#mayHaveTable = false;
  }

  async #present(): Promise<readonly string[]> {
    const names = await readdir(this.#directory).catch(recover([], "ENOENT"));
    return names.filter((name) => /^\d+$/.test(name));
  }
}

/** Removes all networks of a data directory, with their published ports. No daemon may work on them. */
export async function endNetworks(dataDir: string): Promise<void> {
  const networks = new MachineNetworks(dataDir, { version: "", resolvers: async () => [] });
  await networks.keepOnly([], true);
  await networks.unprotect();
}
