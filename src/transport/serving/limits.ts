/**
 * Limits for connections and requests. They apply before memory is allocated or a signature is computed.
 *
 * In identifiers, `stranger` means an unauthenticated peer. Administrators of this machine, nodes and users have no
 * limits for the number of their connections and cancelled calls: programs may use thousands of both.
 */

import { readFileSync } from "node:fs";
import { hungDaemonMs } from "../../base/time-limits.ts";
import type { Caller } from "../access/caller.ts";

export interface Limits {
  /** Concurrent TLS handshakes. Each takes milliseconds of the thread that runs Raft. */
  readonly handshakes: number;
  /** Connections that wait until they may begin a handshake. */
  readonly waitingHandshakes: number;
  /** Handshakes per second with addresses at which no member is. */
  readonly handshakesPerSecond: number;
  /** Time for the first byte of a connection, and for a handshake while no other one waits. */
  readonly handshakeMs: number;
  /** Connections of unauthenticated peers. */
  readonly strangers: number;
  readonly strangersPerAddress: number;
  /** Size of a request of an unauthenticated peer. */
  readonly strangerRequestBytes: number;
  /** Seconds that an unauthenticated peer has to complete its request, and to begin its next call. */
  readonly strangerTimeoutS: number;
  /** Streams that an unauthenticated peer may reset at once, and per second after that. */
  readonly resets: number;
  readonly resetsPerSecond: number;
  /** Memory for the unfinished requests of all connections together. */
  readonly unfinishedBytes: number;
}

export const defaultLimits: Limits = {
  handshakes: 16,
  waitingHandshakes: 64,
  handshakesPerSecond: 50,
  handshakeMs: hungDaemonMs,
  strangers: 1024,
  strangersPerAddress: 64,
  strangerRequestBytes: 16 * 1024,
  strangerTimeoutS: 10,
  resets: 1000,
  resetsPerSecond: 33,
  unfinishedBytes: 512 * 1024 * 1024,
};

/** Returns whether the caller is an unauthenticated peer or a removed node. */
export const isStranger = ({ kind }: Caller): boolean => kind === "stranger" || kind === "former";

/** The daemon needs files of its own: without them it could not write its data, and would stop. */
const ownFiles = 512;

/**
 * Returns how many connections this process can accept. Without this limit, connections would use up the files that the
 * operating system allows the process to open.
 */
export function mostConnections(limits = readFileSync("/proc/self/limits", "utf8")): number {
  const files = Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Infinity);
  return Math.max(files - ownFiles, Math.floor(files / 2));
}
