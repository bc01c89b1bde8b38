/** An emulated machine with a working KVM (`kvm-machine.sh`), in which daemons, guests and commands run. */

import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from "node:child_process";
import { createWriteStream, existsSync, readFileSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { findKernel } from "../../../src/drivers/qemu/guests/guest-image.ts";
import { within } from "./eventually.ts";
import { type Json, type Outcome, parseJson, programFile, programUnderTest } from "./program.ts";
import { missingForQemu } from "./qemu-here.ts";
import type { Run } from "./run.ts";

/** The limit for each step. It is only for steps that hang: a live migration takes minutes. */
const stepMs = 900_000;

/** By the clock of the machine, which is about ten times slower than that of the host. */
const times = "--heartbeat 200ms --election-timeout 2s --worker-lease 8s --kill-budget 2s --failover-after 11s";

const addresses = { n1: "127.0.0.1:7101", n2: "127.0.0.1:7102" } as const;
type NodeName = keyof typeof addresses;

/** Debian 13 has the first in the package virtiofsd, Debian 12 the second in qemu-system-common. */
const virtiofsd = ["/usr/libexec/virtiofsd", "/usr/lib/qemu/virtiofsd"].find((path) => existsSync(path));
const kernel = await findKernel("/boot").catch(() => "");
const environment = { PATH: `${dirname(process.execPath)}:/usr/sbin:/usr/bin:/sbin:/bin` };

const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

/** Returns why this host cannot boot the machine or lacks one of these programs, or null. */
export function missingForKvmMachine(...programs: readonly string[]): string | null {
  const fails = (file: string, ...args: readonly string[]): boolean =>
    spawnSync(file, args, { env: environment }).status !== 0;
  if (process.getuid?.() !== 0) return "it needs root";
  const missing = missingForQemu("unshare", ...programs);
  if (missing !== null) return missing;
  if (virtiofsd === undefined) return "virtiofsd is not installed";
  if (fails("unshare", "--mount", "true")) return "mount namespaces cannot be created";
  const version = basename(kernel).slice("vmlinuz-".length);
  if (fails("modprobe", "--all", "--set-version", version, "--show-depends", "kvm_amd", "virtiofs"))
    return `modprobe is not installed, or ${kernel} has no modules kvm_amd and virtiofs`;
  return null;
}

export class KvmMachine {
  readonly #run: Run;
  readonly #qemu: ChildProcessWithoutNullStreams;
  readonly #console: AsyncIterator<string>;
  readonly #nodes: NodeName[] = [];
  #errors = "";

  /** The machine ends with the run. */
  static async boot(run: Run): Promise<KvmMachine> {
    const machine = new KvmMachine(run);
    await machine.#outputOf("the boot");
    // /run ends with the machine. After a hang, this log shows whether the machine or only a guest has stood still.
    const state = "tail -n 15 /run/n?/vms/*/console.log /run/n?/vms/*/driver.log /proc/uptime";
    await machine.shell(`while sleep 3; do ${state} >machine.log 2>&1; done &`);
    return machine;
  }

  private constructor(run: Run) {
    this.#run = run;
    const script = fileURLToPath(new URL("kvm-machine.sh", import.meta.url));
    // These may be file systems of their own.
    const needed = ["/usr", "/boot", dirname(process.execPath), programUnderTest, `${programUnderTest}/node_modules`];
    const directories = needed.filter((path) => existsSync(path)).map((path) => realpathSync(path));
    const args = ["--mount", script, kernel, virtiofsd ?? "", ...directories];
    this.#qemu = spawn("unshare", args, { cwd: run.directory, env: environment });
    this.#qemu.stderr.setEncoding("utf8").on("data", (text: string) => (this.#errors += text));
    this.#qemu.stdout.pipe(createWriteStream(join(run.directory, "serial.log")));
    this.#qemu.stdin.on("error", () => undefined); // the console ends, too
    this.#console = createInterface({ input: this.#qemu.stdout })[Symbol.asyncIterator]();
  }

  /** Runs one line of shell in the machine, in the directory of the run. Returns its output, or throws if it fails. */
  shell(line: string): Promise<string> {
    this.#qemu.stdin.write(`${line}\n`);
    return this.#outputOf(line);
  }

  /** Starts a daemon and waits until it listens. Its log is in the directory of the run. */
  async startNode(name: NodeName): Promise<void> {
    const flags = `--id ${name} --listen ${addresses[name]} --data-dir /run/${name} --isolate-guests --json`;
    // The traces are checked on the host, which is faster.
    const start = `BLIXARD_CHECK_AFTER=1h ${quoted(programFile)} node start ${flags} ${times}`;
    const listens = `until [ -s /run/${name}.out ]; do kill -0 $! || exit; sleep 0.1; done`;
    const asInUnit = "echo -900 >/proc/self/oom_score_adj";
    await this.shell(`${asInUnit}; ${start} >/run/${name}.out 2>${name}.log & echo $! >/run/${name}.pid; ${listens}`);
    if (!this.#nodes.includes(name)) this.#nodes.push(name);
  }

  /** Sends the signal to a daemon, if it runs, and waits until it has ended. */
  async endNode(name: NodeName, signal: "TERM" | "KILL"): Promise<void> {
    const lives = "grep -qs . /proc/$pid/cmdline";
    await this.shell(
      `read pid </run/${name}.pid; if ${lives}; then kill -${signal} $pid; fi; while ${lives}; do sleep 0.1; done`,
    );
  }

  addressOf(name: NodeName): string {
    return addresses[name];
  }

  /** Runs a command in the machine. It asks the daemon `name`, and must succeed. */
  async cli(name: NodeName, args: readonly string[]): Promise<Pick<Outcome, "stdout" | "stderr" | "json">> {
    const command = [programFile, ...args].map(quoted).join(" ");
    const line = `BLIXARD_ADDR=${addresses[name]} ${command} >stdout 2>stderr || { cat stderr stdout; false; }`;
    await this.shell(line);
    const [stdout = "", stderr = ""] = ["stdout", "stderr"].map((file) => this.#read(file));
    return { stdout, stderr, json: parseJson(stdout) };
  }

  async json(name: NodeName, args: readonly string[]): Promise<Json> {
    return (await this.cli(name, [...args, "--json"])).json;
  }

  /** Runs a shell script in a guest, and returns its output. */
  async inGuest(vm: string, script: string): Promise<string> {
    return (await this.cli("n1", ["vm", "exec", vm, "--", "sh", "-c", script])).stdout;
  }

  /** Stops the daemons, and returns what `blixard verify` says about their traces. */
  async verifyTraces(): Promise<Outcome> {
    for (const name of this.#nodes.toReversed()) {
      await this.endNode(name, "TERM");
      await this.shell(`mkdir -p traces && cp -r /run/${name}/traces traces/${name}`);
    }
    return this.#run.cli(["verify", ...this.#nodes.map((name) => join("traces", name))]);
  }

  #read(file: string): string {
    return readFileSync(join(this.#run.directory, file), "utf8");
  }

  #outputOf(what: string): Promise<string> {
    const read = async (): Promise<string> => {
      let output = "";
      for (let line = await this.#console.next(); line.done !== true; line = await this.#console.next()) {
        const [, text, status] = /^(.*?)(?:@status (\d+))?$/.exec(line.value) ?? [];
        output += status === undefined ? `${text}\n` : text;
        if (status === "0") return output;
        if (status !== undefined) throw new Error(`${what} ended with ${status} in the machine\n${output}`);
      }
      throw new Error(`the machine ended during ${what}\n${output}${this.#errors}`);
    };
    return within(read(), stepMs, `${what} ends in the machine`);
  }
}
