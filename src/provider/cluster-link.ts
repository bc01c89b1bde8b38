/** The way of the provider to a cluster: through a context or to one daemon, as commands choose it. */

import { UserError } from "../base/errors.ts";
import { DaemonSession } from "../client/session/daemon-session.ts";
import { connectInTurn, type Destination, findDestination } from "../client/destination.ts";
import { NodeConnections } from "../client/node-connections.ts";
import type { CallOptions, Connection } from "../transport/client.ts";
import type { Attribute } from "./attributes.ts";
import { isKnown, textIn, type Values } from "./values.ts";

export const providerAttributes: readonly Attribute[] = [
  {
    name: "context",
    type: "string",
    use: "optional",
    description: "Context that `blixard login` has created. [default: BLIXARD_CONTEXT]",
  },
  {
    name: "addr",
    type: "string",
    use: "optional",
    description:
      "HOST:PORT of the only daemon to ask. [default: all nodes of the context, else BLIXARD_ADDR, else the daemon of this machine]",
  },
];

/** Opens a session. `timeoutMs` limits all of it; without it, each request has its own limit. */
export type ClusterLink = (timeoutMs?: number) => DaemonSession;

const updateMs = 2_000;

export async function linkFor(config: Values): Promise<ClusterLink> {
  if (!isKnown(config))
    throw new UserError("INVALID_ARGUMENT", "the settings of the provider are not known before the apply", {
      next: "Give `context` and `addr` as constants or variables.",
    });
  const [context, address] = ["context", "addr"].map((name) => textIn(config, name) || undefined);
  const destination = await findDestination({ context, address });
  const link: ClusterLink = (timeoutMs) =>
    new DaemonSession({
      address: destination.addresses[0] ?? "",
      timeoutMs: timeoutMs ?? null,
      notify: () => {},
      connect: (_, options) => roaming(destination, options.timeoutMs),
    });
  // This renews the certificate of a user who runs no commands.
  const daemon = link();
  await destination.context
    ?.update(() => daemon.once((asked, options) => asked.cluster.contacts({}, options), updateMs))
    .catch(() => undefined);
  daemon.close();
  return link;
}

type Calls = Readonly<Record<string, (request: unknown, options: CallOptions) => Promise<unknown>>>;

/**
 * Returns a connection for unary calls that goes to the next node whenever its node fails. That of a command does so
 * only before the first answer, but an apply can take minutes. The session repeats the requests.
 */
function roaming(destination: Destination, timeoutMs: number): Connection {
  const nodes = new NodeConnections((turn) => connectInTurn(destination, turn, timeoutMs));
  const callsOf = (service: keyof Connection): Calls =>
    new Proxy<Calls>(
      {},
      {
        get: (_, method: string) => (request: unknown, options?: CallOptions) =>
          nodes.lend(async (node) => (node[service] as Calls)[method]?.(request, { ...options, mayMove: true })),
      },
    );
  const services = (["cluster", "kv", "vm", "worker", "image"] as const).map((name) => [name, callsOf(name)]);
  return { ...Object.fromEntries(services), close: () => nodes.close() };
}
