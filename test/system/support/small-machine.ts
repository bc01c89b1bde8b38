/**
 * A machine that costs little: it has its own network, processes and `/run`, and runs the daemon of this checkout. It
 * shares all files with the test. When it is switched off, all its processes and mounts end at once.
 */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Json, type Outcome, blixard, succeeded } from "./program.ts";

/** Returns why this machine cannot run small machines with networks, or null. */
export function missingForSmallMachines(): string | null {
  if (process.getuid?.() !== 0) return "only root may make namespaces";
  if (!existsSync("/dev/net/tun")) return "there is no /dev/net/tun";
  const trial = "ip link add vx type vxlan id 1 dstport 7100 && nft add table bridge trial";
  const spaces = ["--net", "--pid", "--fork", "--mount-proc", "sh", "-c", trial];
  const { status, stderr, error } = spawnSync("unshare", spaces, { encoding: "utf8" });
  return status === 0 ? null : `no VXLAN can be made in a namespace: ${error?.message ?? stderr.trim()}`;
}

/** Process 1. It reaps orphans while it waits, and ends with its stdin, so also when the test is killed. */
const init = `
mount --bind "$0" /etc/resolv.conf && mount -t tmpfs tmpfs /run || exit
read -r pid _ </proc/self/stat; mount -t proc proc /proc; echo "$pid"
cat >/dev/null`;

export class SmallMachine {
  readonly name: string;
  readonly host: string;
  /** The time after which its daemon takes its turn in the permanent check. */
  checkAfter = "1h";
  /** Further variables for its daemon. */
  environment: Readonly<Record<string, string>> = {};
  /** The directory of a former build. Default: this checkout. */
  program: string | undefined;
  readonly #network: string;
  readonly #directory: string;
  #init: ChildProcess | null = null;
  #pid = "";
  #daemon = "";

  /** `network` is a network namespace. `directory` is that of the run. The name server of the machine is `resolver`. */
  constructor(name: string, host: string, network: string, directory: string, resolver: string) {
    this.name = name;
    this.host = host;
    this.#network = network;
    this.#directory = directory;
    writeFileSync(join(directory, `${name}.resolv.conf`), `nameserver ${resolver}\n`);
  }

  get address(): string {
    return `${this.host}:7100`;
  }

  /** A command prefix. */
  get under(): readonly string[] {
    return ["nsenter", "--target", this.#pid, "--net", "--mount", "--pid", `--wdns=${this.#directory}`];
  }

  async switchOn(): Promise<void> {
    const spaces = ["unshare", "--mount", "--pid", "--fork", "--kill-child"];
    const words = [...spaces, "sh", "-c", init, join(this.#directory, `${this.name}.resolv.conf`)];
    const started = spawn("nsenter", [`--net=/run/netns/${this.#network}`, ...words], {
      cwd: this.#directory,
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#init = started;
    this.#pid = String((await once(started.stdout, "data"))[0]).trim();
  }

  async switchOff(): Promise<void> {
    const started = this.#init;
    this.#init = null;
    if (started === null || started.exitCode !== null || started.signalCode !== null) return;
    const ended = once(started, "exit");
    started.stdin?.end();
    await ended;
  }

  /** Starts a daemon, and resolves when it answers. Its data directory is `id` in that of the run. */
  async startDaemon(flags: readonly string[], id = this.name, listen = this.address): Promise<void> {
    const nodeFlags = ["--id", id, "--listen", listen, "--data-dir", join(this.#directory, id)];
    const environment = { BLIXARD_CHECK_AFTER: this.checkAfter, ...this.environment };
    const started = await blixard(["node", "start", ...nodeFlags, "--daemon", "--json", ...flags], {
      under: this.under,
      environment,
      ...this.#release,
    });
    this.#daemon = String(succeeded(started).json.pid);
  }

  killDaemon(): void {
    this.do(`kill -9 ${this.#daemon}; while [ -e /proc/${this.#daemon}/fd/1 ]; do sleep 0.02; done`);
  }

  cli(...args: readonly string[]): Promise<Outcome> {
    return blixard(args, { under: this.under, environment: { BLIXARD_ADDR: this.address }, ...this.#release });
  }

  get #release(): { readonly program?: string } {
    return this.program === undefined ? {} : { program: this.program };
  }

  async json(...args: readonly string[]): Promise<Json> {
    return succeeded(await this.cli(...args, "--json")).json;
  }

  /** Runs a shell script that must succeed, and returns its output. */
  do(script: string): string {
    const [file = "", ...rest] = [...this.under, "sh", "-ec", script];
    const { status, stdout, stderr } = spawnSync(file, rest, { encoding: "utf8", timeout: 120_000 });
    if (status !== 0) throw new Error(`on ${this.name}, ${script} has ended with ${status}\n${stderr}`);
    return stdout.trim();
  }
}
