/**
 * Finds out whether programs can be confined on this machine. Only a definite "no" disables confinement. A trial that
 * fails for lack of time or memory throws, so that a temporary error lets no program run as root.
 */

import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";

import { UserError } from "../../base/errors.ts";
import { hangMs } from "../../base/time-limits.ts";
import { recover } from "../../base/os/expected-errors.ts";
import { type Rights, withRights } from "./confined-command.ts";
import { confinedIds, fileGroup, newUser } from "./confined-user.ts";
import { vmEnvironment } from "../supervision/guard.ts";

/** Bits of `CapEff`. The daemon gives files away, changes the user, and examines and ends its processes. */
const capabilities = {
  CAP_CHOWN: 0,
  CAP_DAC_OVERRIDE: 1,
  CAP_FOWNER: 3,
  CAP_KILL: 5,
  CAP_SETGID: 6,
  CAP_SETUID: 7,
  CAP_SETPCAP: 8,
  CAP_NET_BIND_SERVICE: 10,
  CAP_SYS_PTRACE: 19,
} as const;

/** The texts of the files in `/proc/self` that describe the rights of the daemon. */
export interface OwnRights {
  readonly status: string;
  readonly uidMap: string;
  readonly gidMap: string;
}

/** Returns why a daemon with these rights cannot confine programs, or null. */
export function rightsObstacle({ status, uidMap, gidMap }: OwnRights): string | null {
  if (!/^Uid:\s+\d+\s+0\s/m.test(status)) return "the daemon does not run as root";
  const effective = BigInt(`0x${/^CapEff:\s*([0-9a-f]+)/m.exec(status)?.[1] ?? "0"}`);
  const missing = Object.entries(capabilities).filter(([, bit]) => ((effective >> BigInt(bit)) & 1n) === 0n);
  if (missing.length > 0) return `the daemon lacks ${missing.map(([name]) => name).join(", ")}`;
  const { first, last } = confinedIds;
  if (covers(uidMap, first, last) && covers(gidMap, first, last) && covers(gidMap, fileGroup, fileGroup)) return null;
  return `the user namespace of the daemon lacks the ids ${first} to ${last} or the group ${fileGroup}`;
}

/** See user_namespaces(7). */
function covers(map: string, first: number, last: number): boolean {
  return map.split("\n").some((line) => {
    const [from = 0, , count = 0] = line.trim().split(/\s+/).map(Number);
    return from <= first && last < from + count;
  });
}

let obstacle: Promise<string | null> | undefined;

/** Returns why this daemon can confine no program, or null. The answer is determined once. */
export function machineObstacle(): Promise<string | null> {
  obstacle ??= findObstacle().catch((error: unknown) => {
    obstacle = undefined;
    throw error;
  });
  return obstacle;
}

/** Busybox has a `setpriv` without these options. */
const toolTrial = `
command -v perl >/dev/null || { echo perl; exit; }
command -v setpriv >/dev/null || { echo "setpriv of util-linux"; exit; }
help=$("$(command -v setpriv)" --help 2>&1)
case $help in *--pdeathsig*) ;; *Usage*) echo "setpriv of util-linux" ;; *) exit 1 ;; esac`;

async function findObstacle(): Promise<string | null> {
  // A kernel without user namespaces has no maps.
  const mapOf = (name: string): Promise<string> =>
    readFile(`/proc/self/${name}`, "latin1").catch(recover(`0 0 ${2 ** 32 - 1}`, "ENOENT"));
  const status = await readFile("/proc/self/status", "latin1");
  const lacking = rightsObstacle({ status, uidMap: await mapOf("uid_map"), gidMap: await mapOf("gid_map") });
  if (lacking !== null) return lacking;
  const tool = await outputOf(["/bin/sh", "-c", toolTrial]);
  return tool === "" ? null : `this worker has no ${tool}`;
}

/** A file that a program must execute, read or write, with the option of `test` for that. */
export type Need = readonly [access: "-x" | "-r" | "-w", path: string];

const accessTrial = 'while [ $# -gt 0 ]; do test "$1" "$2" || { echo "$2"; exit; }; shift 2; done';

/** Returns the first of these files that a new user with these groups cannot use, or null. */
export async function firstClosed(needs: readonly Need[], groups: Pick<Rights, "otherGroups">): Promise<string | null> {
  const trial = ["/bin/sh", "-c", accessTrial, "sh", ...needs.flat()];
  return (await outputOf(withRights({ ...groups, user: newUser() }, trial))) || null;
}

function outputOf([file = "", ...args]: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(file, args, { cwd: "/", env: vmEnvironment, timeout: hangMs }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout.trim());
      const why = stderr.trim().split("\n")[0] || (error.signal ?? error.code);
      reject(
        new UserError("DRIVER_FAILED", `this worker cannot start a program without root: ${why}`, {
          next: "Try again. If that fails too, check that no security module keeps the daemon from running setpriv.",
        }),
      );
    });
  });
}
