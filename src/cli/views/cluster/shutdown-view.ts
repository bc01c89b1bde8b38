/** The shutdown and the startup of the cluster as an answer. */

import type { ShutdownStatus } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { shutdownText } from "../../../client/cluster/cluster-shutdown.ts";

export function shutdownAnswer(status: ShutdownStatus, text = shutdownText(status)): Answer {
  const { phase, waits, count, warnings } = status;
  return {
    json: { phase, waits, count, warnings },
    text: () => text,
    notes: warnings.map((warning) => `warning: ${warning}`),
  };
}
