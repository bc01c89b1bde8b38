/** Dependencies of the checks for stale nodes: nodes of a former epoch, duplicates, and rolled-back nodes. */

import type { NodeId } from "../../core/raft/message.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { Loop } from "../../core/loops/loop.ts";
import type { Retirement } from "../../log-store/storage.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import type { RunningPeerTransport } from "../../transport/peers/peer.ts";
import type { TlsSecurity } from "../../transport/access/security.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import type { Ports } from "../host/daemon-ports.ts";
import type { OwnIdentity } from "../host/own-identity.ts";
import type { StoredAddresses } from "./addresses.ts";

export interface PastParts extends Ports<"self" | "requests" | "dialNode" | "clock" | "log"> {
  readonly identity: OwnIdentity;
  readonly addresses: StoredAddresses;
  /** The member of `meta`. `loop` has the members of all groups. */
  readonly groupMember: GroupMember;
  readonly loop: Pick<Loop, "groupMembers">;
  readonly keys: NodeKeys;
  readonly security: TlsSecurity;
  readonly transport: () => RunningPeerTransport;
  readonly trace: TraceWriter;
  /** Permanently quarantines this node. */
  readonly retire: (retirement: Retirement) => void;
}

export function memberName({ addresses }: Pick<PastParts, "addresses">, node: NodeId): string {
  return addresses.members().find(({ id }) => id === node)?.name ?? node;
}
