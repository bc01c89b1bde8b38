/** Keeps a daemon from running at another address than the one at which the cluster looks for it. */

import { UserError } from "../../base/errors.ts";
import type { Member } from "../../core/raft/configuration.ts";
import { formatAddress, isSameAddress, parseAddress } from "../../transport/address.ts";
import type { Security } from "../../transport/access/security.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import type { DaemonConfig } from "../host/config.ts";
import { dial } from "../host/connections.ts";
import { tryCall } from "../host/member-call.ts";
import type { OwnIdentity } from "../host/own-identity.ts";
import { type StoredAddresses, requireVacated } from "./addresses.ts";

const answerMs = 3_000;
/** Voters come first among the members, and one answer is enough. */
const mostAsked = 9;

interface StartingNode {
  readonly config: Pick<DaemonConfig, "listen" | "advertise" | "dataDir">;
  readonly identity: OwnIdentity;
  readonly addresses: StoredAddresses;
  readonly keys: NodeKeys;
  readonly security: Security;
}

/** Returns the address to listen on. Throws if the other members would look for this node elsewhere. */
export async function checkedListen(node: StartingNode): Promise<string> {
  const { config, identity, addresses, keys } = node;
  const all = addresses.members();
  const self = all.find(({ id }) => id === identity.stored.nodeId);
  const asked = parseAddress(config.listen, 0);
  const isAnyPort = asked.port === 0 && config.advertise == null;
  if (self === undefined || (isAnyPort && all.length === 1)) return config.listen;
  const listen = isAnyPort ? formatAddress({ ...asked, port: parseAddress(self.address).port }) : config.listen;
  const address = config.advertise ?? listen;
  const change = addresses.unrecorded(self.id);
  if (change !== undefined) await requireVacated(change, self.name, keys);
  if (isSameAddress(address, self.address)) return listen;
  // Ask other members: the address may have been changed while this node was down.
  const others = all.filter((member) => member !== self).slice(0, mostAsked);
  const known = await Promise.all(others.map((other) => addressKnownTo(other, node)));
  if (known.some((one) => isSameAddress(one, address))) return listen;
  const command = `blixard cluster readdress ${self.name}=${address}`;
  const offline = `\`${command} --data-dir ${config.dataDir}\``;
  const how = known.some((one) => one !== "")
    ? `run \`${command}\` on another member`
    : `run ${offline} here, and name all other members that have moved, too`;
  throw wrongAddress(self.name, self.address, address, how);
}

/** Returns an empty text if the member does not say it. */
async function addressKnownTo({ id, address }: Member, { identity, security }: StartingNode): Promise<string> {
  const client = dial(address, answerMs, security, id);
  const answer = await tryCall(client, ({ cluster }) => cluster.identify({ nodeId: identity.stored.nodeId }));
  return answer?.clusterId === identity.clusterId && answer.epoch === identity.epoch ? answer.memberAddress : "";
}

/** `how` says how an admin changes the recorded address. */
export function wrongAddress(name: string, recorded: string, actual: string, how: string): UserError {
  return new UserError("INVALID_CONFIG", `the cluster knows node ${name} at ${recorded}, not at ${actual}`, {
    next: `Start it at ${recorded}. To change its address, ${how}.`,
  });
}
