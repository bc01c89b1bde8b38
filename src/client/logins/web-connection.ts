/** Connections of the web process to its daemon. */

import { type Connection, connectClient } from "../../transport/client.ts";
import { DaemonSession } from "../session/daemon-session.ts";

export interface DaemonEndpoint {
  /** The daemon's address, for messages. */
  readonly address: string;
  readonly socket: string;
}

/** Timeout of a login. It covers a queued password hash, or the requests to an OpenID Connect provider. */
const loginMs = 30_000;

/** Opens a connection without a user, which can only ask the daemon to verify logins. */
export function connectForLogins({ address, socket }: DaemonEndpoint): Connection {
  return connectClient(address, { timeoutMs: loginMs, socket, web: { secret: null } });
}

/** Opens a session in the name of the user who has `secret`. `source` returns that user's IP address. */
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
