/** Security of the connection by which a node joins a cluster. It knows the cluster only by the pin in its token. */

import type { X509Certificate } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import { type Caller, stranger } from "../access/caller.ts";
import { clientSecurity } from "./client-security.ts";
import { hashOfKey, isIssuedBy, subjectOf } from "./certificate.ts";
import type { TlsKeys, TlsSecurity } from "../access/security.ts";

/** Error if the server is not in the cluster that made the token. */
export const foreignCluster = "this is not the cluster that made the token";

/** Returns this error for people. */
export function foreignError(address: string): UserError {
  return new UserError(
    "CONFLICT",
    `the node at ${address} is not in the cluster that made the token; nothing was sent`,
    { next: "Give the address of a member of that cluster, or make a token in this one." },
  );
}

export function securityByPin(keys: TlsKeys, pin: string): TlsSecurity {
  return { ...clientSecurity(keys, (certificate) => identifyByPin(certificate, pin)), foreign: foreignCluster };
}

/** The server shows the certificate of its authority together with its own. */
function identifyByPin(certificate: X509Certificate | undefined, pin: string): Caller {
  const authority = certificate?.issuerCertificate;
  const subject = certificate === undefined ? undefined : subjectOf(certificate);
  if (certificate === undefined || authority === undefined || subject?.kind !== "node") return stranger;
  const isGenuine = hashOfKey(authority.publicKey) === pin && isIssuedBy(certificate, authority);
  return isGenuine ? { kind: "node", id: subject.id } : stranger;
}
