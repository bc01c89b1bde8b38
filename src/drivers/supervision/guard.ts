/**
 * Starts and evaluates the guard of a VM (`guard.pl`). The guard starts a VM with a lease, and lets the kernel end it
 * in time, whatever happens to the other processes of blixard.
 */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { closeSync, existsSync, openSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { UserError } from "../../base/errors.ts";
import { leaseExpired } from "../../base/late-launch.ts";
import { hangMs } from "../../base/time-limits.ts";
import { sinceBootMs } from "../boot-clock.ts";
import type { RunDir } from "../driver.ts";
import { isPastDeadline } from "./lease-file.ts";
import type { VmCommand } from "../mechanism.ts";
import { readText, uuidOf } from "../run-directory.ts";
import type { Evidence } from "../vm-exit.ts";
import { commandLine, parseStat, processState } from "../vm-process.ts";
import { titleOf } from "../../base/workload-name.ts";

/**
 * A started VM: its process, and the child process of the daemon that ends with it. The child is either the VM itself
 * or its guard.
 */
export interface StartedVm {
  readonly pid: number;
  readonly startTime: string;
  readonly child: ChildProcess;
}

export const vmEnvironment = { PATH: "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", LANG: "C" } as const;
const guardEnvironment = { LANG: "C", PATH: [process.env["PATH"], vmEnvironment.PATH].filter(Boolean).join(":") };

/** The numbers of the system calls that `guard.pl` needs. */
const systemCalls: Partial<Record<NodeJS.Architecture, string>> = {
  x64: "setsid=112,mlockall=151,prctl=157,timer_create=222,timer_settime=223,clock_gettime=228",
  arm64: "setsid=157,mlockall=230,prctl=167,timer_create=107,timer_settime=110,clock_gettime=113",
};

/** The programs of this machine that the keepers of VMs need. */
export interface KeeperTools {
  readonly perl: string;
  readonly calls: string;
}

/** Throws if no VM with a lease can run on this machine. */
export function keeperTools(searchPath = guardEnvironment.PATH, architecture = process.arch): KeeperTools {
  const directories = searchPath.split(":").filter((directory) => directory.startsWith("/"));
  const perl = directories.map((directory) => join(directory, "perl")).find((path) => existsSync(path));
  if (perl === undefined)
    throw new UserError("DRIVER_UNAVAILABLE", "this machine has no perl, which ends a VM with its lease", {
      next: "Install Perl, and restart the daemon.",
    });
  const calls = systemCalls[architecture];
  if (calls === undefined)
    throw new UserError("DRIVER_UNAVAILABLE", `a VM cannot be ended with its lease on ${architecture}`, {
      next: "Use an x86-64 machine as the worker.",
    });
  return { perl, calls };
}

let link: Promise<string> | undefined;

/**
 * Returns a prefix that makes the kernel kill a command when its parent dies; empty if the machine has no such program.
 * A shell looks for it, because that of busybox prefers its own `setpriv`, which does not support the option.
 */
export function parentLink(): Promise<string> {
  const test = 'link="$(command -v setpriv) --pdeathsig KILL"; $link true && echo $link';
  return (link ??= new Promise((resolve) => {
    execFile("/bin/sh", ["-c", test], { env: guardEnvironment, timeout: hangMs }, (_, found) => resolve(found.trim()));
  }));
}

/** Starts the VM `name` under a guard. The lease must have been written before. */
export async function startGuarded(command: VmCommand, name: string, dir: RunDir): Promise<StartedVm> {
  const environment = Object.entries({ ...vmEnvironment, ...command.environment }).map(
    ([name, value]) => `${name}=${value}`,
  );
  const words = [...environment, "--", command.file, ...command.argv].map((word) => `+${word}`);
  const group = command.group === undefined ? "" : String(command.group);
  const { perl, calls } = keeperTools();
  const script = fileURLToPath(new URL("./guard.pl", import.meta.url));
  const child = spawnGuard([perl, script, uuidOf(dir), calls, group, ...words], command, dir);
  const line = await firstLine(child);
  if (line === "expired" || (line === "" && (await isPastDeadline(dir, sinceBootMs())))) throw leaseExpired(name);
  const pid = Number.parseInt(line, 10);
  const startTime = parseStat(line)?.startTime;
  if (pid > 1 && startTime !== undefined) return { pid, startTime, child };
  const reason =
    line === ""
      ? `its process ended before it ran ${command.file}: ${await causeInLog(dir)}`
      : `${command.file} cannot be run: ${line}`;
  throw new UserError("DRIVER_UNAVAILABLE", `${titleOf(name)}: ${reason}`);
}

/** Returns the last error of a guard. */
async function causeInLog(dir: RunDir): Promise<string> {
  const lines = (await readText(dir, "watchdog.log")).split("\n");
  return lines.findLast((line) => line !== "" && !line.startsWith("process ")) ?? "it was killed";
}

function spawnGuard(
  argv: readonly string[],
  { stdin = "/dev/null", stdout = "driver.log", scope = [] }: VmCommand,
  dir: RunDir,
): ChildProcess {
  const files = [
    openSync(join(dir.path, "watchdog.log"), "a", 0o600),
    openSync(stdin, "r"),
    openSync(join(dir.path, stdout), "a", 0o600),
  ] as const;
  const [log, input, output] = files;
  try {
    const stdio = ["ignore", log, log, "pipe", input, output] as const;
    const [program = "", ...words] = [...scope, ...argv];
    const child = spawn(program, words, {
      cwd: dir.path,
      detached: true,
      shell: false,
      stdio: [...stdio],
      env: guardEnvironment,
    });
    child.on("error", () => undefined); // then there is no first line
    child.unref();
    return child;
  } finally {
    files.forEach((file) => closeSync(file));
  }
}

/** Returns the first line that the guard prints; empty if it ended without output. */
async function firstLine(child: ChildProcess): Promise<string> {
  const pipe = child.stdio[3] as Readable;
  try {
    for await (const line of createInterface({ input: pipe })) return line;
    return "";
  } finally {
    pipe.destroy();
  }
}

/**
 * How long to wait for the guard to write the exit status. It takes this long only if the guard is stopped or gets no
 * processor time.
 */
const statusMs = 5_000;

export interface GuardedEnd {
  readonly waitStatus: Evidence["waitStatus"];
  /** Whether the guard was killed, which ends the VM as well. A guard that is only late says nothing about the end. */
  readonly orphaned: boolean;
  /** When the VM ended. A guard of release 0.6.0 does not record that. */
  readonly endedMs?: number;
  /** Whether a SIGKILL ended the VM after the last deadline that the guard could read. */
  readonly isKilledLate?: boolean;
}

/** Returns how the guarded VM of this directory ended; null if it had no guard. The VM must have ended. */
export async function guardedEnd(dir: RunDir): Promise<GuardedEnd | null> {
  const end = performance.now() + statusMs;
  for (;;) {
    const isGone = (await runningGuard(dir)) === null;
    const isLate = performance.now() >= end;
    const [first = "", status = "", endedMs = ""] = (await readText(dir, "guard")).split("\n");
    if (first === "") return null;
    if (endedMs !== "") {
      const waitStatus = status === "" ? { code: null, signal: "SIGKILL" } : asWaitStatus(Number(status));
      return { waitStatus, orphaned: false, endedMs: Number(endedMs), isKilledLate: status === "" };
    }
    if (status !== "") return { waitStatus: asWaitStatus(Number(status)), orphaned: false };
    if (isGone || isLate) return { waitStatus: null, orphaned: isGone };
    await delay(5);
  }
}

/** Converts the exit status of a shell, which is 128 plus the signal number after a signal. */
function asWaitStatus(status: number): Evidence["waitStatus"] {
  const signal = Object.entries(constants.signals).find(([, number]) => number === status - 128)?.[0];
  return signal === undefined ? { code: status, signal: null } : { code: null, signal };
}

/** Returns the first process of the guard in this directory; null if there is none, or it has ended. */
export async function runningGuard(dir: RunDir): Promise<number | null> {
  const pid = Number((await readText(dir, "guard")).split(/\s/)[1]);
  return pid > 1 && isGuard(pid, dir) ? pid : null;
}

function isGuard(pid: number, dir: RunDir): boolean {
  const isThere = ![undefined, "Z", "X"].includes(processState(pid)?.state);
  return isThere && commandLine(pid).includes(uuidOf(dir));
}
