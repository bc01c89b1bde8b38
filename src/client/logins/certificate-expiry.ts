/** Warnings about certificates that have expired or soon will, or that no node can renew. */

import type { ReachedNode } from "../cluster/node-survey.ts";

const dayMs = 86_400_000;
const warnedBeforeMs = 30 * dayMs;
/** Public authorities issue certificates for weeks, and their clients renew them late. */
const consoleWarnedBeforeMs = 14 * dayMs;

/** The certificate of the user who runs the command. */
export interface OwnCertificate {
  readonly context: string;
  readonly expiresMs: number;
}

export function expiryWarnings(
  nodes: readonly ReachedNode[],
  own: OwnCertificate | null,
  nowMs: number,
): readonly string[] {
  const warn = (what: string, expiresMs: number, next: string): readonly string[] => {
    const leftMs = expiresMs - nowMs;
    if (leftMs > warnedBeforeMs) return [];
    return [`${what} ${leftMs > 0 ? `expires in ${daysIn(leftMs)}` : `expired ${daysIn(-leftMs)} ago`}; ${next}`];
  };
  const certificates = (kind: string) =>
    nodes.flatMap(({ name, status }) =>
      (status?.certificates ?? []).filter((one) => one.kind === kind).map(({ expiresMs }) => ({ name, expiresMs })),
    );
  // The latest authority signs. An earlier one is there until `rotate-ca --finish`.
  const authority = Math.max(...certificates("authority").map(({ expiresMs }) => expiresMs));
  return [
    ...certificates("node").flatMap(({ name, expiresMs }) =>
      warn(`the certificate of ${name}`, expiresMs, "the node renews it with the help of the leader; see its log"),
    ),
    ...certificates("console")
      .filter(({ expiresMs }) => expiresMs - nowMs <= consoleWarnedBeforeMs)
      .flatMap(({ name, expiresMs }) =>
        warn(`the certificate of the console on ${name}`, expiresMs, "renew its files; see `blixard cluster web`"),
      ),
    ...(authority === -Infinity
      ? []
      : warn("the certificate authority", authority, "replace it with `blixard cluster rotate-ca`")),
    ...(own === null
      ? []
      : warn(
          `your certificate in the context ${own.context}`,
          own.expiresMs,
          "any command renews it if it may write the files",
        )),
  ];
}

/** Warns if no node can sign: after `rotate-ca`, the leader may be lost before other voters have the seal key. */
export function signingWarnings(nodes: readonly ReachedNode[]): readonly string[] {
  const answers = nodes.flatMap(({ status }) => (status === null ? [] : [status.canSign]));
  if (answers.length === 0 || answers.some((canSign) => canSign !== false)) return [];
  return [
    answers.length === nodes.length
      ? "no node can sign certificates; run `blixard cluster rotate-ca`"
      : "no node that answers can sign certificates; if the others are lost, run `blixard cluster rotate-ca`",
  ];
}

function daysIn(ms: number): string {
  const days = Math.floor(ms / dayMs);
  return days === 0 ? "less than a day" : days === 1 ? "1 day" : `${days} days`;
}
