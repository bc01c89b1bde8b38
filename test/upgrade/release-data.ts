/**
 * The data that a release has written, as an archive in `test/samples/releases`, and how a program reads it.
 *
 * `make-release-data.ts` lets the release write the files. Then the release reads a copy of them with `DataReader`, and
 * its answers go into the archive as `contents.json`. `test/system/upgrades/release-data.test.ts` reads the same files
 * with the present program, which must give these answers. So the test needs no build of the release.
 *
 * | path in the archive | content |
 * |---|---|
 * | `single/n1` | A data directory with VMs. Its last entries are in the log, but not in the rows. |
 * | `shards/n1` | The same, with keys in three groups. |
 * | `members/n1` … `n3` | Three members whose logs end differently. One has an entry that must be overwritten. |
 * | `files` | Backups, an audit export, a checkpoint of the traces in `single`, and a project of OpenTofu. |
 */

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { Cluster, steadyVms } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { fixedAddresses } from "../system/support/free-port.ts";
import { type Json, blixard, succeeded } from "../system/support/program.ts";
import type { TestNode } from "../system/support/test-node.ts";

const archives = join(import.meta.dirname, "../samples/releases");
const suffix = ".tar.br";

/** The state of a group just before its daemon was killed. */
export interface StoredState {
  readonly group: string;
  readonly appliedIndex: number;
  readonly digest: string;
}

/** The JSON of commands, by their command line. */
export type Answers = Readonly<Record<string, Json>>;

export interface StoredCluster {
  /** By the name of the node. */
  readonly states: Readonly<Record<string, readonly StoredState[]>>;
  readonly answers: Answers;
}

/** What the release has found in its files. What it could not write is absent. */
export interface Contents {
  readonly commit: string;
  readonly level: number;
  /** By the name of their folder. */
  readonly clusters: Readonly<Record<string, StoredCluster>>;
  /** By the arguments with which they are restored. */
  readonly clusterBackups: Readonly<Record<string, Answers>>;
  readonly vmBackups: Readonly<Record<string, Json>>;
  /** Commands that need no daemon. */
  readonly checks: Answers;
}

export function storedReleases(): readonly string[] {
  return readdirSync(archives).map((name) => basename(name, suffix));
}

/** The POSIX format keeps exact modification times, by which a worker recognises its disks. */
export function packRelease(release: string, directory: string): string {
  const flags = ["--format=posix", "--sort=name", "--numeric-owner", "--owner=0", "--group=0", "--sparse"];
  const tar = execFileSync("tar", [...flags, "-c", "."], { cwd: directory, maxBuffer: Infinity });
  const file = join(archives, `${release}${suffix}`);
  mkdirSync(archives, { recursive: true });
  writeFileSync(file, brotliCompressSync(tar, { params: { [constants.BROTLI_PARAM_LGWIN]: 24 } }), { flag: "wx" });
  return file;
}

/** Returns a new directory in `parent` with the files of the release. */
export function unpackRelease(release: string, parent: string): string {
  const directory = mkdtempSync(join(parent, `${release}-`));
  const input = brotliDecompressSync(readFileSync(join(archives, `${release}${suffix}`)));
  execFileSync("tar", ["--no-same-owner", "-xp"], { cwd: directory, input });
  return directory;
}

export function contentsIn(directory: string): Contents {
  return JSON.parse(readFileSync(join(directory, "contents.json"), "utf8"));
}

/** Not a command: it stands for the hashes of all disks and snapshots in the data directory. */
export const diskHashes = "(disks)";

function hashesIn(directory: string): Readonly<Record<string, string>> {
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((path) => path.endsWith(".raw"));
  const hashOf = (path: string): string =>
    createHash("sha256")
      .update(readFileSync(join(directory, path)))
      .digest("hex");
  return Object.fromEntries(files.sort().map((path) => [path, hashOf(path)]));
}

/** Uses the files in `directory`, and changes them. Only one of its clusters can run at a time. */
export class DataReader {
  readonly directory: string;
  readonly #program: { readonly program?: string };

  /** `program` is the directory of a former build. Default: the present program. */
  constructor(directory: string, program?: string) {
    this.directory = directory;
    this.#program = program === undefined ? {} : { program };
  }

  /** Runs a command in the folder `files`, and returns its JSON. */
  async run(line: string, node?: TestNode): Promise<Json> {
    const environment = node === undefined ? {} : { BLIXARD_ADDR: node.address };
    const [own = "", ...ofProgram] = line.split(" -- ");
    const args = [...own.split(" "), "--json", ...ofProgram.flatMap((words) => ["--", ...words.split(" ")])];
    const options = { ...this.#program, directory: join(this.directory, "files"), environment };
    // A process for each question would take most of the time. Only a command that names a file needs the folder.
    const isHere = node !== undefined && this.#program.program === undefined && !line.includes(".");
    const { json, stdout } = succeeded(await (isHere ? node.cli(args) : blixard(args, options)));
    if (args[0] !== "events") return json;
    return stdout
      .trimEnd()
      .split("\n")
      .map((event) => JSON.parse(event));
  }

  /** Returns the cluster in `folder`, with the nodes n1 … at their recorded addresses. They do not run yet. */
  async cluster(folder: string, size: number): Promise<Cluster> {
    mkdirSync(join(this.directory, folder), { recursive: true });
    const cluster = new Cluster(join(this.directory, folder));
    for (const [at, address] of fixedAddresses.slice(0, size).entries()) {
      const node = await cluster.make(`n${at + 1}`, undefined, address);
      node.launchOptions = { ...steadyVms, ...this.#program };
    }
    return cluster;
  }

  /** Starts all nodes, and waits until each can read all keys. */
  async start(cluster: Cluster): Promise<void> {
    await cluster.revive();
    for (const node of cluster.nodes)
      await eventually(() => this.run("kv ls / --consistent", node), 90_000, `${node.name} reads all keys`);
  }

  async answers(node: TestNode, questions: readonly string[]): Promise<Answers> {
    const answers: Record<string, Json> = {};
    for (const question of questions) {
      answers[question] =
        question === diskHashes ? hashesIn(join(node.dataDir, "vms")) : await this.run(question, node);
    }
    return answers;
  }

  /** `source` has the arguments of `cluster restore` that name the backup. */
  async readClusterBackup(source: string, questions: readonly string[]): Promise<Answers> {
    return this.#withNewNode(async (cluster, node) => {
      await this.run(`cluster restore ${source} --data-dir ${node.dataDir} --id restored --address ${node.address}`);
      await this.start(cluster);
      return this.answers(node, questions);
    });
  }

  /** Restores a VM in an empty cluster, and returns its settings and the hash of its disks. */
  async readVmBackup(source: string): Promise<Json> {
    return this.#withNewNode(async (_cluster, node) => {
      await node.start();
      await this.run("cluster init", node);
      await this.run(`worker register ${workerSizes}`, node);
      await this.run(`vm restore ${source}`, node);
      return { settings: await this.run("export", node), disks: Object.values(hashesIn(join(node.dataDir, "vms"))) };
    });
  }

  async #withNewNode<T>(work: (cluster: Cluster, node: TestNode) => Promise<T>): Promise<T> {
    const cluster = new Cluster(mkdtempSync(join(this.directory, "restored-")));
    const node = await cluster.make("restored");
    node.launchOptions = { ...steadyVms, ...this.#program };
    try {
      return await work(cluster, node);
    } finally {
      await stopAll(cluster);
    }
  }
}

/** Fixed sizes keep those of the machine out of the data. */
export const workerSizes = "--cpus 8 --memory 4096 --disk 1024";

export async function stopAll({ live }: Cluster): Promise<void> {
  await Promise.all(live.map((node) => node.stop()));
}
