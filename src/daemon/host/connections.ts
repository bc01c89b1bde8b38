/** The server of a daemon, and its connections to other daemons. */

import { join } from "node:path";
import { either, flag, withFlags } from "../../base/flagged-text.ts";
import { machineSilenceMs } from "../../base/time-limits.ts";
import type { NodeId } from "../../core/state-machine/model/records.ts";
import type { Caller } from "../../transport/access/caller.ts";
import { daemonSilenceMs } from "../../transport/channel.ts";
import { connectClient, type Connection } from "../../transport/client.ts";
import { identifyOwner } from "../../transport/access/local-caller.ts";
import { filterSecrets } from "../../transport/access/secret-filter.ts";
import type { Security } from "../../transport/access/security.ts";
import { checkServerOwner } from "../../transport/access/server-owner.ts";
import { createServer, type RunningServer, type ServerOptions } from "../../transport/server.ts";
import { NodeKeys } from "../../transport/tls/node-keys.ts";
import type { DaemonConfig } from "./config.ts";

export function openServer({ open }: DaemonConfig, options: ServerOptions): Promise<RunningServer> {
  const security = { ...options.security, identify: identifyOwner(open) };
  return createServer({ ...options, security, handlers: filterSecrets(options.handlers) });
}

/** Without TLS, a daemon connects only to the users whose connections it would accept. */
export function serverCheck({ open }: DaemonConfig): Security["checkServer"] {
  const next = () =>
    either("If this is a member of the cluster, start both daemons as the same user", withFlags`with ${flag("open")}`);
  return open ? undefined : checkServerOwner({ next });
}

/**
 * Connects to another daemon as a client. `node`: the node that must answer, if it is known. `client`: the client for
 * whom this node makes the calls.
 */
export function dial(
  address: string,
  timeoutMs: number,
  security: Security,
  node?: NodeId,
  client?: Caller,
): Connection {
  // A call on behalf of a client uses the default silence limit, as the client itself does.
  const silenceMs = client === undefined ? daemonSilenceMs : undefined;
  const options = { timeoutMs, security, silenceMs, acceptMs: machineSilenceMs, client };
  return connectClient(address, node === undefined ? options : { ...options, node });
}

/**
 * Connects to a member as a client. Returns null if its address is not known. `client`: the client for whom this node
 * makes the calls.
 */
export type DialNode = (node: NodeId, timeoutMs: number, client?: Caller) => Connection | null;

/** Chooses the network for bulk data (`data-network.ts`). */
export interface DataRoutes {
  /** The host at which this node receives replicas on the data network. */
  readonly ownHost: string | undefined;
  /** Returns whether data for this node takes the data network now. */
  reaches(node: NodeId): Promise<boolean>;
  /** Like `DialNode`, on the data network if that works. */
  dial(node: NodeId, timeoutMs: number): Promise<Connection | null>;
  /** Returns the host to which the link of a replica should change, or null. A link elsewhere counts as a detour. */
  betterHost(link: { readonly uuid: string; readonly host: string }, node: NodeId, firstHost: string): string | null;
  forgetLink(uuid: string): void;
  /** The port of a replica at this host has accepted no connection. */
  noteBlocked(host: string): void;
}

/** Reads the keys of a node. */
export function openKeys(dataDir: string, node: NodeId): Promise<NodeKeys> {
  return NodeKeys.load(node, join(dataDir, "tls"));
}
