/**
 * The signature of an export. A node signs with the key of its TLS certificate, so the signed text must be useless
 * elsewhere. It begins with a fixed prefix: a certificate begins with the byte 0x30, and the content that TLS 1.3 signs
 * with 64 spaces (RFC 8446, 4.4.3).
 */

import { type KeyObject, X509Certificate, sign, verify } from "node:crypto";
import { UserError } from "../base/errors.ts";
import { hashOfKey, isIssuedBy, uriIn, uriOf } from "../transport/tls/certificate.ts";
import type { ClusterHead, ExportSignature, Signer } from "./records.ts";

export interface SigningKey {
  readonly privateKey: KeyObject;
  readonly certificate: X509Certificate;
  readonly authority: X509Certificate;
}

export const signedText = (sha256: string): Buffer => Buffer.from(`blixard audit export 1\n${sha256}\n`);

/** Returns the fingerprint of a certificate authority. Tokens contain the same hash. */
export const fingerprintOf = ({ publicKey }: X509Certificate): string => `sha256:${hashOfKey(publicKey)}`;

/** Reads a fingerprint, also in capitals or with colons between its bytes. */
export function parseFingerprint(text: string): string {
  const digits = text
    .trim()
    .toLowerCase()
    .replace(/^sha256:/, "")
    .replaceAll(":", "");
  if (/^[0-9a-f]{64}$/.test(digits)) return `sha256:${digits}`;
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text)} is not the fingerprint of a certificate authority`, {
    next: "Give sha256: and 64 hexadecimal digits, as `blixard node status` prints them on a member of the cluster.",
  });
}

export function isValidAt({ validFrom, validTo }: X509Certificate, timeMs: number): boolean {
  return Date.parse(validFrom) <= timeMs && timeMs <= Date.parse(validTo);
}

/** Returns the last line of an export whose other lines have this hash. */
export function signatureLine(sha256: string, { privateKey, certificate, authority }: SigningKey): string {
  const body: ExportSignature = {
    sha256,
    signature: sign("sha256", signedText(sha256), privateKey).toString("base64"),
    certificate: certificate.raw.toString("base64"),
    authority: authority.raw.toString("base64"),
  };
  return `${JSON.stringify({ kind: "signature", body })}\n`;
}

export interface SignedExport {
  readonly path: string;
  readonly head: ClusterHead;
  /** The hash of all lines before the signature, as the reader has computed it. */
  readonly sha256: string;
}

/**
 * Throws unless the node that the head names has signed the export. If `trusted` has fingerprints, its authority must
 * have one of them.
 */
export function checkSignature(found: ExportSignature, file: SignedExport, trusted: readonly string[]): Signer {
  const { path, head, sha256 } = file;
  const refuse = (why: string): never => {
    throw new UserError("SIGNATURE_INVALID", `${path}: ${why}`, {
      next: "Do not rely on this file. Ask for the original, or for a new export.",
    });
  };
  if (found.sha256 !== sha256)
    refuse("the signature is of other content: the export was cut, changed or reordered, and hashed again");
  const certificate = parsed(found.certificate) ?? refuse("the certificate of the signer cannot be read");
  const authority = parsed(found.authority) ?? refuse("the certificate of the authority cannot be read");
  const fingerprint = fingerprintOf(authority);
  if (trusted.length > 0 && !trusted.includes(fingerprint)) throw unknownSigner(file);
  if (!isIssuedBy(certificate, authority)) refuse("the authority has not issued the certificate of the signer");
  const { node, timeMs } = head.created;
  if (uriIn(certificate) !== uriOf(head.cluster.id, { kind: "node", id: node }))
    refuse(`the certificate of the signer is not that of node ${node} of cluster ${head.cluster.id}`);
  if (!isValidAt(certificate, timeMs))
    refuse(`the certificate of the signer was not valid at the time of the export, ${new Date(timeMs).toISOString()}`);
  if (!isSignedBy(certificate, found))
    refuse("the signature does not fit the content: the export was changed, or signed with another key");
  return { node, fingerprint, isTrusted: trusted.length > 0 };
}

/** The message omits the fingerprint in the file, so that nobody copies it into the next attempt. */
function unknownSigner({ path, head }: SignedExport): UserError {
  const day = new Date(head.created.timeMs).toISOString().slice(0, 10);
  return new UserError("SIGNER_UNKNOWN", `${path}: it is signed under another authority than that of --signer`, {
    next: `Ask the cluster's administrator for the fingerprint of ${day}: \`blixard cluster rotate-ca\` changes it. Never take it from the file.`,
  });
}

function parsed(base64: string): X509Certificate | undefined {
  try {
    const certificate = new X509Certificate(Buffer.from(base64, "base64"));
    // `publicKey` decodes the key on access, so it must be read inside the `try`.
    return certificate.publicKey.asymmetricKeyType === "ec" ? certificate : undefined;
  } catch {
    // OpenSSL cannot decode the certificate or its key.
    return undefined;
  }
}

function isSignedBy({ publicKey }: X509Certificate, { sha256, signature }: ExportSignature): boolean {
  return verify("sha256", signedText(sha256), publicKey, Buffer.from(signature, "base64"));
}
