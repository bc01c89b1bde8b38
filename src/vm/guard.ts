/**
 * Starts and evaluates the guard of a VM (`guard.sh`). The guard consists of shell processes that start a VM with a
 * lease, and end it in time even if both daemon and watchdog were killed.
 */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { UserError } from "../base/errors.ts";
import { hangMs } from "../base/time-limits.ts";
import type { RunDir } from "./driver.ts";
import type { VmCommand } from "./mechanism.ts";
import { readText, uuidOf } from "./run-directory.ts";
import type { Evidence } from "./vm-exit.ts";
import { commandLine, parseStat, processState } from "./vm-process.ts";
import { titleOf } from "../base/workload-name.ts";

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

/** The features of this machine that guards need. `missing` is a message for users. */
export interface GuardSupport {
  readonly available: boolean;
  /** Prefix that makes the kernel kill a command when its parent dies; empty if the machine has no such program. */
  readonly link: string;
  readonly missing: string | null;
}

let support: Promise<GuardSupport> | undefined;

/** Returns the features of this machine. They are determined once. */
export function guardSupport(): Promise<GuardSupport> {
  support ??= findGuardSupport(guardEnvironment);
  return support;
}

/**
 * Determines the features with the shell that also runs the guards: busybox prefers its own `setpriv`, which does not
 * support the option.
 */
export function findGuardSupport(env: Readonly<Record<"PATH", string>>): Promise<GuardSupport> {
  const test = 'setsid true || exit 2; link="$(command -v setpriv) --pdeathsig KILL"; $link true && echo $link';
  return new Promise((resolve) => {
    execFile("/bin/sh", ["-c", test], { env, timeout: hangMs }, (error, link) =>
      resolve(supportOf(error?.code, link.trim())),
    );
  });
}

function supportOf(code: unknown, link: string): GuardSupport {
  if (link !== "") return { available: true, link, missing: null };
  const install = "install util-linux (Alpine: apk add setpriv setsid)";
  if (code === 2)
    return {
      available: false,
      link,
      missing: `no setsid: a VM outlives its lease if daemon and watchdog are killed; ${install}`,
    };
  return {
    available: true,
    link,
    missing: `no setpriv --pdeathsig: a VM outlives its lease if daemon, watchdog and guard are killed; ${install}`,
  };
}

/** Starts the VM `name` under a guard. The lease must have been written before. */
export async function startGuarded(command: VmCommand, name: string, dir: RunDir, link: string): Promise<StartedVm> {
  const environment = Object.entries({ ...vmEnvironment, ...command.environment }).map(
    ([name, value]) => `${name}=${value}`,
  );
  const words = [...environment, "--", command.file, ...command.argv].map((word) => `+${word}`);
  const group = command.group === undefined ? "" : String(command.group);
  const child = spawnGuard(["lease", uuidOf(dir), link, group, ...words], command, dir);
  const line = await firstLine(child);
  const pid = Number.parseInt(line, 10);
  const startTime = parseStat(line)?.startTime;
  if (pid > 1 && startTime !== undefined) return { pid, startTime, child };
  const reason =
    line === ""
      ? `its process ended before it ran ${command.file}: ${await causeInLog(dir)}`
      : `${command.file} cannot be run: ${line}`;
  throw new UserError("DRIVER_UNAVAILABLE", `${titleOf(name)}: ${reason}`);
}

/** Returns the last error of a guard. That its `kill` has found no process is only a consequence. */
async function causeInLog(dir: RunDir): Promise<string> {
  const lines = (await readText(dir, "watchdog.log")).split("\n");
  return lines.findLast((line) => line !== "" && !line.endsWith("No such process")) ?? "it was killed";
}

function spawnGuard(
  argv: readonly string[],
  { stdin = "/dev/null", stdout = "driver.log", scope = [] }: VmCommand,
  dir: RunDir,
): ChildProcess {
  const script = fileURLToPath(new URL("./guard.sh", import.meta.url));
  const files = [
    openSync(join(dir.path, "watchdog.log"), "a", 0o600),
    openSync(stdin, "r"),
    openSync(join(dir.path, stdout), "a", 0o600),
  ] as const;
  const [log, input, output] = files;
  try {
    const stdio = ["ignore", log, log, "pipe", input, output] as const;
    const [program = "", ...words] = [...scope, "/bin/sh", script, ...argv];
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

/**
 * Returns how the guarded VM of this directory ended. The VM must have ended. `orphaned` is true if its guard was
 * killed, which ends the VM as well; a guard that is only late says nothing about the end. Null if the VM had no guard.
 */
export async function guardedEnd(
  dir: RunDir,
): Promise<{ readonly waited: Evidence["waited"]; readonly orphaned: boolean } | null> {
  const end = performance.now() + statusMs;
  for (;;) {
    const isGone = (await runningGuard(dir)) === null;
    const isLate = performance.now() >= end;
    const [first = "", status = ""] = (await readText(dir, "guard")).split("\n");
    if (first === "") return null;
    if (status !== "") return { waited: asWaited(Number(status)), orphaned: false };
    if (isGone || isLate) return { waited: null, orphaned: isGone };
    await delay(5);
  }
}

/** Converts the exit status of a shell, which is 128 plus the signal number after a signal. */
function asWaited(status: number): Evidence["waited"] {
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
