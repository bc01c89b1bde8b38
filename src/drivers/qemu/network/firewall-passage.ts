/**
 * Lets the daemon connect to a port of a guest on a bridge that the rules of the guest close. The table that marks the
 * first packet sees only what this machine sends, so no frame of a guest matches. It names the one connection, so other
 * programs of root do not match either.
 */

import { randomInt } from "node:crypto";

import { assert } from "../../../base/assert.ts";
import { ipText, parseIp } from "../../../base/ip-address.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";
import { deletionOf } from "../../network/filter-rules.ts";
import { daemonMark } from "../../network/firewall-scripts.ts";
import { runTool } from "../../network/tools.ts";

/** Below the ports that the kernel chooses. If the port is taken, `connect` fails, and the caller tries again. */
const localPorts = [20_000, 32_768] as const;

/** `connect` must use the local port that it gets. If the daemon dies meanwhile, the permission ends by itself. */
export async function throughFirewall<T>(
  address: string,
  port: number,
  connect: (localPort: number) => Promise<T>,
): Promise<T> {
  // The agent of a guest reports its addresses, so only the parsed number reaches `nft`.
  const ip = parseIp(address);
  assert(ip !== null, "the kernel has a route to this address");
  const localPort = randomInt(...localPorts);
  const table = `inet blixard_passage_${localPort}`;
  const connection = `${ip.family === 6 ? "ip6" : "ip"} daddr ${ipText(ip)} tcp dport ${port} tcp sport @ports`;
  const rules = `table ${table} {
  set ports { type inet_service; flags timeout; elements = { ${localPort} timeout 60s }; }
  chain out {
    type filter hook output priority 100000; policy accept;
    meta skuid ${process.geteuid?.() ?? 0} ${connection} meta mark set ${daemonMark}
  }
}
`;
  await runTool(["nft", "-f", "-"], deletionOf(table) + rules);
  return connect(localPort).finally(() => runTool(["nft", "-f", "-"], deletionOf(table)).catch(logUnexpected));
}
