/**
 * Certificates for browsers. Their authority is not that of the cluster, and has name constraints (RFC 5280, 4.2.1.10):
 * a browser that trusts it accepts it for the nodes, and for no other site.
 */

import type { KeyObject, X509Certificate } from "node:crypto";
import { parseIp } from "../../base/ip-address.ts";
import { type Issuer, type KeyPair, certify, extension, extensionNames, identifierOf } from "./certificate.ts";
import { bits, identifier, implicit, integer, octets, sequence, tagged, yes } from "./der.ts";

const authorityDays = 10 * 365;
const webDays = 90;
const asServer = extension(extensionNames.extendedKeyUsage, sequence(identifier("1.3.6.1.5.5.7.3.1")));

/** `hosts` must include a DNS name and an IP address: name constraints leave an unlisted type unrestricted. */
export function certifyWebAuthority(
  clusterId: string,
  keys: KeyPair,
  hosts: readonly string[],
  nowMs: number,
): X509Certificate {
  const name = `blixard web ${clusterId}`;
  const permitted = hosts.map((host) => sequence(generalName(host, true)));
  // A permitted name includes all names below it, and a node may have the name of a domain, such as `dev`.
  const excluded = hosts
    .filter((host) => parseIp(host) === null && !hosts.some((other) => other.endsWith(`.${host}`)))
    .map((host) => sequence(generalName(`.${host}`, true)));
  const extensions = [
    extension(extensionNames.basicConstraints, sequence(yes, integer(Buffer.from([0]))), true),
    extension(extensionNames.keyUsage, bits(Buffer.from([0b0000_0110]), 1), true),
    asServer,
    extension(extensionNames.subjectKeyIdentifier, octets(identifierOf(keys.publicKey))),
    extension(extensionNames.nameConstraints, sequence(tagged(0, ...permitted), tagged(1, ...excluded)), true),
  ];
  return certify(name, keys.publicKey, extensions, { name, keys }, nowMs, authorityDays);
}

export function certifyWebServer(
  hosts: readonly string[],
  publicKey: KeyObject,
  { certificate, privateKey }: Issuer,
  nowMs: number,
): X509Certificate {
  const extensions = [
    extension(extensionNames.keyUsage, bits(Buffer.from([0b1000_0000]), 7), true),
    asServer,
    extension(extensionNames.subjectAltName, sequence(...hosts.map((host) => generalName(host, false)))),
    extension(extensionNames.subjectKeyIdentifier, octets(identifierOf(publicKey))),
    extension(extensionNames.authorityKeyIdentifier, sequence(implicit(0, identifierOf(certificate.publicKey)))),
  ];
  const name = certificate.subject.replace(/^CN=/, "");
  const keys = { publicKey: certificate.publicKey, privateKey };
  return certify("blixard web console", publicKey, extensions, { name, keys }, nowMs, webDays);
}

/** In a constraint, a mask follows an IP address. */
function generalName(host: string, isConstraint: boolean): Buffer {
  const address = parseIp(host);
  if (address === null) return implicit(2, Buffer.from(host));
  const length = address.family === 4 ? 4 : 16;
  const bytes = Buffer.from(address.value.toString(16).padStart(2 * length, "0"), "hex");
  return implicit(7, isConstraint ? Buffer.concat([bytes, Buffer.alloc(length, 0xff)]) : bytes);
}
