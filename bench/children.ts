/** Child processes and temporary directories of a benchmark. They are removed when it ends, for whatever reason. */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

const children = new Set<ChildProcess>();
const directories = new Set<string>();

/** Makes a temporary directory. It is removed at the end. */
export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "blixard-bench-"));
  directories.add(directory);
  return directory;
}

export interface ChildOptions {
  /** Whether the child is a Node program that exchanges messages with this process. */
  readonly ipc?: boolean;
  /** Variables in addition to the environment of this process. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** Starts a program. Its output is appended to the file `log`. */
export function startChild(
  program: string,
  args: readonly string[],
  log: string,
  { ipc = false, environment = {} }: ChildOptions = {},
): ChildProcess {
  const file = openSync(log, "a");
  const child = spawn(program, args, {
    stdio: ["ignore", file, file, ...(ipc ? (["ipc"] as const) : [])],
    env: { ...process.env, ...environment },
  });
  children.add(child);
  child.once("exit", () => children.delete(child));
  return child;
}

/** Terminates a child and waits until it has exited. */
export async function endChild(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const gone = new Promise((resolve) => child.once("exit", resolve));
  child.kill("SIGTERM");
  const late = setTimeout(() => child.kill("SIGKILL"), 5_000);
  await gone;
  clearTimeout(late);
}

function endAll(): void {
  for (const child of children) child.kill("SIGKILL");
  for (const directory of directories)
    rmSync(directory, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
}

process.on("exit", endAll);
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => process.exit(130));

/** Runs a program until it exits and returns its output. `environment` is added to the variables of this process. */
export function run(
  program: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, {
    encoding: "utf8",
    env: { ...process.env, ...environment },
  });
  if (error !== undefined) throw error;
  if (status !== 0) throw new Error(`${program} ${args.join(" ")} failed:\n${stdout}${stderr}`);
  return stdout;
}

/** Returns ports that are currently free. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  const ports: number[] = [];
  for (const server of servers) {
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    ports.push((server.address() as { port: number }).port);
  }
  for (const server of servers) await new Promise((resolve) => server.close(resolve));
  return ports;
}

/** Counters of the kernel, summed over several processes. */
export interface Usage {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  /** Bytes sent to the disk. */
  readonly writtenBytes: number;
}

const ticksPerSecond = 100;
const pageBytes = 4096;

export function usageOf(pids: readonly number[]): Usage {
  let cpuSeconds = 0;
  let residentBytes = 0;
  let writtenBytes = 0;
  for (const pid of pids) {
    // The name of the program is in parentheses and may contain spaces.
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8")
      .replace(/^.*\) /s, "")
      .split(" ");
    cpuSeconds += (Number(fields[11]) + Number(fields[12])) / ticksPerSecond;
    residentBytes += Number(fields[21]) * pageBytes;
    writtenBytes += Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1] ?? 0);
  }
  return { cpuSeconds, residentBytes, writtenBytes };
}

/** Returns the processor seconds that the whole machine has used since it started. */
export function machineCpuSeconds(): number {
  const [user, nice, system, , , irq, softirq] = (/^cpu +(.*)$/m.exec(readFileSync("/proc/stat", "utf8"))?.[1] ?? "")
    .split(" ")
    .map(Number);
  const busy = [user, nice, system, irq, softirq].reduce<number>((sum, ticks) => sum + (ticks ?? 0), 0);
  return busy / ticksPerSecond;
}
