/**
 * Certificates for browsers. Their authority is not that of the cluster, and has name constraints (RFC 5280, 4.2.1.10):
 * a browser that trusts it accepts it for the nodes, and for no other site.
 */

import type { KeyObject, X509Certificate } from "node:crypto";
import * as x509 from "@peculiar/asn1-x509";
import { parseIp } from "../../base/ip-address.ts";
import type { KeyPair } from "./certificate.ts";
import {
  authorityExtensions,
  certify,
  extension,
  type Issuer,
  signerOf,
  subjectExtensions,
} from "./certificate-writer.ts";

const authorityDays = 10 * 365;
const webDays = 90;

/** `hosts` must include a DNS name and an IP address: name constraints leave an unlisted type unrestricted. */
export function certifyWebAuthority(
  clusterId: string,
  keys: KeyPair,
  hosts: readonly string[],
  nowMs: number,
): X509Certificate {
  const name = `blixard web ${clusterId}`;
  // A permitted name includes all names below it, and a node may have the name of a domain, such as `dev`.
  const below = hosts
    .filter((host) => parseIp(host) === null && !hosts.some((other) => other.endsWith(`.${host}`)))
    .map((host) => `.${host}`);
  const constraints = new x509.NameConstraints({
    permittedSubtrees: subtrees(hosts),
    excludedSubtrees: subtrees(below),
  });
  const extensions = [
    ...authorityExtensions(keys.publicKey, { pathLenConstraint: 0 }),
    extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage([x509.id_kp_serverAuth])),
    extension(x509.id_ce_nameConstraints, constraints, true),
  ];
  return certify(name, keys.publicKey, extensions, { name, keys }, nowMs, authorityDays);
}

export function certifyWebServer(
  hosts: readonly string[],
  publicKey: KeyObject,
  issuer: Issuer,
  nowMs: number,
): X509Certificate {
  const names = hosts.map((host) => (parseIp(host) === null ? { dNSName: host } : { iPAddress: host }));
  const extensions = subjectExtensions(publicKey, issuer.certificate.publicKey, names, [x509.id_kp_serverAuth]);
  return certify("blixard web console", publicKey, extensions, signerOf(issuer), nowMs, webDays);
}

/** In a constraint, an IP address has a mask. */
function subtrees(hosts: readonly string[]): x509.GeneralSubtrees {
  const names = hosts.map((host) => {
    const family = parseIp(host)?.family;
    return family === undefined ? { dNSName: host } : { iPAddress: `${host}/${family === 4 ? 32 : 128}` };
  });
  return new x509.GeneralSubtrees(names.map((name) => new x509.GeneralSubtree({ base: new x509.GeneralName(name) })));
}
