/** TLS for a target whose admin has named its certificate authorities. No other authority is trusted then. */

import { X509Certificate } from "node:crypto";
import { checkServerIdentity, createSecureContext } from "node:tls";
import type { ServerTrust } from "../system/outbound-dispatcher.ts";

export function trustIn(authorities: readonly string[]): ServerTrust {
  const named = authorities.map((pem) => new X509Certificate(pem).fingerprint256);
  return {
    secureContext: createSecureContext({ ca: [...authorities], allowPartialTrustChain: true }),
    // A server that has made its own certificate seldom has its address in it. That very certificate proves as much.
    checkServerIdentity: (host, certificate) =>
      named.includes(certificate.fingerprint256) ? undefined : checkServerIdentity(host, certificate),
  };
}
