/** Security of a node whose group member does not run. It knows the keys that its data directory has. */

import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import { local } from "../../transport/access/caller.ts";
import type { TlsSecurity } from "../../transport/access/security.ts";
import { identify as identifyCertificate } from "../../transport/tls/identify.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import { keysIn } from "./node-security.ts";

export function storedSecurity(clusterId: string, keys: NodeKeys, state: ReplicatedState): TlsSecurity {
  const known = { ...keysIn(() => state, keys), clusterId, isCurrent: false };
  return {
    kind: "tls",
    keys: () => keys.own?.tls ?? null,
    isPlain: (node) => !keys.isClosed && known.keysOf(node) === undefined,
    isOpen: () => !keys.isClosed,
    isMemberAddress: () => false,
    isRevoked: () => false,
    identify: () => local,
    identifyCertificate: (certificate) => identifyCertificate(certificate, known, Date.now()),
  };
}
