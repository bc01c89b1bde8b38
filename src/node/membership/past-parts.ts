/** What the checks for nodes from the past use: for former epochs, for copies, and for rollbacks. */

import type { NodeId } from "../../raft/message.ts";
import type { Replica } from "../../replica/replica.ts";
import type { Loop } from "../../shell/loop.ts";
import type { Clock } from "../../shell/ports.ts";
import type { Retirement } from "../../storage/storage.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import type { RunningPeerTransport } from "../../transport/peers/peer.ts";
import type { TlsSecurity } from "../../transport/access/security.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import type { DialNode } from "../host/connections.ts";
import type { Log } from "../host/log.ts";
import type { OwnIdentity } from "../host/own-identity.ts";
import type { Requests } from "../requests/requests.ts";
import type { StoredAddresses } from "./addresses.ts";

export interface PastParts {
  readonly self: NodeId;
  readonly identity: OwnIdentity;
  readonly addresses: StoredAddresses;
  /** That of `meta`. The loop has those of all groups. */
  readonly replica: Replica;
  readonly loop: Pick<Loop, "replicas">;
  readonly requests: Requests;
  readonly keys: NodeKeys;
  readonly security: TlsSecurity;
  readonly dialNode: DialNode;
  readonly transport: () => RunningPeerTransport;
  readonly trace: TraceWriter;
  readonly clock: Clock;
  readonly log: Log;
  /** Ends the part of this node in its cluster for good. */
  readonly retire: (retirement: Retirement) => void;
}

export function memberName({ addresses }: Pick<PastParts, "addresses">, node: NodeId): string {
  return addresses.members().find(({ id }) => id === node)?.name ?? node;
}
