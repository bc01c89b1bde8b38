/**
 * Identifies Linux processes, and sends signals only to the process of a VM, never to one that has got the same pid.
 */

import { readFileSync, readdirSync, readlinkSync, realpathSync } from "node:fs";
import { constants } from "node:os";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { fallBack, ignore, tryOr } from "../base/os/expected-errors.ts";
import { confinedUser } from "./confinement/confined-directory.ts";
import { runsAs } from "./confinement/confined-user.ts";
import type { RunDir, VmIdentity } from "./driver.ts";

export interface ProcessState {
  /** For example R running, S sleeping, T stopped, Z zombie. */
  readonly state: string;
  readonly startTime: string;
}

/** Returns state and start time of `pid`; null if there is no such process. */
export function processState(pid: number): ProcessState | null {
  const stat = readProc(pid, "stat");
  return stat === null ? null : parseStat(stat);
}

/** Returns the start time of a process in milliseconds since boot. /proc counts in ticks, a hundred a second. */
export function startedMs({ startTime }: Pick<VmIdentity, "startTime">): number {
  return Number(startTime) * 10;
}

/**
 * Parses /proc/PID/stat. The second field may contain spaces and parentheses, so the fields are counted from the last
 * `)`.
 */
export function parseStat(stat: string): ProcessState | null {
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const state = fields[0];
  const startTime = fields[22 - 3]; // proc(5): field 22, counted from 1; the first two are removed
  return state === undefined || startTime === undefined ? null : { state, startTime };
}

/** Returns the arguments of `pid`; empty for a zombie or a kernel thread. */
export function commandLine(pid: number): readonly string[] {
  return (readProc(pid, "cmdline") ?? "").split("\0").slice(0, -1);
}

/** Returns the argument that follows `option`. */
export function optionValue(argv: readonly string[], option: string): string | null {
  const at = argv.indexOf(option);
  return at < 0 ? null : (argv[at + 1] ?? null);
}

/**
 * Whether the process with this pid and start time is alive. This is sufficient for a process that this daemon has
 * started or recognized. The uuid is no sign of life: it is invisible during `exec`, which can take seconds on a busy
 * machine.
 */
export function isRunning({ pid, startTime }: Pick<VmIdentity, "pid" | "startTime">): boolean {
  const now = processState(pid);
  // With another start time, the pid was used again.
  return now !== null && now.state !== "Z" && now.state !== "X" && now.startTime === startTime;
}

/**
 * A process counts as ended when its first thread has, because /proc then shows a zombie. This kills the threads that
 * are left, so that none runs on beside the next start.
 */
export function killLastThreads({ pid, startTime }: Pick<VmIdentity, "pid" | "startTime">): void {
  if (hasOnlyLastThreads(pid) && processState(pid)?.startTime === startTime)
    tryOr(() => process.kill(pid, "SIGKILL"), ignore("ESRCH"));
}

function hasOnlyLastThreads(pid: number): boolean {
  return processState(pid)?.state === "Z" && numberInStat(pid, 20) > 1;
}

/** Whether the process can run: it is not stopped, has no pending SIGKILL, and is not in uninterruptible sleep. */
export function isActive({ pid }: Pick<VmIdentity, "pid">): boolean {
  const status = readProc(pid, "status") ?? "";
  return /^State:\s*[RS]/m.test(status) && !showsKill(status);
}

/** Whether the process has a pending SIGKILL. It may still wait in the kernel, but its program never runs again. */
export function isKilled(identity: Pick<VmIdentity, "pid" | "startTime">): boolean {
  return showsKill(readProc(identity.pid, "status") ?? "") && isRunning(identity);
}

function showsKill(status: string): boolean {
  const pending = [...status.matchAll(/^(?:Sig|Shd)Pnd:\s*([0-9a-f]+)$/gm)].map(([, mask]) => BigInt(`0x${mask}`));
  const killBit = 1n << BigInt(constants.signals.SIGKILL - 1);
  return pending.some((mask) => (mask & killBit) !== 0n);
}

/**
 * `same`: the process of this VM is alive. `other`: pid and start time match a live process that does not have the
 * uuid. A process can change its command line, so that of a confined run directory is known by its user.
 */
export function recognize(identity: VmIdentity, dir?: RunDir): "same" | "other" | "gone" {
  if (!isRunning(identity)) return "gone";
  const user = dir === undefined ? null : confinedUser(dir);
  if (user !== null && runsAs(identity.pid, user)) return "same";
  return claimedUuid(identity.pid) === identity.uuid ? "same" : "other";
}

/** Sends `signal` if the pid still belongs to this VM. Returns false if nothing was sent. */
export function signalVm(identity: VmIdentity, signal: NodeJS.Signals): boolean {
  return recognize(identity) === "same" && signalKnown(identity, signal);
}

/** Does the same for a process that this daemon has started or recognized; see `isRunning`. */
export function signalKnown(identity: Pick<VmIdentity, "pid" | "startTime">, signal: NodeJS.Signals): boolean {
  if (!isRunning(identity)) return false;
  try {
    // SIGKILL also goes to the processes that the VM has started in its process group. Each VM leads its own session.
    process.kill(signal === "SIGKILL" && leadsItsGroup(identity.pid) ? -identity.pid : identity.pid, signal);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ESRCH") return false;
    throw error;
  }
}

/**
 * Finds the live process with `-uuid UUID`, for a VM whose daemon died before it wrote the identity. With `directory`,
 * the process must have this working directory, because another daemon on this machine may run the same VM.
 */
export function findVmProcess(
  uuid: string,
  directory?: string,
): { pid: number; startTime: string; name: string } | null {
  const home = directory === undefined ? undefined : realPath(directory);
  for (const entry of readdirSync("/proc")) {
    const pid = Number(entry);
    if (!Number.isInteger(pid)) continue;
    if (home !== undefined && workingDirectory(pid) !== home) continue;
    if ((home === undefined ? claim(pid).uuid : claimedUuid(pid)) !== uuid) continue;
    const now = processState(pid);
    if (now === null || now.state === "Z") continue;
    // A child of the VM has the arguments of its parent until it runs its own program.
    if (claim(parentOf(pid)).uuid === uuid) continue;
    return {
      pid,
      startTime: now.startTime,
      name: guestName(commandLine(pid)) || (variableIn(readProc(pid, "environ"), "BLIXARD_VM_NAME") ?? ""),
    };
  }
  return null;
}

const stragglersMs = 10_000;

/**
 * Kills all processes whose `BLIXARD_RUN` names this run directory. Returns when none is left, or after 10 s. Processes
 * that a program has started in a session of their own must not outlive it, because another worker may run the program
 * next.
 */
export async function endStragglers(directory: string): Promise<void> {
  const marker = `BLIXARD_RUN=${realPath(directory)}`;
  const end = performance.now() + stragglersMs;
  for (;;) {
    const left = readdirSync("/proc")
      .map(Number)
      .filter((pid) => Number.isInteger(pid) && hasVariable(pid, marker));
    if (left.length === 0 || performance.now() >= end) return;
    for (const pid of left) tryOr(() => process.kill(pid, "SIGKILL"), ignore("ESRCH"));
    await delay(20);
  }
}

function hasVariable(pid: number, marker: string): boolean {
  return (readProc(pid, "environ") || environmentOfLastThreads(pid)).split("\0").includes(marker);
}

/** A thread that has ended shows no environment. */
function environmentOfLastThreads(pid: number): string {
  if (!hasOnlyLastThreads(pid)) return "";
  const threads = tryOr(() => readdirSync(`/proc/${pid}/task`), fallBack([], "process-ended", "denied"));
  return threads.map((thread) => readProc(pid, `task/${thread}/environ`) ?? "").join("\0");
}

/** Whether the process belongs to another run directory of the same VM, of which `dir` is a copy. */
export function runsInOriginalOf({ pid, uuid }: VmIdentity, dir: RunDir): boolean {
  const directory = workingDirectory(pid);
  return directory?.endsWith(`/vms/${uuid}`) === true && directory !== realPath(dir.path);
}

function realPath(directory: string): string {
  return tryOr(() => realpathSync(directory), fallBack(resolve(directory), "absent"));
}

/**
 * Returns the working directory; null if the process has ended. The kernel appends ` (deleted)` to a directory that was
 * removed.
 */
function workingDirectory(pid: number): string | null {
  return tryOr(
    () => readlinkSync(`/proc/${pid}/cwd`).replace(/ \(deleted\)$/, ""),
    fallBack(null, "process-ended", "denied"),
  );
}

/**
 * During `exec`, a process has neither arguments nor environment for a moment. This limits the wait. A process that
 * sleeps is not in `exec`; one that waits for a processor or a disk may stay there for seconds on a busy machine.
 */
const execMs = { sleeping: 200, busy: 3_000 } as const;

/** Returns the uuid of a process, or null. Blocks for a moment if the process is in `exec`. */
function claimedUuid(pid: number): string | null {
  const beganMs = performance.now();
  for (;;) {
    // Read the clock before /proc: this process may be delayed afterwards, while the other completes its `exec`.
    const waitedMs = performance.now() - beganMs;
    const isBusy = ["R", "D"].includes(processState(pid)?.state ?? "");
    const { uuid, isBlank } = claim(pid);
    if (uuid !== null || !isBlank || waitedMs >= execMs[isBusy ? "busy" : "sleeping"]) return uuid;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
  }
}

/**
 * Returns the uuid on the command line or, if the driver does not control the command line, in the environment, which
 * `exec` keeps. Children inherit the environment, so it counts only for the leader of a process group. `isBlank`: the
 * process is alive but shows neither at this moment.
 */
function claim(pid: number): { readonly uuid: string | null; readonly isBlank: boolean } {
  const words = readProc(pid, "cmdline");
  const named = optionValue((words ?? "").split("\0"), "-uuid");
  if (named !== null) return { uuid: named, isBlank: false };
  const environment = readProc(pid, "environ");
  const inherited = variableIn(environment, uuidVariable);
  const isBlank = (words === "" || environment === "") && !["Z", "X", undefined].includes(processState(pid)?.state);
  return { uuid: inherited !== null && leadsItsGroup(pid) ? inherited : null, isBlank };
}

/** Name of the environment variable that contains the uuid of a VM. */
export const uuidVariable = "BLIXARD_VM_UUID";

function variableIn(environment: string | null, name: string): string | null {
  const prefix = `${name}=`;
  const found = environment?.split("\0").find((pair) => pair.startsWith(prefix));
  return found === undefined ? null : found.slice(prefix.length);
}

/** True when the process leads its process group. */
function leadsItsGroup(pid: number): boolean {
  return numberInStat(pid, 5) === pid;
}

/** Returns the pid of the parent; 0 if the process has ended. */
export function parentOf(pid: number): number {
  return numberInStat(pid, 4);
}

/** Returns a numeric field of /proc/PID/stat, counted from 1 as in proc(5); 0 if the process has ended. */
function numberInStat(pid: number, field: number): number {
  const stat = readProc(pid, "stat");
  return stat === null ? 0 : Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[field - 3]);
}

/** Returns the name in `-name web` or, as QEMU writes it, `-name guest=web`. */
function guestName(argv: readonly string[]): string {
  return (optionValue(argv, "-name") ?? "").replace(/^guest=/, "");
}

function readProc(pid: number, file: string): string | null {
  return tryOr(() => readFileSync(`/proc/${pid}/${file}`, "utf8"), fallBack(null, "process-ended", "denied"));
}
