/**
 * The machines of the search for lost data: their daemons, and their files. Each machine is a namespace of processes,
 * so that it can lose all of them at once, and the daemon sees a new boot afterwards.
 */

import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { missingProgram } from "../optional-programs.ts";
import { Cluster, shortLeases } from "../system/support/cluster.ts";
import { atThisPace, eventually } from "../system/support/eventually.ts";
import {
  endProcessesIn,
  guardProcessesIn,
  isAlive,
  killIfThere,
  processesIn,
} from "../system/support/own-processes.ts";
import { filesIn, poolPath } from "../system/support/pool-files.ts";
import { blixard, programUnderTest, succeeded } from "../system/support/program.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { withTestMonitor } from "../system/support/written-vm.ts";
import type { MarkedFile } from "./data-ledger.ts";
import { hasFoundNoDisk, type Mark, markingDisk, marksIn, readyText } from "./marking-guest.ts";

export const poolName = "fast";
export const imageName = "marking";
export const diskFile = "disk.raw";

const newMachine = ["--pid", "--fork", "--mount-proc", "--kill-child"];
const startMs = 120_000;

/** Returns why this machine cannot run the search, or null. */
export function missingForSite(): string | null {
  const missing = missingProgram("qemu-system-x86_64", "qemu-nbd", "unshare", "nsenter");
  if (missing !== null) return missing;
  return spawnSync("unshare", [...newMachine, "true"]).status === 0 ? null : "only root may make namespaces";
}

export class DamageSite {
  readonly directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-damage-")));
  readonly cluster = new Cluster(this.directory);
  readonly leases = shortLeases();
  /** How much slower than an idle machine this one was when the site was made. */
  readonly pace = Math.min(4, atThisPace(1));
  /** False once the cluster differs from a new one by more than its VMs. */
  isReusable = true;
  /** The directory of the program that the daemons run. */
  protected program = programUnderTest;
  /** The first process of each machine that is on. */
  readonly #inits = new Map<TestNode, number>();
  readonly #read = new Map<string, { readonly version: string; readonly marks: readonly Mark[] }>();
  /** Gives each guest a stand-in for its agent, for which a snapshot or a backup would wait 10 s. */
  readonly #environment = withTestMonitor(this.directory).environment ?? {};
  readonly #lastWill = guardProcessesIn(this.directory);

  get nodes(): readonly TestNode[] {
    return this.cluster.nodes;
  }

  /** The second of two nodes is a learner, so that the cluster survives its loss. */
  async form(workers: number): Promise<void> {
    for (let number = 1; number <= workers; number += 1) await this.cluster.make(`n${number}`);
    await Promise.all(this.nodes.map((node) => this.#turnOn(node)));
    const first = this.cluster.node("n1");
    await first.json(["cluster", "init"]);
    for (const node of this.nodes.slice(1)) await this.join(node, first);
    await first.json(["cluster", "wait", "--formed", workers === 3 ? "3" : "1", "--leader"]);
    for (const node of this.nodes) await this.register(node);
    const image = join(this.directory, "marking.raw");
    writeFileSync(image, markingDisk());
    succeeded(await first.cli(["image", "import", image, "--name", imageName, "--memory", "16", "--ready", readyText]));
  }

  async join(node: TestNode, seed: TestNode, ...flags: string[]): Promise<void> {
    const { token } = await seed.json(["cluster", "token", node.name]);
    const role = this.nodes.length === 2 ? ["--learner"] : [];
    await node.json(["cluster", "join", seed.address, "--token", token, ...role, ...flags]);
  }

  async register(node: TestNode): Promise<void> {
    await node.json(["worker", "register", "--cpus", "8", "--memory", "1024", "--disk", "1024"]);
    await node.json(["pool", "add", poolName, this.poolOf(node), "--size", "1024"]);
  }

  async close(): Promise<void> {
    for (const node of this.nodes) await this.turnOff(node);
    await endProcessesIn(this.directory);
    this.#lastWill();
  }

  /** Starts each machine and each daemon that does not run. */
  async turnAllOn(): Promise<void> {
    await Promise.all(this.nodes.filter(({ isUp }) => !isUp).map((node) => this.#turnOn(node)));
  }

  async #turnOn(node: TestNode): Promise<void> {
    const under = await this.boot(node);
    node.launchOptions = { under, program: this.program, flags: this.leases.flags, environment: this.#environment };
    await node.start();
  }

  /** Starts the machine without its daemon, unless it is on. Returns the command that runs a program on it. */
  async boot(node: TestNode): Promise<readonly string[]> {
    const init = this.#inits.get(node) ?? (await this.#boot());
    this.#inits.set(node, init);
    return ["nsenter", "--target", String(init), "--pid", "--mount", "--wd"];
  }

  /** Stops the daemon, and then its guests. Returns the output. */
  async endVms(node: TestNode, isForced: boolean): Promise<string> {
    await this.killDaemon(node, "SIGTERM");
    const words = ["node", "end-vms", "--data-dir", node.dataDir, ...(isForced ? ["--force"] : [])];
    const { stdout, stderr } = await blixard(words, { under: await this.boot(node), directory: this.directory });
    return `${stdout}${stderr}`.trim();
  }

  /** Returns whether a process of the site has this file open. */
  isOpen(path: string): boolean {
    const inodeOf = (name: string): readonly string[] => [statSync(name)].map(({ dev, ino }) => `${dev} ${ino}`);
    const [wanted] = unlessGone(() => inodeOf(path));
    return processesIn(this.directory).some(({ pid }) =>
      unlessGone(() => readdirSync(`/proc/${pid}/fd`)).some((descriptor) =>
        unlessGone(() => inodeOf(`/proc/${pid}/fd/${descriptor}`)).some((inode) => inode === wanted),
      ),
    );
  }

  #boot(): Promise<number> {
    const script = "while :; do sleep 999 & wait; done";
    const { pid } = spawn("unshare", [...newMachine, "bash", "-c", script], { cwd: this.directory, stdio: "ignore" });
    // The shell runs only after /proc is mounted.
    const init = () => this.#childrenOf(pid).find(({ commandLine }) => commandLine[0] === "bash")?.pid;
    return eventually(init, startMs, "a machine boots");
  }

  #childrenOf(pid: number | undefined) {
    return processesIn(this.directory).filter(({ parent }) => parent === pid);
  }

  async turnOff(node: TestNode): Promise<void> {
    const init = this.#inits.get(node);
    if (init === undefined) return;
    this.#inits.delete(node);
    killIfThere(init, "SIGKILL");
    await this.#daemonEnds(node);
    await eventually(() => !isAlive(init), startMs, `the machine ${node.name} is off`);
  }

  /** The process of `node` is `nsenter`, which ends with the daemon. */
  async killDaemon(node: TestNode, signal: "SIGKILL" | "SIGTERM" = "SIGKILL"): Promise<void> {
    if (!node.isUp) return;
    this.signalDaemon(node, signal);
    await this.#daemonEnds(node);
  }

  signalDaemon(node: TestNode, signal: NodeJS.Signals): void {
    for (const { pid } of this.#childrenOf(node.pid)) killIfThere(pid, signal);
  }

  /** `nsenter` stops itself if it has seen its child stopped, and must run again to see it end. */
  async #daemonEnds(node: TestNode): Promise<void> {
    const hasEnded = (): boolean => {
      if (node.isUp) killIfThere(node.pid, "SIGCONT");
      return !node.isUp;
    };
    await eventually(hasEnded, startMs, `the daemon ${node.name} ends`);
  }

  killGuests(): void {
    for (const { pid } of this.#guests) killIfThere(pid, "SIGKILL");
  }

  get hasGuest(): boolean {
    return this.#guests.length > 0;
  }

  /** Whether a guest runs whose disk lacks even the boot sector. */
  get hasGuestWithoutDisk(): boolean {
    const consoles = this.#guests.flatMap(({ directory }) =>
      unlessGone(() => [readFileSync(join(directory, "console.log"), "latin1")]),
    );
    return consoles.some(hasFoundNoDisk);
  }

  get #guests() {
    return processesIn(this.directory).filter(({ commandLine }) => commandLine[0]?.endsWith("qemu-system-x86_64"));
  }

  /** Runs `work` while no process of the site does, so that it sees the files of one moment. */
  whileFrozen<T>(work: () => T): T {
    const pids = processesIn(this.directory).map(({ pid }) => pid);
    for (const pid of pids) killIfThere(pid, "SIGSTOP");
    try {
      return work();
    } finally {
      for (const pid of pids.toReversed()) killIfThere(pid, "SIGCONT");
    }
  }

  poolOf(node: TestNode): string {
    return poolPath(this.directory, `pool-${node.name}`);
  }

  /** Returns the directory to which the admin moves files of this worker. */
  largeDiskOf(node: TestNode): string {
    return join(this.directory, "admin", `large-${node.name}`);
  }

  /** Returns a directory outside of all workers, for the files of the admin. */
  adminPath(...names: readonly string[]): string {
    const path = join(this.directory, "admin", ...names);
    mkdirSync(path, { recursive: true });
    return path;
  }

  /** Returns the directories in which a worker may have the disk of a VM. */
  volumeDirectories(node: TestNode, uuid: string): readonly string[] {
    return [filesIn(this.poolOf(node), node, uuid), join(node.dataDir, "vms", uuid)];
  }

  /** Reads all files of all workers that can have marks, whatever their names are. */
  markedFiles(): readonly MarkedFile[] {
    return this.nodes.flatMap((node) =>
      [node.dataDir, this.poolOf(node), this.largeDiskOf(node)]
        .flatMap(filesBelow)
        .map((path) => ({ path, worker: node.name, kind: kindOf(path), marks: this.#marksOf(path) }))
        .filter(({ marks }) => marks.length > 0),
    );
  }

  /** A file is read again unless its time of change is the same, and was well in the past when it was read. */
  #marksOf(path: string): readonly Mark[] {
    return unlessGone(() => {
      const { ino, size, ctimeMs } = statSync(path);
      if (size <= 4_096) return [];
      const version = `${ino} ${size} ${ctimeMs}`;
      const known = this.#read.get(path);
      if (known?.version === version) return known.marks;
      const isAtRest = Date.now() - ctimeMs > 1_000;
      const marks = marksIn(readFileSync(path));
      if (isAtRest) this.#read.set(path, { version, marks });
      return marks;
    });
  }
}

function kindOf(path: string): MarkedFile["kind"] {
  if (basename(dirname(path)) === "snapshots" && path.endsWith(".raw")) return "snapshot";
  return basename(path) === diskFile ? "disk" : "other";
}

/** Follows only the links of disks and snapshots, and leaves out the large files of the daemon itself. */
function filesBelow(directory: string): readonly string[] {
  return unlessGone(() => readdirSync(directory, { withFileTypes: true })).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (/^(?:traces|images|log|samples|reserve|blixard\.db.*)$/.test(entry.name)) return [];
    if (entry.isDirectory()) return filesBelow(path);
    return entry.isFile() || (entry.isSymbolicLink() && path.endsWith(".raw")) ? [path] : [];
  });
}

/** Daemons rename and delete files at any moment. */
function unlessGone<T>(read: () => readonly T[]): readonly T[] {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}
