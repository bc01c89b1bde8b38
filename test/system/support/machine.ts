/**
 * A machine with systemd, on which a Debian package can be installed. It runs in namespaces, with a copy of the system
 * directories of this machine (machine.sh).
 */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { eventually } from "./eventually.ts";
import { type Json, type Outcome, deadlineMs, parseJson, succeeded } from "./program.ts";

/** Returns why this machine cannot run machines, or null. */
export function missingForMachines(): string | null {
  if (process.getuid?.() !== 0) return "only root may make namespaces";
  const programs = ["/lib/systemd/systemd", "/usr/bin/dpkg-shlibdeps"];
  const absent = programs.find((path) => !existsSync(path));
  if (absent !== undefined) return `${absent} is not installed`;
  const spaces = ["--mount", "--pid", "--fork", "--net", "--cgroup", "mount", "-t", "tmpfs", "tmpfs", "/tmp"];
  const { status, stderr } = spawnSync("unshare", spaces, { encoding: "utf8" });
  if (status !== 0) return `namespaces cannot be made here: ${stderr.trim()}`;
  const groups = spawnSync("findmnt", ["-n", "-t", "cgroup2", "-O", "rw"]);
  return groups.status === 0 ? null : "there is no writable cgroup2";
}

export class Machine {
  readonly directory: string;
  readonly #process: ChildProcess;
  readonly #pid: string;

  private constructor(directory: string, started: ChildProcess, pid: string) {
    this.directory = directory;
    this.#process = started;
    this.#pid = pid;
  }

  /**
   * Starts the machine `name`, and resolves when it has booted. Its files are in `parent`, which needs 200 MB. If the
   * machine has run before, it still has them. `network` is a network namespace; without it, there is only loopback.
   */
  static async boot(parent: string, name: string, network?: string): Promise<Machine> {
    const directory = join(parent, name);
    const pidFile = join(directory, "pid");
    mkdirSync(directory, { recursive: true });
    rmSync(pidFile, { force: true });
    const script = fileURLToPath(new URL("machine.sh", import.meta.url));
    // `ip netns exec` would hide the cgroups.
    const prefix = network === undefined ? ["unshare", "--net"] : ["nsenter", `--net=/run/netns/${network}`];
    const [file = "", ...args] = [...prefix, "sh", script, "start", directory, name];
    // The machine ends with this pipe, so also when the tests are killed, but not by a signal to all their processes.
    const started = spawn(file, args, { stdio: ["pipe", "ignore", "inherit"], cwd: "/", detached: true });
    const pid = await eventually(
      () => existsSync(pidFile) && readFileSync(pidFile, "utf8").trim(),
      30_000,
      "a machine",
    );
    const machine = new Machine(directory, started, pid);
    if (network === undefined) machine.do("ip", "link", "set", "lo", "up");
    await eventually(
      () => machine.run("systemctl", "is-active", "multi-user.target").status === 0,
      60_000,
      `${name} to boot`,
    );
    return machine;
  }

  /** Runs a command on the machine until it ends. */
  run(...command: readonly string[]): Outcome {
    return this.runWithin(deadlineMs, command);
  }

  runWithin(limitMs: number, command: readonly string[]): Outcome {
    const start = performance.now();
    const ran = spawnSync("nsenter", ["--target", this.#pid, "--all", "--wdns=/", "--", ...command], {
      encoding: "utf8",
      env: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", HOME: "/root", LANG: "C", DEBIAN_FRONTEND: "noninteractive" },
      timeout: limitMs,
    });
    const { status, stdout, stderr } = ran;
    if (status === null) throw new Error(`${command.join(" ")} was ended by ${ran.signal}\n${stderr}`);
    const tookMs = performance.now() - start;
    return { command: command.join(" "), status, stdout, stderr, json: parseJson(stdout), tookMs };
  }

  /** Runs a command that must succeed, and returns its output. */
  do(...command: readonly string[]): string {
    return succeeded(this.run(...command)).stdout.trim();
  }

  /** Installs a package, without the flushes that would protect it from a power failure. */
  install(file: string, ...options: readonly string[]): Outcome {
    const here = `/root/${basename(file)}`;
    copyFileSync(file, this.path(here));
    const installed = this.run("dpkg", "--force-unsafe-io", ...options, "--install", here);
    rmSync(this.path(here)); // it takes memory
    return installed;
  }

  /** Runs `blixard TOPIC VERB --json …`, which must succeed. */
  json(...[topic = "", verb = "", ...rest]: readonly string[]): Json {
    return succeeded(this.run("blixard", topic, verb, "--json", ...rest)).json;
  }

  /** Returns the path here of a file of the machine, to read and write it. */
  path(file: string): string {
    return `/proc/${this.#pid}/root${file}`;
  }

  /** False when its systemd has ended, as after `reboot` or `poweroff`. */
  get isOn(): boolean {
    return existsSync(this.path("/run/systemd"));
  }

  /** Ends all processes of the machine. Its files stay. */
  async end(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    const ended = once(this.#process, "exit");
    this.#process.stdin?.end();
    await ended;
  }
}
