/** Which certificates prove which identity: to a node, to a joining node, and to a user. */

import type { X509Certificate } from "node:crypto";
import { describe, expect, test } from "vitest";
import { type Subject, createKeyPair, hashOfKey, uriOf } from "../../../../src/transport/tls/certificate.ts";
import { type Issuer, certifySubject } from "../../../../src/transport/tls/certificate-writer.ts";
import { type KnownKeys, identify, invalidByClock } from "../../../../src/transport/tls/identify.ts";
import { securityByPin } from "../../../../src/transport/tls/pin.ts";
import { securityOfUser } from "../../../../src/transport/tls/user-security.ts";
import { createUserKeys } from "../../../../src/transport/tls/user-keys.ts";
import { clusterId } from "../loopback.ts";
import { createAuthority } from "./test-keys.ts";

const authority = createAuthority();
const other = createAuthority();
/** Names the authority of the cluster, but signs with another key. */
const impostor: Issuer = { certificate: authority.certificate, privateKey: other.privateKey };
const { publicKey } = createKeyPair();
const node: Subject = { kind: "node", id: "n1" };
const certify = (issuer: Issuer, subject = node, cluster = clusterId): X509Certificate =>
  certifySubject(uriOf(cluster, subject), publicKey, issuer, Date.now(), 1);

describe("a node", () => {
  const callerOf = (certificate: X509Certificate, more: Partial<KnownKeys> = {}, nowMs = Date.now()) => {
    const known = { clusterId, isCurrent: true, authorities: [authority.certificate] };
    const nobody = { keysOf: () => undefined, userOf: () => undefined, isFormer: () => false };
    return identify(certificate, { ...known, ...nobody, ...more }, nowMs);
  };

  test.each([
    [false, "node"],
    [true, "former"],
  ])("that lacks a key (removed: %s) needs the signature of its authority, for this cluster", (isFormer, kind) => {
    const kindOf = (certificate: X509Certificate) => callerOf(certificate, { isFormer: () => isFormer }).kind;
    expect(kindOf(certify(authority))).toBe(kind);
    for (const wrong of [certify(other), certify(impostor), certify(authority, node, "another")])
      expect(kindOf(wrong)).toBe("stranger");
  });

  test("accepts a new member from the first to the last second of its certificate, and always without a leader", () => {
    const certificate = certify(authority);
    const fromMs = Date.parse(certificate.validFrom);
    const toMs = Date.parse(certificate.validTo);
    for (const nowMs of [fromMs, toMs]) expect(callerOf(certificate, {}, nowMs).kind).toBe("node");
    for (const nowMs of [fromMs - 1, toMs + 1]) {
      expect(callerOf(certificate, {}, nowMs)).toMatchObject({ kind: "stranger", reason: invalidByClock });
      expect(callerOf(certificate, { isCurrent: false }, nowMs).kind).toBe("node");
    }
  });

  test("knows members and users by their keys only", () => {
    const own = [hashOfKey(publicKey)];
    const another = ["another"];
    expect(callerOf(certify(other), { keysOf: () => own }).kind).toBe("node");
    expect(callerOf(certify(authority), { keysOf: () => another }).kind).toBe("stranger");
    const user = certify(authority, { kind: "user", id: "ann" });
    const kindWith = (keys: string[]) => callerOf(user, { userOf: () => ({ keys, role: "admin", number: 1 }) }).kind;
    expect([kindWith(own), kindWith(another), callerOf(user).kind]).toEqual(["user", "stranger", "stranger"]);
  });
});

test("a joining node accepts only a node that the authority of its token has certified", () => {
  const security = securityByPin(createUserKeys("joiner"), hashOfKey(authority.certificate.publicKey));
  // TLS links a certificate to the next one that the server has sent.
  const kindOf = (certificate: X509Certificate, next?: Issuer) =>
    security.identifyCertificate(Object.defineProperty(certificate, "issuerCertificate", { value: next?.certificate }))
      .kind;
  expect(kindOf(certify(authority), authority)).toBe("node");
  expect([
    kindOf(certify(other), other),
    kindOf(certify(impostor), authority),
    kindOf(certify(authority)),
    kindOf(certify(authority, { kind: "user", id: "ann" }), authority),
    security.identifyCertificate(undefined).kind,
  ]).toEqual(Array(5).fill("stranger"));
});

test("a user learns of a new authority only from a node whose key is known", () => {
  const changesBy = (certificate: X509Certificate | undefined, key: string): number => {
    let changes = 0;
    const cluster = { clusterId, authorities: [authority.certificate], nodeKeys: new Map([["n1", [key]]]) };
    const authorityChanged = (): void => void (changes += 1);
    securityOfUser(createUserKeys("ann"), { ...cluster, authorityChanged }).identifyCertificate(certificate);
    return changes;
  };
  const key = hashOfKey(publicKey);
  expect(changesBy(certify(other), key)).toBe(1);
  expect(changesBy(certify(authority), key)).toBe(0);
  expect(changesBy(certify(other), "another")).toBe(0);
  expect(changesBy(undefined, key)).toBe(0);
});
