/** What the services do for VMs that are pinned to their worker (`core/state-machine/model/vms/pinning.ts`). */

import { randomUUID } from "node:crypto";
import { UserError } from "../../../base/errors.ts";
import { isOwnAddress } from "../../../base/loopback-address.ts";
import { pinnedTo } from "../../../core/state-machine/decisions/failover/pinning.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { members } from "../../../core/raft/configuration.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import { parseAddress } from "../../../transport/address.ts";
import { knock } from "../../../transport/knock.ts";
import type { CallContext } from "../../../transport/service.ts";
import { executeAsked, readAs, type ServiceParts } from "../service-parts.ts";

/** Protects safety: a machine that answers in this time is not declared dead. Its kernel answers, not its daemon. */
const knockMs = 1_500;

/** Lets the pinned VMs of a worker leave it, because an operator asserts that its machine is off. */
export async function releasePinnedVms(
  parts: ServiceParts,
  node: NodeId,
  asserted: string,
  context: CallContext,
): Promise<void> {
  await readAs(parts, { consistent: true }, context);
  const { state } = parts.groupMember;
  const lease = state.leases.get(node);
  if (lease === undefined || pinnedTo(state, node).length === 0) return;
  await refuseAnswering(parts, node);
  const command = { kind: "lease-off", node, epoch: lease.epoch, asserted } as const;
  // Use a new request id, because the drain that follows needs that of the client.
  const request = { client: randomUUID(), sequence: 1, acknowledged: 1, opened: null };
  await executeAsked(parts, { request }, command, context);
}

/** Throws if the machine answers TCP, even with a reset. At a local address, only an accepted connection counts. */
async function refuseAnswering({ groupMember }: ServiceParts, node: NodeId): Promise<void> {
  const member = members(configurationInForce(groupMember.raft).configuration).find(({ id }) => id === node);
  if (member === undefined) return;
  const { name, address } = member;
  const { host, port } = parseAddress(address);
  const answer = await knock(host, port, knockMs);
  if (answer === "none" || (answer === "refused" && isOwnAddress(host))) return;
  const how = answer === "accepted" ? "accepts connections" : "refuses connections, which only a running machine does";
  throw new UserError("WRONG_STATE", `the machine of ${name} is not off: ${address} ${how}`, {
    node,
    next: "Start its daemon, which adopts its VMs; or turn the machine off and try again. Nothing was changed.",
  });
}
