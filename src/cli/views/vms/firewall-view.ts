/** The firewall rules of a VM in `vm status`: those that it is to have, and what its worker has read back. */

import { formatPublishedPort } from "../../../client/values/published-port.ts";
import { opensPort } from "../../../core/state-machine/model/networks/firewall.ts";
import type { VmSpec } from "../../../core/state-machine/model/records.ts";
import type { NetworkFirewall } from "../../../daemon/worker/networks/firewall-status.ts";
import type { Cell } from "../table.ts";

export function publishedText({ publish = [], allow }: VmSpec): string {
  const closed = " (closed by its firewall rules)";
  return publish.map((port) => formatPublishedPort(port) + (opensPort(allow, port) ? "" : closed)).join(", ");
}

export function firewallFields(
  { allow }: VmSpec,
  networks: readonly NetworkFirewall[] = [],
): readonly (readonly [string, Cell])[] {
  return [["allow", allow?.join(" ") ?? null], ...networks.map((one) => ["in force", inForceCell(one)] as const)];
}

function inForceCell({ network, allow, problem }: NetworkFirewall): Cell {
  const text = `${network}: ${[allow.join(" "), problem].filter(Boolean).join("; ")}`;
  return problem === undefined ? text : { text, tone: "bad" };
}
