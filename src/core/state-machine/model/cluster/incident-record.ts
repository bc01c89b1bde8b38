/**
 * Notifications (row X7). An incident is a row from the entry that opens it until every target has been told that it
 * is over. A target records up to which entry it has been told, so the next leader sends what the former one has not
 * confirmed. Without a target, there are no incidents.
 */

import { isCount, isIdentifier, isListOf, isMessage, isName, isOneOf, isShape } from "../check-value.ts";
import { type Shape, shape } from "../check-value.ts";
import type { OutsideCredential } from "../access/outside-credential.ts";
import type { Name } from "../names.ts";
import { type WebhookFormat, webhookFormats } from "./webhook-format.ts";

export interface MailSettings {
  readonly to: readonly string[];
  readonly from: string;
  /** `smtp://HOST:PORT`, or `smtps://HOST:PORT` for TLS from the first byte. */
  readonly server: string;
  readonly login?: { readonly user: string; readonly password: OutsideCredential };
}

/** It has either `webhook` or `mail`. The URL of a webhook is a secret. */
export interface TargetSettings {
  readonly webhook?: OutsideCredential;
  /** Absent: `json`. */
  readonly format?: Exclude<WebhookFormat, "json">;
  readonly mail?: MailSettings;
  /** Certificates in PEM, which replace the authorities of the system for this target. */
  readonly authorities?: readonly string[];
  /** The shortest time between two messages. */
  readonly everyMs: number;
}

export interface TargetRecord {
  readonly settings: TargetSettings;
  /** The entry that has given the target these settings. */
  readonly sinceIndex: number;
  /** The target has all changes of incidents up to this entry. */
  readonly sentIndex: number;
  /** Why the last message was not delivered. */
  readonly failure?: string;
}

/** The level from which on each kind of incident may be in the log. */
export const incidentLevels = {
  "worker-failed": 6,
  failover: 6,
  "failover-blocked": 7,
  "vm-failed": 7,
  "vm-unhealthy": 7,
  "vm-paused-by-disk": 7,
  "copy-missing": 6,
  "disk-damaged": 7,
  "pool-filling": 7,
  "pool-unavailable": 7,
  "backup-failed": 6,
  "backup-lock-reduced": 9,
  violation: 6,
  "certificate-expires": 6,
  "node-duplicated": 7,
  "vm-trouble": 9,
  "node-trouble": 9,
  "worker-maintained": 10,
} as const;
export type IncidentKind = keyof typeof incidentLevels;

export interface Problem {
  readonly kind: IncidentKind;
  /** Identifies the object among those of this kind: a uuid, for example. */
  readonly about: string;
  /** Its name, for people. */
  readonly subject: string;
  readonly detail: string;
}

export function shortDetail(text: string): string {
  return Array.from(text).slice(0, 300).join("");
}

/**
 * Why an incident is over. `mended`: the subject works again. `unwanted`: the setting that it has failed is gone, such
 * as a health check or a schedule. `failed`: its worker has failed, which is another incident.
 */
export type IncidentOutcome = "mended" | "stopped" | "deleted" | "removed" | "moved" | "unwanted" | "failed";

/** From this level on, an incident that is over has an outcome. */
export const outcomeLevel = 10;

export interface Stamp {
  readonly index: number;
  readonly timeMs: number;
}

export interface IncidentRecord extends Problem {
  readonly id: string;
  readonly begun: Stamp;
  readonly over?: Stamp;
  readonly outcome?: IncidentOutcome;
}

/** Returns the key of an open incident. The key of a closed one has the index of its end as a suffix. */
export function incidentKey({ kind, about }: Pick<Problem, "kind" | "about">): string {
  return `${kind}/${about}`;
}

/** Returns `about` of a general incident. `id` is that of the VM or the node, and `kind` that of its trouble. */
export function troubleAbout(id: string, kind: string): string {
  return `${id}/${kind}`;
}

export function troubleIn(about: string): { readonly id: string; readonly kind: string } {
  const [id = "", kind = ""] = about.split("/");
  return { id, kind };
}

/** How long the incident and the warning about a duplicate daemon last. The duplicate itself exits at once. */
export const duplicateShownMs = 3_600_000;

/** How long the incident about a shorter or removed lock of backups lasts. */
export const reducedLockShownMs = 86_400_000;

export const mostTargets = 16;
/** Maximum number of certificate authorities per target. */
export const mostAuthorities = 8;
/** Maximum number of new problems, and of ended ones, per report. */
const mostReported = 200;

export type NotifyCommand =
  | { readonly kind: "notify-set"; readonly name: Name; readonly settings: TargetSettings }
  | { readonly kind: "notify-remove"; readonly name: Name }
  /** A node says which problems it sees, and the ids of the incidents that are over. */
  | { readonly kind: "notify-report"; readonly begun?: readonly Problem[]; readonly over?: readonly string[] }
  /** The leader has sent the changes up to `index`, or says why it could not. */
  | {
      readonly kind: "notify-result";
      readonly name: Name;
      readonly sinceIndex: number;
      readonly index: number;
      readonly failure?: string;
    };

/** Returns null if there is nothing to report. What exceeds one report is left for the next. */
export function reportOf(begun: readonly Problem[], over: readonly string[]): NotifyCommand | null {
  if (begun.length + over.length === 0) return null;
  return {
    kind: "notify-report",
    ...(begun.length > 0 && { begun: begun.slice(0, mostReported) }),
    ...(over.length > 0 && { over: over.slice(0, mostReported) }),
  };
}

const kind = isMessage;
const isLogin = isShape(shape({ user: isMessage, password: isMessage }));
const isMail = isShape(shape({ to: isListOf(isMessage, 20), from: isMessage, server: isMessage }, { login: isLogin }));
const settingsShape = shape(
  { everyMs: isCount(1_000, 86_400_000) },
  {
    webhook: isMessage,
    format: isOneOf(...webhookFormats.filter((format) => format !== "json")),
    mail: isMail,
    authorities: isListOf(isMessage, mostAuthorities),
  },
);
const problemShape = shape({
  kind: isOneOf(...Object.keys(incidentLevels)),
  about: isMessage,
  subject: isMessage,
  detail: isMessage,
});

export const notifyShapes: readonly (readonly [string, Shape])[] = [
  ["notify-set", shape({ kind, name: isName, settings: isShape(settingsShape) })],
  ["notify-remove", shape({ kind, name: isName })],
  [
    "notify-report",
    shape(
      { kind },
      { begun: isListOf(isShape(problemShape), mostReported), over: isListOf(isIdentifier, mostReported) },
    ),
  ],
  ["notify-result", shape({ kind, name: isName, sinceIndex: isCount(1), index: isCount(0) }, { failure: isMessage })],
];
