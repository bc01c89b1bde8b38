/** Finds out from the answer of a webhook whether the message has arrived, and why not. */

import type { WebhookFormat } from "../machine/model/incident-record.ts";

/** Where each service puts the reason of a refusal. Other servers may repeat the secret address in their answer. */
const reasonPatterns: Readonly<Record<WebhookFormat, RegExp | null>> = {
  json: null,
  slack: /^([a-z_]+)$/,
  teams: /"code"\s*:\s*"(\w+)"/,
  discord: /"message"\s*:\s*"([\w .,:']+)"/,
  gotify: /"errorDescription"\s*:\s*"([\w .,:']+)"/,
  ntfy: /"error"\s*:\s*"([\w .,:']+)"/,
};

/** Returns null if the message has arrived. `readBody` is called only if the status does not say enough. */
export async function refusalIn(
  format: WebhookFormat,
  status: number,
  readBody: () => Promise<string>,
): Promise<string | null> {
  if (status >= 200 && status < 300) {
    // The connectors of Teams, which came before its workflows, report a failure with the status 200.
    const inner = format === "teams" ? /endpoint returned HTTP error (\d+)/.exec(await readBody())?.[1] : undefined;
    return inner === undefined ? null : `Teams has dropped the message with HTTP status ${inner}`;
  }
  const reason = reasonPatterns[format]?.exec(await readBody())?.[1];
  const hint = format === "json" && status === 400 ? "; a chat service needs its --format" : "";
  return `the server answers with HTTP status ${status}${reason === undefined ? hint : ` (${reason})`}`;
}
