/**
 * Finds a firewall that drops the packets of guests on a bridge. With `br_netfilter`, bridged packets pass the chain
 * FORWARD of iptables, whose policy Docker sets to DROP.
 */

import { readFile } from "node:fs/promises";

import { fallBack } from "../../base/os/expected-errors.ts";
import { runTool, ToolError } from "./tools.ts";

/** Returns why guests on this bridge reach no other machine, and what to do; null if nothing indicates that. */
export async function bridgeObstacle(bridge: string): Promise<string | null> {
  const switches = ["/proc/sys/net/bridge/bridge-nf-call-iptables", `/sys/class/net/${bridge}/bridge/nf_call_iptables`];
  const values = await Promise.all(switches.map((path) => readFile(path, "utf8").catch(fallBack("", "absent"))));
  if (values.every((value) => value.trim() !== "1")) return null;
  // iptables keeps its rules in nftables or in the legacy tables, and a machine may lack either program.
  const listings = await Promise.all(
    [
      ["nft", "list", "table", "ip", "filter"],
      ["iptables", "-S"],
    ].map((command) => runTool(command).catch(fallBack("", ToolError))),
  );
  if (!listings.some((rules) => dropsBridged(rules, bridge))) return null;
  const rule = `iptables -I FORWARD -i ${bridge} -o ${bridge} -j ACCEPT`;
  return `the FORWARD policy of its worker, which Docker sets to DROP, blocks the bridge ${bridge}; run there: ${rule}`;
}

/** Any rule that accepts packets of the bridge counts as an exception that the operator has made on purpose. */
export function dropsBridged(rules: string, bridge: string): boolean {
  if (!/^-P FORWARD DROP$|hook forward .*policy drop/m.test(rules)) return false;
  const namesBridge = (word: string): boolean =>
    word === bridge || word.includes("physdev") || (/.[*+]$/.test(word) && bridge.startsWith(word.slice(0, -1)));
  return !rules.split("\n").some((rule) => /\baccept\b/i.test(rule) && rule.split(/[\s",]+/).some(namesBridge));
}
