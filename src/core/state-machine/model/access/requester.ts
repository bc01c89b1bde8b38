/**
 * The user who made a request. The client id of each log entry begins with the number of this user, which the cluster
 * adds. So nobody can repeat the request of another user, or get its reply.
 *
 * `u17:ID`: the user whose entry 17 added. `node:ID`: a node, for the cluster. Any other id: an administrator on the
 * machine of a daemon.
 */

export type Requester =
  | { readonly kind: "user"; readonly number: number }
  | { readonly kind: "node" }
  | { readonly kind: "local" };

const node: Requester = { kind: "node" };
const local: Requester = { kind: "local" };

/** Returns the client id for a request that a node makes by itself. */
export const clientOfNode = (id: string): string => `node:${id}`;

/** Returns the client id for a request of this user. */
export const clientOfUser = (number: number, id: string): string => `u${number}:${id}`;

/** Returns the client id for a request of an administrator. Ids that belong to others get the number 0. */
export const clientOfLocal = (id: string): string => (requesterOf(id).kind === "local" ? id : clientOfUser(0, id));

export function requesterOf(client: string): Requester {
  if (client.startsWith("node:")) return node;
  const [, number] = /^u(\d+):/.exec(client) ?? [];
  if (number === undefined) return local;
  return Number(number) === 0 ? local : { kind: "user", number: Number(number) };
}

/** Returns the id that the client has chosen. */
export const withoutRequester = (client: string): string => client.replace(/^(node|u\d+):/, "");

/** Returns the client id that the request of a user would have without a key; null for other requesters. */
export function localClientOf(client: string): string | null {
  return requesterOf(client).kind === "user" ? clientOfLocal(withoutRequester(client)) : null;
}

/** Replaces the client-chosen part of a client id, and keeps the requester's prefix. */
export const withOtherId = (client: string, id: string): string =>
  client.slice(0, client.length - withoutRequester(client).length) + id;
