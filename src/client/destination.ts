/** Finds the cluster to which a program connects, by the same rules as the command line. */

import { UserError } from "../base/errors.ts";
import { parseName } from "./values/name.ts";
import { type Context, readContext } from "./logins/context.ts";
import { defaultAddress, formatAddress, parseAddress } from "../transport/address.ts";
import { connectCommand, portSecurity } from "../transport/admin-socket.ts";
import { type Connection, connectClient } from "../transport/client.ts";
import { onlyLocalDaemon } from "../transport/local-daemons.ts";
import type { Security } from "../transport/access/security.ts";

export interface DestinationOptions {
  /** The name of a context that `blixard login` has created. Default: `BLIXARD_CONTEXT`, unless `address` is given. */
  readonly context?: string | undefined;
  /**
   * `HOST:PORT` of one or more daemons. Default: the nodes of the context, `BLIXARD_ADDR`, or the daemon of this
   * machine.
   */
  readonly address?: string | readonly string[] | undefined;
}

export interface Destination {
  readonly context: Context | null;
  readonly addresses: readonly string[];
  readonly security: Security;
}

export async function findDestination({ context: given, address }: DestinationOptions): Promise<Destination> {
  const { BLIXARD_CONTEXT: preset, BLIXARD_ADDR: local } = process.env;
  const name = given ?? (address === undefined && preset ? preset : undefined);
  const context = name === undefined ? null : await readContext(parseName(name, "context"));
  const named = address ?? context?.addresses ?? (local ? local.split(",") : (onlyLocalDaemon() ?? defaultAddress));
  const addresses = [named].flat().map((text) => formatAddress(parseAddress(text)));
  if (addresses.length === 0)
    throw new UserError("INVALID_ARGUMENT", "the list of addresses is empty", { next: "Name a daemon, or a context." });
  return { context, addresses, security: context?.security ?? portSecurity() };
}

/** Connects to the first node that answers. `attempt` rotates the order in which the addresses are tried. */
export function connectRoundRobin(
  { context, addresses, security }: Destination,
  attempt: number,
  timeoutMs: number,
): Connection {
  const at = attempt % addresses.length;
  const [first = "", ...others] = [...addresses.slice(at), ...addresses.slice(0, at)];
  if (context === null) return connectCommand(first, { timeoutMs, others });
  return connectClient(first, { timeoutMs, others, security });
}
