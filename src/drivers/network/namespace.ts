/**
 * The network namespace of one network. It has no name and no mount, which a daemon with private mounts would lose.
 * It exists as long as something uses it: a sleeping process that is there only for this, the network process, or the
 * daemon. Their processes are found by their working directory.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readlinkSync } from "node:fs";
import { mkdir, readdir, readFile, readlink, realpath, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Readable } from "node:stream";

import { fallBack, ignore, tryOr } from "../../base/os/expected-errors.ts";
import { kill } from "../confinement/confined-user.ts";
import { runTool, ToolError, toolPath } from "./tools.ts";

const marker = "BLIXARD_NETWORK";

export class Namespace {
  readonly directory: string;
  readonly #descriptor: number;
  #holder: number | undefined;

  private constructor(directory: string, pid: number, holder: number | undefined) {
    this.directory = directory;
    this.#descriptor = openSync(`/proc/${pid}/ns/net`, "r");
    this.#holder = holder;
  }

  /** Finds the namespace of this directory, or makes one. */
  static async open(path: string): Promise<Namespace> {
    const isNew = (await mkdir(path, { recursive: true, mode: 0o700 })) !== undefined;
    const directory = await realpath(path);
    const found = isNew ? [] : await processesOf(directory);
    const holder = found.find(({ role }) => role === "holder")?.pid;
    const pid = holder ?? found[0]?.pid;
    if (pid !== undefined) return new Namespace(directory, pid, holder);
    const made = await startHolder(directory, ["unshare", "--net"]);
    return new Namespace(directory, made, made);
  }

  /** Returns whether the namespace of this directory has a device whose name begins with `prefix`. */
  static async hasDevice(path: string, prefix: string): Promise<boolean> {
    const [found] = await processesOf(await realpath(path));
    const devices = found === undefined ? "" : await readFile(`/proc/${found.pid}/net/dev`, "utf8");
    return devices.split("\n").some((line) => line.trimStart().startsWith(prefix));
  }

  /** Kills the network's processes and deletes its directory. The kernel then removes the unused namespace. */
  static async remove(path: string): Promise<void> {
    const found = await processesOf(await realpath(path));
    // Delete the tunnel now: the kernel removes a namespace lazily, and the next network may need the port.
    for (const { pid } of found.slice(0, 1))
      await runTool(["nsenter", `--net=/proc/${pid}/ns/net`, "ip", "link", "del", "vx"]).catch(ignore(ToolError));
    for (const { pid } of found) kill(pid);
    await rm(path, { recursive: true, force: true });
  }

  /** Other processes can enter the namespace by this path. */
  get path(): string {
    return `/proc/${process.pid}/fd/${this.#descriptor}`;
  }

  get holder(): number {
    return this.#holder ?? 0;
  }

  /** Replaces the sleeping process if it has ended. */
  async keep(): Promise<void> {
    if (this.#holder === undefined || linkOf(`/proc/${this.#holder}/ns/net`) !== readlinkSync(this.path))
      this.#holder = await startHolder(this.directory, this.#entering);
  }

  run(command: readonly string[], input?: string): Promise<string> {
    return runTool([...this.#entering, ...command], input);
  }

  /** Starts a program in a session of its own. Its file descriptor 3 is the namespace of the machine. */
  start(command: readonly string[], log: string): ChildProcess {
    const files = [openSync(join(this.directory, log), "w", 0o600), openSync("/proc/self/ns/net", "r")] as const;
    try {
      return startIn(this.directory, "process", [...this.#entering, ...command], ["ignore", files[0], ...files]);
    } finally {
      files.forEach((file) => closeSync(file));
    }
  }

  /** The namespace stays. */
  close(): void {
    closeSync(this.#descriptor);
  }

  get #entering(): readonly string[] {
    return ["nsenter", `--net=${this.path}`];
  }
}

/** Resolves when the process is in its namespace. */
async function startHolder(directory: string, prefix: readonly string[]): Promise<number> {
  const command = [...prefix, "sh", "-c", "echo; exec sleep 2147483647 >/dev/null 2>&1"];
  const child = startIn(directory, "holder", command, ["ignore", "pipe", "ignore"]);
  const output = child.stdout as Readable;
  const [said] = await Promise.race([once(output, "data"), once(output, "close")]).finally(() => output.destroy());
  if (Buffer.isBuffer(said) && child.pid !== undefined) return child.pid;
  throw new Error(`${prefix.join(" ")} has failed`);
}

function startIn(
  cwd: string,
  role: "holder" | "process",
  [program = "", ...args]: readonly string[],
  stdio: ("ignore" | "pipe" | number)[],
): ChildProcess {
  const child = spawn(program, args, { cwd, detached: true, stdio, env: { PATH: toolPath, [marker]: role } });
  child.on("error", () => undefined); // it does not answer then
  child.unref();
  return child;
}

/** Returns the processes that a daemon has started in the namespace of this directory. */
async function processesOf(directory: string): Promise<readonly { readonly pid: number; readonly role: string }[]> {
  const own = await readlink("/proc/self/ns/net");
  const examine = async (pid: number) => {
    if ((await readlink(`/proc/${pid}/cwd`)) !== directory || (await readlink(`/proc/${pid}/ns/net`)) === own)
      return [];
    const variables = (await readFile(`/proc/${pid}/environ`, "utf8")).split("\0");
    const role = variables.find((variable) => variable.startsWith(`${marker}=`))?.slice(marker.length + 1);
    return role === undefined ? [] : [{ pid, role }];
  };
  const pids = (await readdir("/proc")).map(Number).filter(Number.isInteger);
  return (await Promise.all(pids.map((pid) => examine(pid).catch(fallBack([], "process-ended", "denied"))))).flat();
}

function linkOf(path: string): string | null {
  return tryOr(() => readlinkSync(path), fallBack(null, "process-ended", "denied"));
}
