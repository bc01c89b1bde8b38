/** Security of a side that only connects to others, and always by TLS. */

import { stranger } from "../access/caller.ts";
import type { TlsKeys, TlsSecurity } from "../access/security.ts";

export function clientSecurity(keys: TlsKeys, identifyCertificate: TlsSecurity["identifyCertificate"]): TlsSecurity {
  return {
    kind: "tls",
    keys: () => keys,
    isPlain: () => false,
    isOpen: () => false,
    isRevoked: () => false,
    isMemberAddress: () => false,
    identify: () => stranger,
    identifyCertificate,
  };
}
