/**
 * Path of the Unix socket of a daemon, through which users of this machine administer it without credentials. Daemon
 * and commands compute it from the address of the daemon.
 */

import { type Stats, lstatSync, mkdirSync, readFileSync, readlinkSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { UserError } from "../base/errors.ts";
import { isUnspecified } from "../base/loopback-address.ts";
import { machineSilenceMs } from "../base/time-limits.ts";
import { fallBack, ignore, tryOr } from "../base/os/expected-errors.ts";
import { makeOwnDirectory } from "../base/os/own-directory.ts";
import { findHomeDirectory, homeDirectory } from "../base/os/user-account.ts";
import { formatAddress, parseAddress } from "./address.ts";
import { type ClientOptions, type Connection, connectClient } from "./client.ts";
import { insecure } from "./access/credentials.ts";
import { checkServerOwner } from "./access/server-owner.ts";
import type { Security } from "./access/security.ts";

const rootsDirectory = "/run/blixard";
/** Members of this group may administer the daemons of root. */
const groupName = "blixard";
/** The kernel accepts no longer path for a socket. */
const longestPath = 107;

const ownId = (): number => process.geteuid?.() ?? 0;

/** Directory for the sockets of this user's daemons. */
function ownDirectory(): string {
  if (ownId() === 0) return rootsDirectory;
  const { XDG_RUNTIME_DIR: runtime } = process.env;
  if (runtime) return join(runtime, "blixard");
  return join(homeDirectory("the socket of the daemon", "XDG_RUNTIME_DIR"), ".cache", "blixard", "run");
}

/**
 * Returns whether this process is in the network namespace of the machine; undefined if it cannot see process 1. The
 * link `/proc/1/ns/net` needs the right to trace that process. The files in `/proc/1/net` need none, and each namespace
 * has its own.
 */
function isInFirstNamespace(): boolean | undefined {
  return tryOr(
    () => statSync("/proc/self/net/dev").ino === statSync("/proc/1/net/dev").ino,
    ignore("absent", "denied"),
  );
}

/**
 * Daemons in different network namespaces can have the same address, and often share /run. So only a daemon in the
 * namespace of the machine has the `plain` name. A daemon that listens on every address can be found at 127.0.0.1.
 */
function fileNames(text: string): { readonly plain: string; readonly marked: string } {
  const address = parseAddress(text);
  const named = isUnspecified(address.host) ? `127.0.0.1:${address.port}` : formatAddress(address);
  return { plain: `${named}.sock`, marked: `${named}${namespaceMarker()}.sock` };
}

function namespaceMarker(): string {
  return tryOr(() => `@${/\d+/.exec(readlinkSync("/proc/self/ns/net"))?.[0]}`, fallBack("", "absent", "denied"));
}

/** Returns why other users could have replaced a file or directory, or undefined if they could not. */
function dangerOf({ uid, mode }: Stats, othersMay: number): string | undefined {
  if (uid !== 0 && uid !== ownId()) return `it belongs to the user with id ${uid}`;
  return (mode & othersMay) === 0 ? undefined : `its mode is ${(mode & 0o777).toString(8)}`;
}

function check(path: string, othersMay: number): void {
  const danger = dangerOf(lstatSync(path), othersMay);
  if (danger === undefined) return;
  throw new UserError("INVALID_CONFIG", `${path} is refused, because other users could have made it: ${danger}`, {
    next: "Remove it, and start the daemon again.",
  });
}

/** Prepares the directory for the socket of a daemon that listens on `address`, and returns the path of the socket. */
export function prepareSocketPath(address: string): string {
  const directory = ownDirectory();
  if (directory === rootsDirectory) mkdirSync(directory, { recursive: true, mode: 0o755 });
  else makeOwnDirectory(directory);
  check(directory, 0o022);
  const { plain, marked } = fileNames(address);
  const path = join(directory, isInFirstNamespace() === true ? plain : marked);
  // Remove a stale socket with the `marked` name, because commands would prefer it.
  if (isInFirstNamespace() === true) rmSync(join(directory, marked), { force: true });
  if (Buffer.byteLength(path) <= longestPath) return path;
  throw new UserError("INVALID_CONFIG", `${path} is too long for the path of a socket`, {
    next: "Set XDG_RUNTIME_DIR to a directory with a shorter path.",
  });
}

/**
 * Returns the path of the socket of the daemon at `address`; undefined if there is none. Throws if other users could
 * have made the socket.
 */
function findSocket(address: string): string | undefined {
  const { plain, marked } = fileNames(address);
  const names = isInFirstNamespace() === false ? [marked] : [marked, plain];
  for (const directory of socketDirectories()) {
    const path = names.map((name) => join(directory, name)).find(isSocket);
    if (path === undefined) continue;
    check(directory, 0o022);
    check(path, 0o007);
    return path;
  }
  return undefined;
}

/** Returns the directories in which a command of this user looks for sockets. */
export function socketDirectories(): readonly string[] {
  const hasOwn = process.env["XDG_RUNTIME_DIR"] || findHomeDirectory();
  return [...new Set(hasOwn ? [ownDirectory(), rootsDirectory] : [rootsDirectory])];
}

/** Security of a command at the port of a daemon, which must belong to a user whom the command trusts. */
export function portSecurity(): Security {
  const { BLIXARD_DAEMON_UID: trusted = "" } = process.env;
  if (trusted === "any") return insecure;
  if (!/^\d*$/.test(trusted))
    throw new UserError("INVALID_ARGUMENT", `BLIXARD_DAEMON_UID is ${JSON.stringify(trusted)}, not the id of a user`, {
      next: "Set it to the number that `id -u NAME` prints, or to `any`.",
    });
  const next = (uid: number | null): string =>
    `If this is your daemon, set BLIXARD_DAEMON_UID=${uid ?? "any"}. Otherwise end that program, and start the daemon.`;
  return { ...insecure, checkServer: checkServerOwner({ uid: trusted === "" ? undefined : Number(trusted), next }) };
}

/** Connects to a daemon as a command does: through the Unix socket if there is one on this machine. */
export function connectCommand(address: string, options: Omit<ClientOptions, "socket">): Connection {
  const connectTo = (other: string, timeoutMs: number): Connection =>
    connectCommand(other, { ...options, timeoutMs, acceptMs: machineSilenceMs });
  return {
    ...connectClient(address, { security: portSecurity(), ...options, socket: findSocket(address) }),
    connectTo,
  };
}

/** Returns false also for a path that this user may not read. */
function isSocket(path: string): boolean {
  return tryOr(() => lstatSync(path).isSocket(), fallBack(false, "absent", "denied"));
}

/** Returns the id of the group whose members may administer the daemon; undefined if there is none. */
export function findGroup(): number | undefined {
  if (ownId() !== 0) return undefined;
  const line = readFileSync("/etc/group", "utf8")
    .split("\n")
    .find((text) => text.startsWith(`${groupName}:`));
  return line === undefined ? undefined : Number(line.split(":")[2]);
}
