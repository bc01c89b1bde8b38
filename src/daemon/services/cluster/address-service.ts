/** Answers the calls about the addresses of members. */

import { UserError } from "../../../base/errors.ts";
import { nodeSubject } from "../../../core/state-machine/model/access/credential-record.ts";
import { members } from "../../../core/raft/configuration.ts";
import { committedConfiguration } from "../../../core/raft/state.ts";
import type { IdentifyResponse, ReaddressRequest, ReaddressResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { NodeKeys } from "../../../transport/tls/node-keys.ts";
import type { Init } from "../../../transport/wire.ts";
import { addressChanges, requireVacated, stillThere } from "../../membership/addresses.ts";
import type { Membership } from "../../membership/membership.ts";
import { recorded } from "../logins/access-record.ts";
import { type ServiceParts, requireCluster, timeoutOf } from "../service-parts.ts";

export interface AddressParts extends ServiceParts {
  readonly membership: () => Membership;
  readonly keys: NodeKeys;
  /** The address that this daemon gives to other nodes. */
  readonly ownAddress: () => string;
  readonly isConnected: (node: string) => boolean;
}

/** Tells a node where the cluster looks for it, and which keys its voters have. */
export function addressesFor(
  { groupMember, ownAddress }: AddressParts,
  node: string,
  { caller }: CallContext,
): Pick<IdentifyResponse, "address" | "memberAddress" | "configurationIndex" | "voterKeys"> {
  const { configuration, index } = committedConfiguration(groupMember.raft);
  const member = caller.kind === "stranger" ? undefined : members(configuration).find(({ id }) => id === node);
  const voters = caller.kind === "node" ? [...configuration.voters, ...(configuration.outgoing ?? [])] : [];
  const voterKeys = voters.flatMap(({ id }) => {
    const keys = groupMember.state.credentials.get(nodeSubject(id))?.keys;
    return keys === undefined ? [] : [{ nodeId: id, keys: [...keys] }];
  });
  return {
    address: ownAddress(),
    memberAddress: member?.address ?? "",
    configurationIndex: member ? index : 0,
    voterKeys,
  };
}

export async function readdress(
  parts: AddressParts,
  { addresses }: ReaddressRequest,
  context: CallContext,
): Promise<Init<ReaddressResponse>> {
  const { groupMember, requests, keys } = parts;
  requireCluster(parts);
  await requests.linearize(timeoutOf(context));
  const { configuration, index } = committedConfiguration(groupMember.raft);
  const changes = addressChanges(members(configuration), addresses, keys.own !== null);
  const nameOf = (id: string): string => parts.membership().resolve(id).name;
  for (const { id, from, to } of changes) {
    if (id === groupMember.raft.self)
      throw new UserError("WRONG_STATE", `the address of ${nameOf(id)} cannot change: it runs at ${from}`, {
        next: `Stop it, and repeat this on another member. Without a quorum, run on its machine: \`blixard cluster readdress ${nameOf(id)}=${to} --data-dir DIR\`.`,
      });
    if (parts.isConnected(id)) throw stillThere(nameOf(id), "its daemon is connected to the cluster");
  }
  await Promise.all(changes.map((change) => requireVacated(change, nameOf(change.id), keys)));
  if (changes.length === 0) return { configurationIndex: index };
  const subject = changes
    .map(({ id }) => nameOf(id))
    .slice(0, 3)
    .join(", ");
  const done = await recorded(parts, context, { what: "cluster-readdress", subject }, () =>
    parts.membership().changes.readdress(changes, timeoutOf(context)),
  );
  return {
    configurationIndex: done.index,
    changed: changes.map(({ id, from, to }) => ({ nodeId: id, name: nameOf(id), formerAddress: from, address: to })),
  };
}
