/**
 * The check of traces: its switch, and its checkpoints. The cluster keeps their hashes, and nodes may remove older
 * files.
 */

import { UserError } from "../../../base/errors.ts";
import type { CheckpointPiece, CheckpointStore } from "../../../trace/checkpoint-files.ts";
import type {
  RecordCheckpointRequest,
  SetCheckRequest,
  SetCheckResponse,
} from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Requests } from "../../requests/requests.ts";
import { executeAsked, requireCluster, type ServiceParts } from "../service-parts.ts";

export async function recordCheckpoint(
  parts: ServiceParts & { readonly requests: Requests },
  asked: RecordCheckpointRequest,
  context: CallContext,
): Promise<{ readonly index: number }> {
  requireCluster(parts);
  const { hash, nodes } = asked;
  const { index } = await executeAsked(parts, asked, { kind: "trace-checkpoint", hash, nodes }, context);
  return { index };
}

export async function* readCheckpoint(store: CheckpointStore, hash: string): AsyncIterable<CheckpointPiece> {
  const file = await store.find(hash);
  if (file === undefined) throw new UserError("NOT_FOUND", `this node has no checkpoint with the hash ${hash}`);
  yield* store.read(file);
}

export async function setCheck(
  parts: ServiceParts,
  asked: SetCheckRequest,
  context: CallContext,
): Promise<SetCheckResponse> {
  requireCluster(parts);
  return (await executeAsked<SetCheckResponse>(parts, asked, { kind: "check-set", isOn: asked.on }, context)).value;
}
