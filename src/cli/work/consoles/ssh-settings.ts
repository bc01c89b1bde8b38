/** The options with which OpenSSH reaches a VM (ssh_config(5)). */

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { makeOwnDirectory } from "../../../base/os/own-directory.ts";
import { thisProgram } from "../../../base/os/program-command.ts";
import type { VmView } from "../../../transport/messages.generated.ts";
import { contextsDirectory } from "../../../client/logins/context.ts";

export type SshOption = readonly [name: string, value: string];

/** Time for the SSH server of a guest that is booting. */
export const serverWaitMs = 120_000;

/** Returns the path of the file with the host keys of guests, and creates its directory. */
export function knownHostsFile(): string {
  const directory = dirname(contextsDirectory());
  makeOwnDirectory(directory);
  return join(directory, "known_hosts");
}

/**
 * A host key belongs to the uuid, so it survives a rename and a move, and a new VM of the same name causes no alarm.
 * The first key is trusted, because the tunnel leads only to this guest.
 */
export function identityOptions({ uuid }: Pick<VmView, "uuid">, knownHosts: string): readonly SshOption[] {
  return [
    ["HostKeyAlias", `blixard-${uuid}`],
    ["UserKnownHostsFile", `"${knownHosts.replaceAll(/["\\]/g, "\\$&").replaceAll("%", "%%")}"`],
    ["StrictHostKeyChecking", "accept-new"],
    ["CheckHostIP", "no"],
  ];
}

/** Quotes words for `ProxyCommand`: `ssh` expands `%` tokens, and then passes the command to a shell. */
export function proxyCommand(words: readonly string[]): string {
  return shellWords(words).replaceAll("%", "%%");
}

export function shellWords(words: readonly string[]): string {
  return words.map((word) => (/^[\w./:@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(" ");
}

/** Returns for each VM the options with which other programs reach it. `connection`: the flags for its cluster. */
export function tunnelOptions(
  connection: readonly string[],
): (vm: Pick<VmView, "name" | "uuid">) => readonly SshOption[] {
  const program = lastingProgram();
  const knownHosts = knownHostsFile();
  return (vm) => [
    ["ProxyCommand", proxyCommand([...program, "vm", "ssh", vm.name, "--stdio", "--uuid", vm.uuid, ...connection])],
    ...identityOptions(vm, knownHosts),
  ];
}

/** Prefers `blixard` in PATH, because the path of the running program changes with each version of the package. */
function lastingProgram(): readonly string[] {
  const directories = (process.env["PATH"] ?? "").split(":").filter((directory) => directory.startsWith("/"));
  const installed = directories.map((directory) => join(directory, "blixard")).find((path) => existsSync(path));
  return installed === undefined ? thisProgram() : [installed];
}

export function hostBlock(host: string, options: readonly SshOption[]): string {
  return [`Host ${host}`, ...options.map(([name, value]) => `  ${name} ${value}`)].join("\n");
}
