/** Reads from a certificate which node or user is at the other end of a connection. */

import type { X509Certificate } from "node:crypto";
import type { Role } from "../../core/state-machine/model/access/role.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { type Caller, credentialId, stranger } from "../access/caller.ts";
import { type Subject, hashOfKey, isIssuedBy, subjectOf, uriIn, uriOf } from "./certificate.ts";

/** What this node knows about keys. */
export interface KnownKeys {
  readonly clusterId: string;
  /** False until this node has the replicated state, and while it has no leader. Then it may not know all members. */
  readonly isCurrent: boolean;
  /** Returns the SHA-256 of the node's public keys; undefined if the node is not known. */
  keysOf(node: NodeId): readonly string[] | undefined;
  userOf(name: string): KnownUser | undefined;
  isFormer(node: NodeId): boolean;
  readonly authorities: readonly X509Certificate[];
}

export interface KnownUser {
  readonly keys: readonly string[];
  readonly role: Role;
  readonly number: number;
  readonly projects?: readonly string[];
}

/** Reason for not knowing a node whose certificate has expired, or is not valid yet. One of the clocks may be wrong. */
export const invalidByClock = "the certificate is not valid at this time";

/**
 * Returns the identity that a certificate proves.
 *
 * A key that the cluster knows is enough: certificates that have expired, or wrong clocks, must not separate the nodes.
 * A node that this one does not know yet is accepted if the authority has certified it: a follower that was off must
 * follow a leader that joined meanwhile.
 */
export function identify(certificate: X509Certificate | undefined, known: KnownKeys, nowMs: number): Caller {
  if (certificate === undefined) return stranger;
  const publicKey = hashOfKey(certificate.publicKey);
  const subject = subjectOf(certificate);
  const unknown = { kind: "stranger", publicKey } as const;
  if (subject === undefined) return unknown;
  const { id } = subject;
  if (subject.kind === "user") {
    // A user's certificate may be self-signed, because only its key is checked.
    const user = known.userOf(id);
    if (user?.keys.includes(publicKey) !== true) return { ...unknown, reason: `no user ${id} has this key` };
    const { role, number, projects } = user;
    const credential = credentialId("key", publicKey);
    return { kind: "user", name: id, role, number, credential, ...(projects && { projects }) };
  }
  // The cluster has deleted the key of a removed node. Its certificate is enough to learn of the removal.
  if (known.isFormer(id)) return isCertified(certificate, subject, known) ? { kind: "former", id } : unknown;
  const keys = known.keysOf(id);
  if (keys !== undefined) return keys.includes(publicKey) ? { kind: "node", id } : unknown;
  // Without a leader, nobody could renew an expired certificate or correct the state of this node.
  const isValid = Date.parse(certificate.validFrom) <= nowMs && nowMs <= Date.parse(certificate.validTo);
  if (!isCertified(certificate, subject, known)) return unknown;
  return isValid || !known.isCurrent ? { kind: "node", id } : { ...unknown, reason: invalidByClock };
}

/** Returns whether an authority of this cluster has certified this subject. Does not check dates. */
function isCertified(certificate: X509Certificate, subject: Subject, known: KnownKeys): boolean {
  return (
    uriIn(certificate) === uriOf(known.clusterId, subject) &&
    known.authorities.some((authority) => isIssuedBy(certificate, authority))
  );
}
