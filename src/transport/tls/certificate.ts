/**
 * The certificates (RFC 5280) of nodes and users, for P-256 keys. A certificate names its subject by one URI. It
 * contains no addresses, so a node may change its address. The certificates of nodes also contain `serverName`.
 */

import { type KeyObject, type X509Certificate, createHash, generateKeyPairSync } from "node:crypto";

export interface KeyPair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

/** A node or a user. */
export interface Subject {
  readonly kind: "node" | "user";
  /** Id of the node, or name of the user. */
  readonly id: string;
}

/**
 * Host name in the certificates of all nodes, for clients that require one: gRPC in C++, Go or Python. It identifies no
 * node.
 */
export const serverName = "blixard";

/** Validity of the certificates of nodes. */
export const nodeDays = 365;

export const createKeyPair = (): KeyPair => generateKeyPairSync("ec", { namedCurve: "P-256" });

/** Returns the SHA-256 of a public key, which identifies it in the replicated state and in join tokens. */
export function hashOfKey(key: KeyObject): string {
  return createHash("sha256")
    .update(key.export({ type: "spki", format: "der" }))
    .digest("hex");
}

/** Returns the URI that names `subject` in its certificate. `clusterId` is empty while a node belongs to no cluster. */
export function uriOf(clusterId: string, { kind, id }: Subject): string {
  return `blixard://${clusterId}/${kind}/${id}`;
}

/** Returns the URI that a certificate contains. Undefined if it contains other names than those of this file. */
export function uriIn({ subjectAltName = "" }: X509Certificate): string | undefined {
  // Node.js puts names with commas in quotation marks, so no URI can contain the second name.
  return /^URI:([\w:/-]+)(?:, DNS:blixard)?$/.exec(subjectAltName)?.[1];
}

/** Returns the subject that a certificate claims to belong to. Undefined if it is no certificate of blixard. */
export function subjectOf(certificate: X509Certificate): Subject | undefined {
  const [, kind, id] = /^blixard:\/\/[\w-]*\/(node|user)\/([\w-]+)$/.exec(uriIn(certificate) ?? "") ?? [];
  return id === undefined ? undefined : { kind: kind as Subject["kind"], id };
}

/** Returns true if this authority has signed the certificate. Does not check dates. */
export function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}
