/** Takes reports of violations in the traces of nodes, and their acknowledgements. */

import { UserError } from "../../../base/errors.ts";
import type {
  AcknowledgementRecord,
  ViolationAnswered,
} from "../../../core/state-machine/model/cluster/violation-record.ts";
import { localAdministrator } from "../../../core/state-machine/state/author.ts";
import type {
  AcknowledgeViolationRequest,
  ReportViolationRequest,
  ReportViolationResponse,
} from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { executeAsked, requireCluster, type ServiceParts } from "../service-parts.ts";

export async function reportViolation(
  parts: ServiceParts,
  request: ReportViolationRequest,
  context: CallContext,
): Promise<Init<ReportViolationResponse>> {
  requireCluster(parts);
  const { nodeId: node, seq, law, detail } = request;
  const { index, value } = await executeAsked<ViolationAnswered>(
    parts,
    request,
    { kind: "trace-violation", node, seq, law, detail },
    context,
  );
  return { index, changed: value.changed };
}

export async function acknowledgeViolation(
  parts: ServiceParts,
  request: AcknowledgeViolationRequest,
  context: CallContext,
): Promise<AcknowledgementRecord> {
  requireCluster(parts);
  const { lines, text } = request;
  if (text.trim() === "") {
    throw new UserError("INVALID_ARGUMENT", "the acknowledgement has no text", {
      next: "Say what is known about the cause of the violation.",
    });
  }
  const by = context.caller.kind === "user" ? context.caller.name : localAdministrator;
  const command = { kind: "trace-acknowledge", by, text, ...(lines.length > 0 && { lines }) } as const;
  return (await executeAsked<AcknowledgementRecord>(parts, request, command, context)).value;
}
