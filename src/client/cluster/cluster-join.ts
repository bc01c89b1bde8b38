/** Lets a running daemon join a cluster. A former member first starts again as a new node. */

import type {
  JoinClusterRequest,
  JoinClusterResponse,
  CreateTokenResponse,
} from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { type DaemonSession, defaultWaitMs } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/user-error.ts";
import { listVolumes } from "../vms/workload-list.ts";
import { loopbackAddressOf } from "../../base/os/loopback-name.ts";
import { parseAddress } from "../../transport/address.ts";
import { invitationIn } from "../../transport/access/invitation.ts";

export async function joinCluster(
  daemon: DaemonSession,
  request: Init<JoinClusterRequest>,
): Promise<JoinClusterResponse> {
  const join = () => daemon.once((client, options) => client.cluster.joinCluster(request, options), defaultWaitMs);
  const first = await join();
  if (!first.restarts) return first;
  await daemon.wait(
    async (client, options) => {
      const status = await client.cluster.nodeStatus({ evenIfRetired: true }, options).catch(whileRestarting);
      if (status !== null && status.nodeId !== first.nodeId) return { done: true, value: null };
      return { done: false, state: "the former node shuts down its VMs" };
    },
    "the daemon to start as a new node",
    "See the log of the daemon, and repeat the command.",
  );
  return join();
}

function whileRestarting(thrown: unknown): null {
  if (["UNREACHABLE", "OUTCOME_UNKNOWN", "TIMEOUT"].includes(userErrorOf(thrown)?.code ?? "")) return null;
  throw thrown;
}

/** Returns notes about the disks that were adopted when the node joined. */
export async function broughtNotes(daemon: DaemonSession, nodeId: string): Promise<readonly string[]> {
  const own = (await listVolumes(daemon, true)).volumes.filter((volume) => volume.nodeId === nodeId);
  const namesOf = (isUnknown: boolean): string =>
    own.flatMap(({ vm, state }) => ((state === "unknown") === isUnknown ? [vm] : [])).join(", ");
  const known = namesOf(false);
  const unknown = namesOf(true);
  return [
    ...(known === "" ? [] : [`it has disks of ${known}; \`blixard vm status NAME\` says what a VM waits for`]),
    ...(unknown === "" ? [] : [`it has disks without a VM: ${unknown}; see \`blixard volume import --help\``]),
  ];
}

export interface JoinAdvice {
  readonly warning: string;
  /** The token has the name and the addresses, so `blixard join` needs nothing else. */
  readonly isComplete: boolean;
}

export async function joinAdvice({ token, addresses }: CreateTokenResponse): Promise<JoinAdvice> {
  const hosts = addresses.map((address) => parseAddress(address).host);
  const resolved = await Promise.all(hosts.map(loopbackAddressOf));
  const isLocal = addresses.length > 0 && !resolved.includes(null);
  const shown = addresses.map((address, at) =>
    resolved[at] === hosts[at] ? address : `${address} is ${resolved[at]}`,
  );
  const local = `the cluster listens only on loopback (${shown.join(", ")}), so no other machine can join; \`blixard cluster readdress --help\` says how to change that`;
  return { warning: isLocal ? local : "", isComplete: invitationIn(token) !== null };
}
