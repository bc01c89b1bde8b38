/** Passes the call of a client on to another node, in the name of the client and within its time. */

import type { NodeId } from "../../core/raft/message.ts";
import type { Connection } from "../../transport/client.ts";
import type { CallContext } from "../../transport/service.ts";
import type { DialNode } from "../host/connections.ts";
import { type Call, callAndClose, requireConnection, streamAndClose } from "../host/member-call.ts";
import { timeoutOf } from "./service-parts.ts";

interface Parts {
  readonly dialNode: DialNode;
}

export async function forwardCall<T>(parts: Parts, node: NodeId, context: CallContext, call: Call<Promise<T>>) {
  return callAndClose(dialFor(parts, node, context), call);
}

export async function* forwardStream<T>(
  parts: Parts,
  node: NodeId,
  context: CallContext,
  call: Call<AsyncIterable<T>>,
) {
  yield* streamAndClose(dialFor(parts, node, context), call);
}

function dialFor(parts: Parts, node: NodeId, context: CallContext): Connection {
  return requireConnection(parts.dialNode(node, Math.ceil(timeoutOf(context)), context.caller), node);
}
