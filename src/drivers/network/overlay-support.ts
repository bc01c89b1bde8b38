/** Finds out whether this machine can take part in networks, by making one in a namespace that ends at once. */

import { existsSync } from "node:fs";

import { isInstalled, runTool } from "./tools.ts";

const packages = { ip: "iproute2", bridge: "iproute2", nft: "nftables", unshare: "util-linux", nsenter: "util-linux" };

const trial = `
ip link add br0 type bridge 2>/dev/null || { echo its kernel has no bridges; exit; }
ip link add vx type vxlan id 1 dstport 7100 2>/dev/null || { echo its kernel has no VXLAN; exit; }
nft 'table bridge trial { chain from { type filter hook prerouting priority 0; meta pkttype set host; }; }' 2>/dev/null ||
  echo its kernel has no nftables for bridges`;

/** A trial that has succeeded is not repeated. */
let hasPassed = false;

/** Returns why this machine cannot take part, or null. */
export async function overlayObstacle(): Promise<string | null> {
  if (hasPassed) return null;
  if (process.getuid?.() !== 0) return "its daemon does not run as root";
  const missing = Object.entries(packages).find(([program]) => !isInstalled(program));
  if (missing !== undefined) return `${missing[1]} is not installed`;
  if (!existsSync("/dev/net/tun")) return "it has no /dev/net/tun";
  const said = await runTool(["unshare", "--net", "sh", "-c", trial]).catch(
    (error: Error) => `it cannot make network namespaces (${error.message.slice(0, 100)})`,
  );
  hasPassed = said === "";
  return hasPassed ? null : said.trim();
}
