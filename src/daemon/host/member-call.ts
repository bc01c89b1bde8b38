/** Calls to another daemon, on a connection that is closed afterwards. */

import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import type { Connection } from "../../transport/client.ts";

export type Call<T> = (member: Connection) => T;

/** Throws if the node could not be dialled. */
export function requireConnection(member: Connection | null, node: string): Connection {
  if (member === null) throw new UserError("UNREACHABLE", `the address of node ${node} is not known`);
  return member;
}

export async function callAndClose<T>(member: Connection, call: Call<Promise<T>>): Promise<T> {
  try {
    return await call(member);
  } finally {
    member.close();
  }
}

/** The caller must begin to read, or the connection stays open. */
export async function* streamAndClose<T>(member: Connection, call: Call<AsyncIterable<T>>): AsyncGenerator<T> {
  try {
    yield* call(member);
  } finally {
    member.close();
  }
}

/** Returns null if the member has no address, does not answer, or refuses. */
export async function tryCall<T>(member: Connection | null, call: Call<Promise<T>>): Promise<T | null> {
  return member && callAndClose(member, call).catch(fallBack(null, "UserError"));
}
