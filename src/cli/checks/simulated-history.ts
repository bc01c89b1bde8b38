/** Converts the requests of simulated clients to a history for the linearizability checker. */

import { assert, present } from "../../base/assert.ts";
import type { KvWritten } from "../../core/state-machine/model/commands.ts";
import type { ClientRequest } from "../../sim/clients/history.ts";
import type { HistoryOperation, Operation, OperationResult } from "../../checker/verify/history/history-operation.ts";

/** One operation for each request, however many attempts it had. */
export function historyOf(requests: readonly ClientRequest[]): HistoryOperation[] {
  return requests.map(({ client, request, askedMs, outcome }): HistoryOperation => {
    const result = outcome === null ? null : resultOf(request, outcome.answer);
    return {
      client,
      operation: operationOf(request),
      invokedAt: askedMs,
      returnedAt: result === null ? null : (outcome?.answeredMs ?? null),
      result,
    };
  });
}

function operationOf(request: ClientRequest["request"]): Operation {
  switch (request.kind) {
    case "kv-get":
      return { kind: "get", key: request.key };
    case "kv-put":
      return { ...request, kind: "put" };
    case "kv-put-if-absent":
      return { ...request, kind: "put-if-absent" };
    case "kv-cas":
      return { ...request, kind: "cas" };
    case "kv-delete":
      return { ...request, kind: "delete" };
  }
}

/** Returns the result that the client received. Null if the client does not know the outcome. */
function resultOf(
  request: ClientRequest["request"],
  answer: NonNullable<ClientRequest["outcome"]>["answer"],
): OperationResult | null {
  if ("appliedIndex" in answer) {
    const { record, appliedIndex } = answer;
    if (record === null) return { kind: "absent", index: appliedIndex };
    const { value, version, changedIndex } = record;
    return { kind: "found", value, version, changedIndex, index: appliedIndex };
  }
  const { index } = answer;
  if (!answer.ok) {
    const { code } = answer;
    if (code === "SESSION_EXPIRED") return null;
    assert(
      code === "ALREADY_EXISTS" || code === "NOT_FOUND" || code === "CONFLICT",
      `an operation on a key is not refused with ${code}`,
    );
    return { kind: "refused", code, index };
  }
  const { version } = present(answer.value as KvWritten | null, "an accepted operation tells its version");
  return { kind: request.kind === "kv-delete" ? "deleted" : "written", version, index };
}
