/**
 * Creates the certificates that `certificate.ts` reads. The library takes 16 ms to load, so a command imports this file
 * only when it needs a new certificate.
 */

import { type KeyObject, X509Certificate, createHash, randomBytes, sign } from "node:crypto";
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";
import { type KeyPair, nodeDays, serverName } from "./certificate.ts";

export interface Issuer {
  readonly certificate: X509Certificate;
  readonly privateKey: KeyObject;
}

const dayMs = 86_400_000;
/** Validity begins this long before the signature, because the clocks of other machines may be behind. */
const earlierMs = 3_600_000;
const authorityDays = 20 * 365;
const ecdsaWithSha256 = new x509.AlgorithmIdentifier({ algorithm: "1.2.840.10045.4.3.2" });
const commonName = "2.5.4.3";

/** Creates the certificate of a new certificate authority. */
export function certifyAuthority(clusterId: string, keys: KeyPair, nowMs: number): X509Certificate {
  const name = `blixard ${clusterId}`;
  return certify(name, keys.publicKey, authorityExtensions(keys.publicKey), { name, keys }, nowMs, authorityDays);
}

/** Creates the certificate of a node. */
export function certifySubject(
  uri: string,
  publicKey: KeyObject,
  issuer: Issuer,
  nowMs: number,
  days: number,
): X509Certificate {
  const names = [{ uniformResourceIdentifier: uri }, { dNSName: serverName }];
  const extensions = subjectExtensions(publicKey, issuer.certificate.publicKey, names);
  return certify(commonNameIn(uri), publicKey, extensions, signerOf(issuer), nowMs, days);
}

/** Creates a certificate that a node signs itself. It proves only that the node has the key. */
export function certifyOwnKey(uri: string, keys: KeyPair, nowMs: number): X509Certificate {
  const name = commonNameIn(uri);
  const extensions = subjectExtensions(keys.publicKey, keys.publicKey, [{ uniformResourceIdentifier: uri }]);
  return certify(name, keys.publicKey, extensions, { name, keys }, nowMs, nodeDays);
}

/** Creates a self-signed certificate for a host name. The client must receive it out of band. */
export function certifyHost(name: string, keys: KeyPair, nowMs: number): X509Certificate {
  const extensions = subjectExtensions(keys.publicKey, keys.publicKey, [{ dNSName: name }]);
  return certify(name, keys.publicKey, extensions, { name, keys }, nowMs, nodeDays);
}

const commonNameIn = (uri: string): string => uri.slice(uri.lastIndexOf("/") + 1);

export function signerOf({ certificate, privateKey }: Issuer): { readonly name: string; readonly keys: KeyPair } {
  return { name: certificate.subject.replace(/^CN=/, ""), keys: { publicKey: certificate.publicKey, privateKey } };
}

/** With `pathLenConstraint` 0, the authority cannot sign another one. */
export function authorityExtensions(key: KeyObject, limit: { pathLenConstraint?: 0 } = {}): readonly x509.Extension[] {
  const usage = x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign;
  return [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true, ...limit }), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(usage), true),
    extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(identifierOf(key))),
  ];
}

export function subjectExtensions(
  key: KeyObject,
  issuerKey: KeyObject,
  names: readonly Partial<x509.GeneralName>[],
  purposes = [x509.id_kp_serverAuth, x509.id_kp_clientAuth],
): readonly x509.Extension[] {
  const keyIdentifier = new x509.KeyIdentifier(identifierOf(issuerKey));
  return [
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature), true),
    extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(purposes)),
    extension(
      x509.id_ce_subjectAltName,
      new x509.SubjectAlternativeName(names.map((one) => new x509.GeneralName(one))),
    ),
    extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(identifierOf(key))),
    extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier })),
  ];
}

export function extension(extnID: string, value: object, critical = false): x509.Extension {
  return new x509.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });
}

/** Returns 160 bits of the hash of the public key (RFC 7093, 2, method 1). */
function identifierOf(key: KeyObject): ArrayBuffer {
  const point = new Uint8Array(keyInfoOf(key).subjectPublicKey);
  return Uint8Array.from(createHash("sha256").update(point).digest().subarray(0, 20)).buffer;
}

function keyInfoOf(key: KeyObject): x509.SubjectPublicKeyInfo {
  return AsnConvert.parse(key.export({ type: "spki", format: "der" }), x509.SubjectPublicKeyInfo);
}

export function certify(
  subject: string,
  publicKey: KeyObject,
  extensions: readonly x509.Extension[],
  issuer: { readonly name: string; readonly keys: KeyPair },
  nowMs: number,
  days: number,
): X509Certificate {
  const nameOf = (utf8String: string): x509.Name => {
    const attribute = new x509.AttributeTypeAndValue({
      type: commonName,
      value: new x509.AttributeValue({ utf8String }),
    });
    return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
  };
  // Certificates have no fractions of a second (RFC 5280, 4.1.2.5).
  const timeOf = (ms: number): Date => new Date(ms - (ms % 1_000));
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The first byte keeps the number positive, and its encoding the shortest one.
    serialNumber: Uint8Array.of(1, ...randomBytes(16)).buffer,
    signature: ecdsaWithSha256,
    issuer: nameOf(issuer.name),
    validity: new x509.Validity({ notBefore: timeOf(nowMs - earlierMs), notAfter: timeOf(nowMs + days * dayMs) }),
    subject: nameOf(subject),
    subjectPublicKeyInfo: keyInfoOf(publicKey),
    extensions: new x509.Extensions([...extensions]),
  });
  const signature = sign("sha256", new Uint8Array(AsnConvert.serialize(tbsCertificate)), issuer.keys.privateKey);
  const signatureValue = Uint8Array.from(signature).buffer;
  const signed = new x509.Certificate({ tbsCertificate, signatureAlgorithm: ecdsaWithSha256, signatureValue });
  return new X509Certificate(Buffer.from(AsnConvert.serialize(signed)));
}
