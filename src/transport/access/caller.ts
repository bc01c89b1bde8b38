/** Identity of the other side of a connection. The role of a caller decides which methods it may call. */

import type { Phrase } from "../../base/phrase.ts";
import type { Role } from "../../core/state-machine/model/access/role.ts";
import type { NodeId } from "../../core/raft/message.ts";

export type Caller =
  /**
   * The other side has not proved an identity. `publicKey` is the SHA-256 of its public key, if it has shown one.
   * `reason` says why it is not known, and `next` what to do.
   */
  | {
      readonly kind: "stranger";
      readonly publicKey?: string;
      readonly reason?: string;
      readonly next?: string | Phrase;
      readonly source?: string;
    }
  | { readonly kind: "node"; readonly id: NodeId }
  /** A node that the cluster has removed. It may connect to learn that. */
  | { readonly kind: "former"; readonly id: NodeId }
  /** `number` distinguishes the user from a former one of the same name. `byWeb`: the call is from the web process. */
  | {
      readonly kind: "user";
      readonly name: string;
      readonly role: Role;
      readonly number: number;
      /** The role holds only for the VMs of these projects. Absent: for the whole cluster. */
      readonly projects?: readonly string[];
      readonly byWeb?: true;
      /** The secret of the call is an API token. */
      readonly byToken?: true;
      /** The id of the key, token or login that the user has shown. */
      readonly credential?: string;
      /** The IP address of the user. */
      readonly source?: string;
      /** Another node makes this call for the user, who has called that node. */
      readonly isForwarded?: true;
    }
  /** The web console process, on its Unix socket. Without a user's secret, it may only have logins verified. */
  | { readonly kind: "web" }
  /**
   * A process on this machine that administers the daemon. It needs no credentials. `mayBeNode`: daemons of this
   * cluster connect in the same way. `source` is `local:NODE`. `author`: see `actingFor`.
   */
  | {
      readonly kind: "local";
      readonly role: "admin";
      readonly mayBeNode?: true;
      readonly source?: string;
      readonly author?: Author;
    };

interface Author {
  readonly number: number;
  readonly name: string;
}

const isAuthor = ({ number, name }: Author): boolean =>
  Number.isSafeInteger(number) && number > 0 && typeof name === "string";

export const stranger: Caller = { kind: "stranger" };
/** The other side of a TCP connection that is not encrypted. */
export const local: Caller = { kind: "local", role: "admin", mayBeNode: true };
/** The other side of a connection to the Unix socket of a daemon. */
export const administrator: Caller = { kind: "local", role: "admin" };

/**
 * The client that a process of a daemon names in `clientField` while it works for a user, as in a restore. The events
 * of its requests name that user. Its rights stay those of an administrator, because the daemon has checked those of
 * the user before. These events have the source `local:NODE` and no credential, unlike the user's own.
 */
export const actingFor = (author: Author): Caller => ({ kind: "local", role: "admin", author });

/**
 * Header that passes the caller to grpc-js, which serves some calls. `Relay` removes the header from requests of
 * clients.
 */
export const callerField = "blixard-caller";

/**
 * Header with which a node names the client for whom it calls another node. Only nodes may send it: the node to which
 * the client is connected has checked its role. The one exception is `actingFor`.
 */
export const clientField = "blixard-for";

/** Header with the secret of the login for which the web process makes a call. */
export const secretField = "blixard-secret";

/** Header with the IP address of the browser or program for which the web process makes a call. */
export const sourceField = "blixard-source";

/** Adds where a client is: at `address`, or on the machine of the node with the name `node`. */
export function withSource(caller: Caller, address: string | undefined, node: string): Caller {
  if (caller.kind === "local") return { ...caller, source: `local:${node}` };
  if (caller.kind === "web" || caller.kind === "node" || caller.kind === "former" || !address) return caller;
  // An IPv6 socket shows IPv4 addresses in a form of its own.
  return { ...caller, source: address.replace(/^::ffff:(?=\d+\.)/i, "") };
}

export const writeCaller = (caller: Caller): string => encodeURIComponent(JSON.stringify(caller));

/** Reads what `writeCaller` has written in this process. */
export const readCaller = (text: string): Caller => JSON.parse(decodeURIComponent(text)) as Caller;

/** Returns the client that `caller` names in `clientField`, or null if the caller may not name this one. */
export function readClient(caller: Caller, text: string): Caller | null {
  const isNode = caller.kind === "node" || (caller.kind === "local" && caller.mayBeNode === true);
  try {
    const client = readCaller(text);
    // An administrator keeps its own source, and can name nothing but an author.
    if (
      caller.kind === "local" &&
      client.kind === "local" &&
      client.author !== undefined &&
      client.source === undefined
    )
      return isAuthor(client.author) ? { ...caller, author: client.author } : null;
    if (!isNode) return null;
    if (client.kind === "user") return { ...client, isForwarded: true };
    return client.kind === "local" ? client : null;
  } catch {
    // The header is malformed.
    return null;
  }
}

/** Names a credential by the beginning of its SHA-256. The ids of API tokens have the same form. */
export function credentialId(kind: "key" | "token" | "login", sha256: string): string {
  return `${kind}:${sha256.slice(0, 12)}`;
}
