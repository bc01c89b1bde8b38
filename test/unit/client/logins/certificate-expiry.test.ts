import { expect, test } from "vitest";
import { expiryWarnings, signingWarnings } from "../../../../src/client/logins/certificate-expiry.ts";
import type { ReachedNode } from "../../../../src/client/cluster/node-survey.ts";

const nowMs = 1_000 * 86_400_000;
const inDays = (days: number): number => nowMs + days * 86_400_000;

/** Returns a node whose certificate and authorities expire after these days. */
const node = (name: string, own: number, ...authorities: readonly number[]): ReachedNode =>
  ({
    name,
    status: {
      certificates: [
        { kind: "node", expiresMs: inDays(own) },
        ...authorities.map((days) => ({ kind: "authority", expiresMs: inDays(days) })),
      ],
    },
  }) as unknown as ReachedNode;

test("warnings begin 30 days before a certificate expires, and go on after that", () => {
  const silent = { name: "n9", status: null } as ReachedNode;
  expect(expiryWarnings([node("n1", 30.1, 31), silent], { context: "prod", expiresMs: inDays(31) }, nowMs)).toEqual([]);
  const nodes = [node("n1", 29.9, 0.5), node("n2", -1.5, 0.5), node("n3", 300, 0.5)];
  expect(
    expiryWarnings(nodes, { context: "prod", expiresMs: inDays(-0.5) }, nowMs).map((text) => text.split(";")[0]),
  ).toEqual([
    "the certificate of n1 expires in 29 days",
    "the certificate of n2 expired 1 day ago",
    "the certificate authority expires in less than a day",
    "your certificate in the context prod expired less than a day ago",
  ]);
});

test("the certificate of the console causes a warning in its last 14 days", () => {
  const warnings = [15, 13].map((days) => {
    const status = { certificates: [{ kind: "console", expiresMs: inDays(days) }] };
    return expiryWarnings([{ name: "n1", status } as unknown as ReachedNode], null, nowMs);
  });
  expect(warnings).toEqual([[], [expect.stringContaining("the certificate of the console on n1 expires in 13 days")]]);
});

test("an authority that was replaced causes no warning", () => {
  expect(expiryWarnings([node("n1", 300, -5, 7_000)], null, nowMs)).toEqual([]);
});

test("a cluster in which no node can sign certificates needs another authority", () => {
  const all = (...answers: readonly (boolean | null | undefined)[]): readonly ReachedNode[] =>
    answers.map((canSign) => ({ status: canSign === undefined ? null : { canSign } }) as ReachedNode);
  expect(signingWarnings(all(false, false))).toEqual([
    "no node can sign certificates; run `blixard cluster rotate-ca`",
  ]);
  expect(signingWarnings(all(undefined, false, false))).toEqual([
    "no node that answers can sign certificates; if the others are lost, run `blixard cluster rotate-ca`",
  ]);
  // Null: an older release, or a cluster without keys.
  for (const answers of [[true, false], [null, false], [null], [undefined]])
    expect(signingWarnings(all(...answers))).toEqual([]);
});
