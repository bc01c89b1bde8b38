/** Keys of a cluster for tests, without a replicated state. */

import type { X509Certificate } from "node:crypto";
import { local } from "../../../../src/transport/access/caller.ts";
import { type Subject, createKeyPair, hashOfKey, uriOf } from "../../../../src/transport/tls/certificate.ts";
import { type Issuer, certifyAuthority, certifySubject } from "../../../../src/transport/tls/certificate-writer.ts";
import { type KnownUser, identify } from "../../../../src/transport/tls/identify.ts";
import { clusterId } from "../loopback.ts";
import type { TlsSecurity } from "../../../../src/transport/access/security.ts";

const dayMs = 86_400_000;

export function createAuthority(): Issuer {
  const keys = createKeyPair();
  return { certificate: certifyAuthority(clusterId, keys, Date.now()), privateKey: keys.privateKey };
}

/** Settings that a test can change while connections are made. */
export interface KeysOfTest extends TlsSecurity {
  readonly certificate: X509Certificate;
  /** Keys that this node knows, by node id. */
  readonly known: Map<string, readonly string[]>;
  readonly users: Map<string, KnownUser>;
  readonly former: Set<string>;
  readonly plain: Set<string>;
  readonly hash: string;
}

export interface OptionsOfTest {
  /** Age of the certificate, in days. It is valid for a year. */
  readonly ageDays?: number;
  readonly isCurrent?: boolean;
  /** Members are at the addresses of all clients. */
  readonly areMembersHere?: boolean;
}

/** Creates the keys of node `id`, whose certificate `authority` has signed. */
export function keysOf(
  id: string,
  authority: Issuer,
  { ageDays = 0, isCurrent = true, areMembersHere = true }: OptionsOfTest = {},
): KeysOfTest {
  const pair = createKeyPair();
  const subject: Subject = { kind: "node", id };
  const issuedMs = Date.now() - ageDays * dayMs;
  const certificate = certifySubject(uriOf(clusterId, subject), pair.publicKey, authority, issuedMs, 365);
  const tls = {
    key: pair.privateKey.export({ type: "pkcs8", format: "pem" }) as string,
    cert: certificate.toString() + authority.certificate.toString(),
  };
  const known = new Map<string, readonly string[]>();
  const users = new Map<string, KnownUser>();
  const former = new Set<string>();
  const plain = new Set<string>();
  const knownKeys = {
    clusterId,
    isCurrent,
    keysOf: (node: string) => known.get(node),
    userOf: (name: string) => users.get(name),
    isFormer: (node: string) => former.has(node),
    authorities: [authority.certificate],
  };
  return {
    kind: "tls",
    certificate,
    known,
    users,
    former,
    plain,
    hash: hashOfKey(pair.publicKey),
    keys: () => tls,
    isPlain: (node) => plain.has(node),
    isOpen: () => plain.size > 0,
    identify: () => local,
    identifyCertificate: (shown) => identify(shown, knownKeys, Date.now()),
    isMemberAddress: () => areMembersHere,
    isRevoked: (caller) =>
      (caller.kind === "node" && former.has(caller.id)) ||
      (caller.kind === "user" && users.get(caller.name)?.role !== caller.role),
  };
}
