/**
 * Creates certificates (RFC 5280) for P-256 keys. A certificate names a node or a user by one URI. It contains no
 * addresses, so a node may change its address. The certificates of nodes also contain `serverName`.
 */

import { type KeyObject, X509Certificate, createHash, generateKeyPairSync, randomBytes, sign } from "node:crypto";
import { bits, identifier, implicit, integer, octets, sequence, set, tagged, time, utf8, yes } from "./der.ts";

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

const dayMs = 86_400_000;
/** Validity begins this long before the signature, because the clocks of other machines may be behind. */
const earlierMs = 3_600_000;
const authorityDays = 20 * 365;
/** Validity of the certificates of nodes. */
export const nodeDays = 365;

const ecdsaWithSha256 = sequence(identifier("1.2.840.10045.4.3.2"));
const commonName = identifier("2.5.4.3");
export const extensionNames = {
  nameConstraints: "2.5.29.30",
  basicConstraints: "2.5.29.19",
  keyUsage: "2.5.29.15",
  extendedKeyUsage: "2.5.29.37",
  subjectAltName: "2.5.29.17",
  subjectKeyIdentifier: "2.5.29.14",
  authorityKeyIdentifier: "2.5.29.35",
} as const;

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

/** Creates the certificate of a new certificate authority. */
export function certifyAuthority(clusterId: string, keys: KeyPair, nowMs: number): X509Certificate {
  const name = `blixard ${clusterId}`;
  const extensions = [
    extension(extensionNames.basicConstraints, sequence(yes), true),
    // Only to sign certificates and revocation lists.
    extension(extensionNames.keyUsage, bits(Buffer.from([0b0000_0110]), 1), true),
    extension(extensionNames.subjectKeyIdentifier, octets(identifierOf(keys.publicKey))),
  ];
  return certify(name, keys.publicKey, extensions, { name, keys }, nowMs, authorityDays);
}

export interface Issuer {
  readonly certificate: X509Certificate;
  readonly privateKey: KeyObject;
}

/** Creates the certificate of a node. */
export function certifySubject(
  uri: string,
  publicKey: KeyObject,
  { certificate, privateKey }: Issuer,
  nowMs: number,
  days: number,
): X509Certificate {
  const name = certificate.subject.replace(/^CN=/, "");
  const keys = { publicKey: certificate.publicKey, privateKey };
  const extensions = extensionsOf(publicKey, keys, uriName(uri), hostName(serverName));
  return certify(commonNameIn(uri), publicKey, extensions, { name, keys }, nowMs, days);
}

/** Creates a certificate that a node signs itself. It proves only that the node has the key. */
export function certifyOwnKey(uri: string, keys: KeyPair, nowMs: number): X509Certificate {
  const name = commonNameIn(uri);
  const extensions = extensionsOf(keys.publicKey, keys, uriName(uri));
  return certify(name, keys.publicKey, extensions, { name, keys }, nowMs, nodeDays);
}

/** Creates a self-signed certificate for a host name. The client must receive it out of band. */
export function certifyHost(name: string, keys: KeyPair, nowMs: number): X509Certificate {
  const extensions = extensionsOf(keys.publicKey, keys, hostName(name));
  return certify(name, keys.publicKey, extensions, { name, keys }, nowMs, nodeDays);
}

/** Returns true if this authority has signed the certificate. Does not check dates. */
export function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

const commonNameIn = (uri: string): string => uri.slice(uri.lastIndexOf("/") + 1);

const uriName = (uri: string): Buffer => implicit(6, Buffer.from(uri));
const hostName = (name: string): Buffer => implicit(2, Buffer.from(name));

function extensionsOf(publicKey: KeyObject, issuer: KeyPair, ...subject: readonly Buffer[]): readonly Buffer[] {
  const [asServer, asClient] = ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"].map(identifier) as [Buffer, Buffer];
  return [
    extension(extensionNames.keyUsage, bits(Buffer.from([0b1000_0000]), 7), true),
    extension(extensionNames.extendedKeyUsage, sequence(asServer, asClient)),
    extension(extensionNames.subjectAltName, sequence(...subject)),
    extension(extensionNames.subjectKeyIdentifier, octets(identifierOf(publicKey))),
    extension(extensionNames.authorityKeyIdentifier, sequence(implicit(0, identifierOf(issuer.publicKey)))),
  ];
}

export function extension(name: string, value: Buffer, isCritical = false): Buffer {
  return sequence(identifier(name), ...(isCritical ? [yes] : []), octets(value));
}

/** Returns 160 bits of the hash of the public key (RFC 7093, 2, method 1). */
export function identifierOf(key: KeyObject): Buffer {
  // A point on P-256 is the last part of the encoded key: one byte for its form, and two numbers of 32 bytes.
  const point = key.export({ type: "spki", format: "der" }).subarray(-65);
  return createHash("sha256").update(point).digest().subarray(0, 20);
}

export function certify(
  subject: string,
  publicKey: KeyObject,
  extensions: readonly Buffer[],
  issuer: { readonly name: string; readonly keys: KeyPair },
  nowMs: number,
  days: number,
): X509Certificate {
  const nameOf = (text: string): Buffer => sequence(set(sequence(commonName, utf8(text))));
  const thirdVersion = tagged(0, integer(Buffer.from([2])));
  const content = sequence(
    thirdVersion,
    integer(randomBytes(16)),
    ecdsaWithSha256,
    nameOf(issuer.name),
    sequence(time(nowMs - earlierMs), time(nowMs + days * dayMs)),
    nameOf(subject),
    publicKey.export({ type: "spki", format: "der" }),
    tagged(3, sequence(...extensions)),
  );
  const signature = sign("sha256", content, issuer.keys.privateKey);
  return new X509Certificate(sequence(content, ecdsaWithSha256, bits(signature)));
}
