/** Gives members their data addresses. They open them by themselves (`data-network.ts`). */

import { UserError } from "../../../base/errors.ts";
import { isLoopback } from "../../../base/loopback-address.ts";
import { type Member, members } from "../../../core/raft/configuration.ts";
import { committedConfiguration } from "../../../core/raft/state.ts";
import { dataNetworkLevel } from "../../../core/state-machine/model/level.ts";
import type { Name } from "../../../core/state-machine/model/names.ts";
import { formatAddress, parseAddress, parseDataAddress } from "../../../transport/address.ts";
import type { DataAddressRequest, ReaddressResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { namedMembers } from "../../membership/addresses.ts";
import { executeAsked, readAs, requireLevel, type ServiceParts } from "../service-parts.ts";

export async function setDataAddresses(
  parts: ServiceParts,
  asked: DataAddressRequest,
  context: CallContext,
): Promise<Init<ReaddressResponse>> {
  const { groupMember } = parts;
  await readAs(parts, { consistent: true }, context);
  requireLevel(parts, dataNetworkLevel, "nodes can have a data address");
  const { configuration, index } = committedConfiguration(groupMember.raft);
  const all = members(configuration);
  const wanted = namedMembers(all, asked.addresses).map(({ member, address }) => ({
    nodeId: member.id,
    name: member.name as Name,
    formerAddress: groupMember.state.dataAddresses.get(member.id)?.address ?? "",
    address: address && usableAddress(address, member, all),
  }));
  const changes = wanted.map(({ nodeId: node, name, address }) => ({ node, name, ...(address !== "" && { address }) }));
  await executeAsked(parts, asked, { kind: "data-addresses", changes }, context);
  return { configurationIndex: index, changed: wanted.filter((one) => one.address !== one.formerAddress) };
}

function usableAddress(text: string, member: Member, all: readonly Member[]): string {
  const first = parseAddress(member.address);
  const address = parseDataAddress(text, first.port);
  const next = `Give the address that the machine of ${member.name} has on the second network.`;
  const refuse = (why: string) => new UserError("INVALID_ARGUMENT", `${text} is no data address: ${why}`, { next });
  const owner = all.find((one) => parseAddress(one.address).host === address.host);
  if (owner !== undefined) throw refuse(`it is the first address of ${owner.name}`);
  // A cluster without keys is on loopback, and so opens no port to other machines.
  if (isLoopback(address.host) !== isLoopback(first.host))
    throw refuse(`only one of it and ${member.address} is on loopback`);
  return formatAddress(address);
}
