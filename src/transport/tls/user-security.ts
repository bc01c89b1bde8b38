/** Security of the connections of a user: the user proves a key, and verifies that a node of the cluster answers. */

import type { X509Certificate } from "node:crypto";
import type { NodeId } from "../../core/raft/message.ts";
import { isIssuedBy } from "./certificate.ts";
import { clientSecurity } from "./client-security.ts";
import { identify } from "./identify.ts";
import type { TlsKeys, TlsSecurity } from "../access/security.ts";

/** The cluster as a user knows it. */
export interface KnownCluster {
  readonly clusterId: string;
  readonly authorities: readonly X509Certificate[];
  /** SHA-256 of the public keys of the nodes. They remain valid when another authority signs the certificates. */
  readonly nodeKeys: ReadonlyMap<NodeId, readonly string[]>;
  /** Called if a node is known by its key, and another authority has signed its certificate. */
  readonly authorityChanged?: () => void;
}

export function securityOfUser(keys: TlsKeys, cluster: KnownCluster): TlsSecurity {
  const { clusterId, authorities, nodeKeys, authorityChanged } = cluster;
  const known = {
    clusterId,
    authorities,
    isCurrent: true,
    keysOf: (node: NodeId) => nodeKeys.get(node),
    userOf: () => undefined,
    isFormer: () => false,
  };
  return clientSecurity(keys, (certificate) => {
    const caller = identify(certificate, known, Date.now());
    const isCertified = authorities.some((one) => certificate !== undefined && isIssuedBy(certificate, one));
    if (caller.kind === "node" && !isCertified) authorityChanged?.();
    return caller;
  });
}
