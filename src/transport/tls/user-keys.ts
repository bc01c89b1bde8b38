/** The key of a user, with a certificate that it has signed itself. */

import { createPrivateKey, createPublicKey } from "node:crypto";
import type { TlsKeys } from "../access/security.ts";
import { createKeyPair, type KeyPair, uriOf } from "./certificate.ts";
import { certifyOwnKey } from "./certificate-writer.ts";

/** Creates a key for a user. The cluster knows users by their keys, so no authority needs to sign the certificate. */
export function createUserKeys(name: string): TlsKeys {
  return keysOf(name, createKeyPair());
}

/** Returns the same key with a new certificate. */
export function renewUserKeys(name: string, { key }: TlsKeys): TlsKeys {
  const privateKey = createPrivateKey(key);
  return keysOf(name, { privateKey, publicKey: createPublicKey(privateKey) });
}

function keysOf(name: string, pair: KeyPair): TlsKeys {
  const certificate = certifyOwnKey(uriOf("", { kind: "user", id: name }), pair, Date.now());
  return { key: pair.privateKey.export({ type: "pkcs8", format: "pem" }) as string, cert: certificate.toString() };
}
