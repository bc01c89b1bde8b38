/** Sets the data addresses of members. */

import { UserError, withAdvice } from "../../base/errors.ts";
import type { MemberAddress, ReaddressResponse } from "../../transport/messages.generated.ts";
import { type DaemonSession, defaultWaitMs } from "../session/daemon-session.ts";

/** An empty address removes that of its node. */
export function setDataAddresses(daemon: DaemonSession, addresses: MemberAddress[]): Promise<ReaddressResponse> {
  return daemon.write((client, request, options) => client.cluster.setDataAddresses({ request, addresses }, options), {
    defaultMs: defaultWaitMs,
  });
}

/** For a node that has just become a member. Returns whether its address has changed. */
export async function setOwnDataAddress(daemon: DaemonSession, address: string | undefined): Promise<boolean> {
  if (address === undefined) return false;
  const { name: node } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  const { changed } = await setDataAddresses(daemon, [{ node, address }]).catch((error: unknown) => {
    if (!(error instanceof UserError)) throw error;
    throw new UserError(error.code, `${node} is a member, but has not got its data address: ${withAdvice(error)}`, {
      next: `Then run \`blixard cluster readdress --data-network ${node}=ADDRESS\`.`,
    });
  });
  return changed.length > 0;
}
