/** `login`: registers a new key for a user, and stores it in a context. */

import { UserError } from "../../base/errors.ts";
import { type Connection, connectClient } from "../../transport/client.ts";
import type { ContactsResponse } from "../../transport/messages.generated.ts";
import { parseToken } from "../../transport/tls/login-token.ts";
import { foreignCluster, foreignError, securityByPin } from "../../transport/tls/pin.ts";
import { createUserKeys } from "../../transport/tls/user-keys.ts";
import { clockNotes } from "./clock-difference.ts";
import { contextsDirectory, writeContext } from "./context.ts";
import { userErrorOf } from "../session/user-error.ts";
import type { TlsKeys } from "../../transport/access/security.ts";

/** Result of a login. */
export interface LoggedIn {
  readonly context: string;
  readonly user: string;
  readonly role: string;
  readonly cluster: string;
  readonly clockProblems: readonly string[];
}

/** What a user has after its key was registered. */
export interface Registered {
  readonly name: string;
  readonly role: string;
  readonly keys: TlsKeys;
  readonly contacts: ContactsResponse;
}

/** Registers a new key and stores it in a context. */
export async function login(address: string, text: string, context: string, timeoutMs: number): Promise<LoggedIn> {
  contextsDirectory(); // fails before the token is used up
  return registerKey(address, text, timeoutMs, async ({ name, role, keys, contacts }, node) => {
    await writeContext(context, { user: name, address }, keys, contacts);
    const { name: nodeName, timeMs } = await node.cluster.identify({});
    const clockProblems = clockNotes(nodeName, timeMs === null ? 0 : timeMs - Date.now());
    return { context, user: name, role, cluster: contacts.clusterId, clockProblems };
  });
}

/**
 * Creates a key and registers it with the token in `text`. Verifies the cluster at `address` by the pin in the token
 * before it sends anything. Returns the result of `store`, which must keep the key.
 */
export async function registerKey<Result>(
  address: string,
  text: string,
  timeoutMs: number,
  store: (registered: Registered, node: Connection) => Promise<Result>,
): Promise<Result> {
  const { name, secret, pin } = parseToken(text);
  const keys = createUserKeys(name);
  const node = connectClient(address, { timeoutMs, security: securityByPin(keys, pin) });
  try {
    const { role, contacts } = await node.cluster.login({ name, secret });
    if (contacts === null) throw new UserError("FAILED", `the daemon at ${address} did not describe its cluster`);
    return await store({ name, role, keys, contacts }, node);
  } catch (error) {
    throw userErrorOf(error)?.message.includes(foreignCluster) === true ? foreignError(address) : error;
  } finally {
    node.close();
  }
}
