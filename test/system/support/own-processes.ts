/** The processes that a test run has started. Each works in a directory of the run, which identifies it reliably. */

import { spawn } from "node:child_process";
import { readFileSync, readdirSync, readlinkSync, realpathSync, rmSync } from "node:fs";
import { parentOf } from "../../../src/drivers/vm-process.ts";
import { eventually } from "./eventually.ts";
import { guestCgroupOf, removeGuestCgroup } from "../../../src/base/os/cgroups.ts";

export interface OwnProcess {
  readonly pid: number;
  readonly parent: number;
  readonly directory: string;
  readonly commandLine: readonly string[];
}

/**
 * Returns the running processes whose working directory is in `directory`: daemons, commands, and VMs in their own
 * sessions. `elsewhere` receives the other processes. A caller that searches every few milliseconds passes it again, so
 * that they are not examined again: what a daemon of the run starts is in `directory` from its first moment on.
 */
export function processesIn(directory: string, elsewhere = new Set<number>()): readonly OwnProcess[] {
  const found: OwnProcess[] = [];
  const pids = new Set(readdirSync("/proc").map(Number).filter(Number.isInteger));
  // The id of a process that has ended can be given to a new one.
  for (const pid of elsewhere) if (!pids.has(pid)) elsewhere.delete(pid);
  for (const pid of pids) {
    if (pid === process.pid || elsewhere.has(pid)) continue;
    const at = workingDirectory(pid);
    if (at === null) continue;
    if (at !== directory && !at.startsWith(`${directory}/`)) {
      elsewhere.add(pid);
      continue;
    }
    if (!isAlive(pid)) continue;
    const commandLine = readFileIfThere(`/proc/${pid}/cmdline`).split("\0").slice(0, -1);
    found.push({ pid, parent: parentOf(pid), directory: at, commandLine });
  }
  return found;
}

/** Kills every process that works in `directory`, by its id, and waits until all have exited. */
export async function endProcessesIn(directory: string): Promise<void> {
  let ending: readonly number[] = [];
  const cgroups = new Set(processesIn(directory).flatMap(({ pid }) => guestCgroupOf(pid) ?? []));
  await eventually(
    () => {
      const left = processesIn(directory).map(({ pid }) => pid);
      for (const pid of left) killIfThere(pid, "SIGKILL");
      // A process has no working directory any more before it has closed its sockets.
      ending = [...new Set([...ending, ...left])].filter(isAlive);
      return left.length === 0 && ending.length === 0;
    },
    90_000,
    `no process left in ${directory}`,
  );
  for (const cgroup of cgroups) removeGuestCgroup(cgroup);
}

/**
 * Removes the directory of stopped daemons. Their VMs and watchdogs outlive them, and would write into it meanwhile.
 */
export async function removeWithProcesses(directory: string): Promise<void> {
  await endProcessesIn(realpathSync(directory));
  rmSync(directory, { recursive: true });
}

/** Waits until its standard input ends, then kills the processes that work in the directory. */
const guard = `
cat
for process in /proc/[0-9]*; do
  case "$(readlink "$process/cwd")" in "$1"|"$1"/*) kill -9 "\${process#/proc/}" ;; esac
done`;

/**
 * Kills the processes in `directory` when this process ends, for whatever reason, because a test runner that is killed
 * runs no hooks. Returns a function that stops this guard. Call it when no processes are left, because the search over
 * the whole machine takes half a second of processor time.
 */
export function guardProcessesIn(directory: string): () => void {
  const child = spawn("sh", ["-c", guard, "sh", directory], {
    cwd: "/",
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  child.unref();
  return () => {
    child.kill("SIGKILL");
    child.stdin.end();
  };
}

/** Refuses a missing id. With null, a check that a process has ended would always pass; 0 would signal all tests. */
function checkedPid(pid: number): number {
  if (!Number.isInteger(pid) || pid <= 0) throw new Error(`${pid} is not a process id; use \`cluster.vmWithPid\``);
  return pid;
}

/** Returns false for an unused process id, and for a process that has ended but was not yet reaped. */
export function isAlive(pid: number): boolean {
  const stat = readFileIfThere(`/proc/${checkedPid(pid)}/stat`);
  // The first thread becomes a zombie while the others may still have the sockets and files open.
  const [state, ...fields] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const threads = Number(fields[20 - 4]); // proc(5): field 20
  return stat !== "" && (!/[ZX]/.test(state!) || threads > 1);
}

export function killIfThere(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(checkedPid(pid), signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

function workingDirectory(pid: number): string | null {
  try {
    const directory = readlinkSync(`/proc/${pid}/cwd`).replace(/ \(deleted\)$/, "");
    // `qemu-nbd` leaves its directory. The directory of its key is an argument, or a descriptor if it is confined.
    const words = directory === "/" ? readFileIfThere(`/proc/${pid}/cmdline`).split("\0") : [];
    const named = words[0] === "qemu-nbd" ? /,dir=([^,]+),/.exec(words.join(" "))?.[1] : undefined;
    return named?.startsWith("/proc/self/")
      ? readlinkSync(named.replace("self", String(pid))).replace(/ \(deleted\)$/, "")
      : (named ?? directory);
  } catch {
    return null;
  }
}

function readFileIfThere(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
