/** Connections of the web process to its daemon. */

import { type Connection, connectClient } from "../../transport/client.ts";
import { DaemonSession } from "../session/daemon-session.ts";

export interface DaemonEndpoint {
  /** Of the daemon, for messages. */
  readonly address: string;
  readonly socket: string;
}

/** Longer than a hash in the queue, or the requests to a provider of OpenID Connect. */
const loginMs = 30_000;

/** It can only ask the daemon to verify logins. */
export function connectForLogins({ address, socket }: DaemonEndpoint): Connection {
  return connectClient(address, { timeoutMs: loginMs, socket, web: { secret: null } });
}

/** The daemon takes each call for one of the user who has `secret`, at the address that `source` returns. */
export function sessionOfLogin(
  { address, socket }: DaemonEndpoint,
  secret: string,
  source = (): string | undefined => undefined,
): DaemonSession {
  return new DaemonSession({
    address,
    timeoutMs: null,
    notify: () => {},
    connect: (_address, { timeoutMs }) => connectClient(address, { timeoutMs, socket, web: { secret, source } }),
  });
}
