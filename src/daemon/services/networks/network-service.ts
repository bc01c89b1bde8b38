/** Handlers for networks. */

import type { WorkerAnswered } from "../../../core/state-machine/model/commands.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import {
  type NetworkCommand,
  type NetworkRecord,
  overlayProblem,
  vmAddresses,
} from "../../../core/state-machine/model/networks/network-record.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { listNetworks } from "../../../core/state-machine/state/query.ts";
import { textOf } from "../../../core/state-machine/texts/wording.ts";
import type { NetworkRequest, NetworkSettings, NetworkView } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { executeAsked, readAs, requireCluster, type ServiceParts } from "../service-parts.ts";
import { type ClaimParts, knownNodes, refuseNodeInPool } from "../vms/node-claims.ts";
import { versionOf } from "../../../core/state-machine/state/versions.ts";

export type NetworkHandlers = Pick<ServiceHandlers["cluster"], "createNetwork" | "deleteNetwork" | "listNetworks">;

export function networkHandlers(parts: ServiceParts & ClaimParts): NetworkHandlers {
  const { groupMember } = parts;
  const change = (kind: NetworkCommand["kind"]) => async (asked: NetworkRequest, context: CallContext) => {
    requireCluster(parts);
    const name = parseName(asked.name, "network name");
    const settings = kind === "network-create" && asked.settings !== null ? settingsOf(asked.settings) : {};
    if (kind === "network-create" && asked.settings?.poolFirst)
      refuseNodeInPool(knownNodes(parts), asked.settings.poolFirst, asked.settings.poolLast);
    const { index } = await executeAsked<WorkerAnswered>(parts, asked, { kind, name, ...settings }, context);
    const network = groupMember.state.networks.get(name);
    return { index, network: network === undefined ? null : viewOf(groupMember.state, network) };
  };
  return {
    createNetwork: change("network-create"),
    deleteNetwork: change("network-delete"),
    async listNetworks({ read }, context) {
      const freshness = await readAs(parts, read, context);
      const { state } = groupMember;
      return { freshness, networks: listNetworks(state).map((network) => viewOf(state, network)) };
    },
  };
}

/** Leaves out the fields that the request has not set. */
function settingsOf(asked: NetworkSettings): object {
  const { range, internal, encrypted, project, bridge, vlan, poolFirst: first, poolLast: last, gateway, dns } = asked;
  const pool = (first || last) && { first, last };
  const servers = dns.length > 0 && dns;
  const fields = { range, internal, encrypted, project, bridge, vlan, pool, gateway, dns: servers };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => Boolean(value)));
}

function viewOf(state: ReplicatedState, network: NetworkRecord): Init<NetworkView> {
  const { name, number, pool, lastAddress: _, ...settings } = network;
  const { first, last } = vmAddresses(network);
  const absent = state.workers.keys().flatMap((node) => {
    const worker = state.workers.get(node);
    const problem = worker?.drivers.includes("qemu") === true ? overlayProblem(worker, network) : null;
    return problem === null ? [] : [{ name: worker?.name ?? node, reason: textOf(problem, levelOf(state)) }];
  });
  return {
    name,
    number,
    version: versionOf(state, "network", name),
    vms: state.networkVms.get(name)?.size ?? 0,
    addresses: last - first + 1,
    absent,
    settings: { ...settings, poolFirst: pool?.first ?? "", poolLast: pool?.last ?? "" },
  };
}
