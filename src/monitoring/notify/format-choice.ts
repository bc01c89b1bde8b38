/** Chooses the format of a webhook for which none is given. */

import { omitted } from "../../core/state-machine/model/access/outside-credential.ts";
import type { TargetSettings } from "../../core/state-machine/model/cluster/incident-record.ts";
import type { WebhookFormat } from "../../core/state-machine/model/cluster/webhook-format.ts";

/** Each pattern is matched against host, path and query. */
const addressPatterns: readonly (readonly [RegExp, WebhookFormat])[] = [
  [/^hooks\.slack(-gov)?\.com\/services\//, "slack"],
  [/^[^/]+\.(webhook\.office\.com|logic\.azure\.com|api\.powerplatform\.com)\//, "teams"],
  // With a further segment, such as `/slack`, Discord expects the format of another service.
  [/^(\w+\.)?discord(app)?\.com\/api\/(v\d+\/)?webhooks\/\d+\/[\w-]+\/?(\?|$)/, "discord"],
  [/^ntfy\.[^/]+\/[\w-]+(\?|$)/, "ntfy"],
  [/^[^?]+\/message\?(.*&)?token=/, "gotify"],
];

/** Returns the format of the service that has this address, if the address tells. */
export function formatOfAddress(webhook: string): WebhookFormat | undefined {
  if (webhook === omitted) return undefined;
  const { hostname, pathname, search } = new URL(webhook);
  return addressPatterns.find(([pattern]) => pattern.test(`${hostname}${pathname}${search}`))?.[1];
}

/** A target keeps its format if its server is unchanged, because a program there may depend on that format. */
export function defaultFormat(webhook: string, before: TargetSettings | undefined): WebhookFormat {
  if (before?.webhook === omitted) return before.format ?? formatOfAddress(webhook) ?? "json";
  const keepsServer = before?.webhook !== undefined && new URL(before.webhook).origin === new URL(webhook).origin;
  return (keepsServer ? before.format : formatOfAddress(webhook)) ?? "json";
}
