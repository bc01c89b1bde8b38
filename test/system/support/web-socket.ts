/** Connects to a daemon as its web process does. */

import { readFileSync } from "node:fs";
import { type Connection, connectClient } from "../../../src/transport/client.ts";

export function webSocketOf({ address }: { readonly address: string }): string {
  const paths = readFileSync("/proc/net/unix", "utf8").match(/\/\S+\.web$/gm) ?? [];
  const path = paths.find((one) => one.includes(`/${address}.`) || one.includes(`/${address}@`));
  if (path === undefined) throw new Error(`the daemon at ${address} has no socket for the web process`);
  return path;
}

export function connectAsWeb(node: { readonly address: string }, secret: string | null): Connection {
  return connectClient(node.address, { timeoutMs: 120_000, socket: webSocketOf(node), web: { secret } });
}
