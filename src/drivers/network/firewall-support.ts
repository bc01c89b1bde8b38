/** Finds out whether this machine can enforce firewall rules, by setting some in a namespace that ends at once. */

import { markFilter, sharedScript, tapScript } from "./firewall-scripts.ts";
import { isInstalled, runTool, ToolError } from "./tools.ts";

const packages = { nft: "nftables", tc: "iproute2", unshare: "util-linux" };

const trials = [
  {
    command: ["nft", "-f", "-"],
    input: sharedScript + tapScript("lo", { allow: ["ping", "udp:53"] }),
    lack: "nftables cannot filter bridges",
  },
  { command: ["tc", "-batch", "-"], input: markFilter("lo"), lack: "tc cannot set a filter with clsact and bpf" },
];

/** A trial that has succeeded is not repeated. */
let hasPassed = false;

/** Returns why this machine cannot filter, as a line for the record of the worker, or null. */
export async function firewallObstacle(): Promise<string | null> {
  if (process.getuid?.() !== 0) return "its daemon does not run as root";
  const missing = Object.entries(packages).find(([program]) => !isInstalled(program));
  if (missing !== undefined) return `${missing[1]} is not installed`;
  for (const { command, input, lack } of hasPassed ? [] : trials) {
    try {
      await runTool(["unshare", "--net", ...command], input);
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      return `${lack}: ${error.message.replaceAll(/[^ -~]/g, "?")}`.slice(0, 128);
    }
  }
  hasPassed = true;
  return null;
}
