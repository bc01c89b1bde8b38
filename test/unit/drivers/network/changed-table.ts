/** A program for a network namespace of its own. It prints the changes of an admin that the daemon does not undo. */

import { execFileSync } from "node:child_process";

import type { NetworkPlan } from "../../../../src/core/state-machine/model/networks/network-plan.ts";
import { MachineNetworks } from "../../../../src/drivers/network/machine-networks.ts";

const plans = [{ port: 4789, peers: [{ host: "192.0.2.2" }] }] as unknown as readonly NetworkPlan[];
const networks = new MachineNetworks("/nonexistent", { version: "", resolvers: async () => [] });
const nft = (...words: readonly string[]): string => execFileSync("nft", words, { encoding: "utf8" });

await networks.protect(plans);
const wanted = nft("list ruleset");
// A table that is set again gets a new handle.
const withHandles = nft("-a", "list ruleset");
await networks.protect(plans);
const kept = nft("-a", "list ruleset") === withHandles ? [] : ["an intact table is set again"];
for (const change of [
  "flush ruleset",
  "flush set inet blixard_networks workers4",
  "insert rule inet blixard_networks in accept",
  "add table inet blixard_networks { flags dormant; }",
]) {
  nft(change);
  await networks.protect(plans);
  if (nft("list ruleset") !== wanted) kept.push(change);
}
console.log(JSON.stringify(kept));
