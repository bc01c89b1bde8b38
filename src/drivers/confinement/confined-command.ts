/**
 * Commands that run without root. `setpriv` changes the user before the program starts: QEMU's own option for this dies
 * in its sandbox, and ends the link to the guard.
 */

import { fileURLToPath } from "node:url";

import { fileGroup } from "./confined-user.ts";

export interface Rights {
  readonly user: number;
  /** Default: the number of the user. */
  readonly group?: number | undefined;
  readonly otherGroups?: readonly number[];
  /** The program may listen on ports below 1024. It has no other capability. */
  readonly hasLowPorts?: boolean;
}

/** What the launcher opens for the program; see `launcher.pl`. */
export interface Inherited {
  readonly kind: "path" | "device" | "tap";
  /** At least `firstDescriptor`. */
  readonly descriptor: number;
  readonly name: string;
}

export const firstDescriptor = 20;

/** Returns the path by which a program reaches what it has inherited. */
export function inheritedPath(descriptor: number): string {
  return `/proc/self/fd/${descriptor}`;
}

/** Returns a command that runs `command` in the same process with only these rights. */
export function withRights(rights: Rights, command: readonly string[]): readonly string[] {
  const { user, group = user, otherGroups = [], hasLowPorts = false } = rights;
  const capabilities = hasLowPorts ? "-all,+net_bind_service" : "-all";
  return [
    "/usr/bin/env", // the shell of busybox would prefer its own setpriv
    "setpriv",
    `--reuid=${user}`,
    `--regid=${group}`,
    `--groups=${[user, fileGroup, ...otherGroups].join(",")}`,
    "--no-new-privs",
    ...["inh-caps", "ambient-caps", "bounding-set"].map((set) => `--${set}=${capabilities}`),
    "--pdeathsig=keep",
    ...command,
  ];
}

const underSameParent = '[ "${BLIXARD_PARENT:-$PPID}" = "$PPID" ] && exec "$@"';

/** Like `withRights`, in a confined directory. The launcher opens `inherited` and writes the file `pid`. */
export function launched(
  rights: Rights,
  inherited: readonly Inherited[],
  command: readonly string[],
): readonly string[] {
  return [
    "perl",
    fileURLToPath(new URL("./launcher.pl", import.meta.url)),
    ...inherited.map(({ kind, descriptor, name }) => `${kind}:${descriptor}:${name}`),
    "--",
    ...withRights(rights, ["/bin/sh", "-c", underSameParent, "sh", ...command]),
  ];
}
