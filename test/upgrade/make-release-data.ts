/**
 * Writes the archive that `release-data.ts` describes: `tsx test/upgrade/make-release-data.ts COMMIT [NAME]`, in about
 * two minutes. It needs OpenTofu and `qemu-img`. The daemons and commands are those of the release, and its level
 * decides which features the data has. All keys in it are made for this purpose. An archive that exists is never
 * replaced.
 */

import { strict as assert } from "node:assert";
import { execFileSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import * as level from "../../src/core/state-machine/model/level.ts";
import { bootDisk } from "../system/support/boot-disk.ts";
import type { Cluster } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { fixedAddresses, reserveFixedAddresses } from "../system/support/free-port.ts";
import { endProcessesIn } from "../system/support/own-processes.ts";
import { type Json, blixard, succeeded } from "../system/support/program.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { TofuUser } from "../system/support/tofu.ts";
import { formerBuild } from "./former-build.ts";
import {
  type Answers,
  type Contents,
  DataReader,
  diskHashes,
  packRelease,
  type StoredCluster,
  type StoredState,
  stopAll,
  workerSizes,
} from "./release-data.ts";

type States = StoredCluster["states"];

/** The first release with a provider for OpenTofu has this level. */
const providerLevel = 6;
const exportLevel = 4;

const resources = `resource "blixard_image" "golden" {
  name   = "golden"
  source = "golden.raw"
  memory = "16MiB"
}
resource "blixard_project" "shop" {
  name = "shop"
  cpus = 4
}
resource "blixard_network" "lan" {
  name = "lan"
}
resource "blixard_vm" "shop" {
  name    = "shop"
  image   = "\${blixard_image.golden.name}@sha256:\${blixard_image.golden.digest}"
  project = blixard_project.shop.name
  memory  = "16MiB"
  disk    = "2MiB"
  ssh_key = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"]
  start   = false
}
resource "blixard_key" "limit" {
  key   = "/shop/limit"
  value = "7"
}
`;

/** The key whose write has an unknown outcome is outside of this prefix. */
const keyQuestion = "kv ls /data --consistent";

class DataWriter {
  readonly #program: string;
  readonly #reader: DataReader;
  readonly #files: string;
  /** The level at which the release creates a cluster. */
  level = 1;
  readonly clusterBackups: string[] = [];
  readonly vmBackups: string[] = [];
  readonly checks: string[] = [];

  constructor(directory: string, program: string) {
    this.#program = program;
    this.#reader = new DataReader(directory, program);
    this.#files = join(directory, "files");
    mkdirSync(this.#files, { recursive: true });
    writeFileSync(join(this.#files, "backup.key"), randomBytes(32), { mode: 0o600 });
  }

  /** The questions about the replicated state, as far as the release has their commands. */
  get questions(): readonly string[] {
    const lists = ["vm list", "service list", "task list", "image list --filter origin=imported"];
    if (this.level >= level.credentialLevel) lists.push("user list");
    if (this.level >= level.projectLevel) lists.push("project list", "network list");
    if (this.level >= exportLevel) lists.push(this.level >= providerLevel ? "export --all" : "export");
    return [keyQuestion, ...lists.map((line) => `${line} --consistent`)];
  }

  async single(scratch: string): Promise<States> {
    const node = (await this.#form("single", 1)).any;
    const run = (line: string): Promise<Json> => this.#reader.run(line, node);
    await run(`worker register ${workerSizes}`);
    await putKeys(node, "first", 20);
    await run("kv put /data/first/0 überschrieben");
    await run("kv delete /data/first/1");
    await run("task submit --name done --wait -- echo said");
    await run("service start api --wait -- sleep 100000");
    await run("service stop api --wait");
    if (this.level >= level.traceLevel) {
      await run("verify --checkpoint checkpoints --allow-torn ../single/n1/traces");
      await run("trace checkpoint checkpoints");
      this.checks.push("verify --checkpoint checkpoints ../single/n1/traces");
    }
    this.checks.push(`verify ${this.level >= level.traceLevel ? "--from-start " : ""}../single/n1/traces`);
    await this.#writeVm(node);
    if (this.level >= level.credentialLevel) await run("user add anna --role operator");
    if (this.level >= level.apiTokenLevel) await run("user token anna --api --label grafana");
    if (this.level >= level.notifyLevel) await run(`notify add chat --webhook http://${fixedAddresses[3]}/hook`);
    if (this.level >= providerLevel) {
      await this.#applyResources(node, scratch);
      await run("vm create web --image golden --volume logs=1 --network lan --no-start");
    }

    await this.#backUpCluster(node, "cluster.backup");
    if (this.level >= level.largeBackupLevel) await this.#backUpCluster(node, "encrypted.backup --key-file backup.key");
    const source = this.level >= level.eventLogLevel ? `--addr ${node.address}` : "--allow-torn ../single/n1/traces";
    const { signer } = await run(`trace export --audit audit.jsonl ${source}`);
    this.checks.push(`trace check-export audit.jsonl${typeof signer === "string" ? ` --signer ${signer}` : ""}`);

    await run("vm create late --driver process --no-start");
    await putKeys(node, "tail", 5);
    return { n1: await kill(node) };
  }

  async shards(): Promise<States> {
    const node = (await this.#form("shards", 1)).any;
    await putKeys(node, "before", 20);
    await this.#reader.run("cluster shards 2 --depth 3 --yes --wait", node);
    await putKeys(node, "after", 20);
    await this.#backUpCluster(node, "shards.backup");
    await putKeys(node, "tail", 10);
    return { n1: await kill(node) };
  }

  /** Two leaders in turn get an entry that no other node has. The entry of the first one is from an older term. */
  async members(): Promise<States> {
    const cluster = await this.#form("members", 3);
    const states: Record<string, readonly StoredState[]> = {};
    const endAlone = async (prefix: string, lastKey: string): Promise<TestNode> => {
      const leader = await cluster.leader();
      const followers = await cluster.followers();
      await putKeys(leader, prefix, 10);
      for (const follower of followers) states[follower.name] = await kill(follower);
      const { lastLogIndex } = await leader.groupStatus();
      const refused = assert.rejects(put(leader, lastKey));
      const hasEntry = async (): Promise<boolean> => (await leader.groupStatus()).lastLogIndex > lastLogIndex;
      await eventually(hasEntry, 10_000, "the leader has the entry");
      // The leader steps down after an election timeout. Its disk has the entry by then.
      await eventually(async () => (await leader.groupStatus()).role !== "leader", 30_000, "the leader steps down");
      states[leader.name] = await kill(leader);
      await refused;
      return leader;
    };
    const first = await endAlone("first", "/data/overwritten");
    await Promise.all(cluster.nodes.filter((node) => node !== first).map((node) => node.start()));
    await endAlone("second", "/unknown");
    return states;
  }

  async #form(folder: string, size: number): Promise<Cluster> {
    const cluster = await this.#reader.cluster(folder, size);
    await Promise.all(cluster.nodes.map((node) => node.start()));
    const seed = cluster.any;
    await this.#reader.run("cluster init", seed);
    for (const node of cluster.nodes.slice(1)) {
      const { token } = await this.#reader.run(`cluster token ${node.name}`, seed);
      await this.#reader.run(`cluster join ${seed.address} --token ${token}`, node);
    }
    await this.#reader.run(`cluster wait --formed ${size} --leader`, seed);
    this.level = (await this.#reader.run("node status", seed)).level ?? 1;
    return cluster;
  }

  /** A VM that has run. Its disk has another content in its snapshot and in each backup. */
  async #writeVm(node: TestNode): Promise<void> {
    const run = (line: string): Promise<Json> => this.#reader.run(line, node);
    const { vm } = await run("vm create db --driver process --disk 1 --label app=db --wait");
    const write = async (text: string): Promise<void> => {
      await run("vm start db --wait");
      writeFileSync(join(node.dataDir, "vms", vm.uuid, "disk.raw"), text, { flag: "r+" });
      await run("vm stop db --wait");
    };
    const backUp = async (folder: string, flags = "", keyFlag = ""): Promise<void> => {
      mkdirSync(join(this.#files, folder), { recursive: true });
      const before = readdirSync(join(this.#files, folder));
      await run(`vm backup db ${folder}${flags}${keyFlag}`);
      const file = readdirSync(join(this.#files, folder)).find((name) => !before.includes(name));
      this.vmBackups.push(`${folder}/${file}${keyFlag}`);
    };
    await write("in the full backup");
    if (this.level < level.backupLevel) return;
    await backUp("plain");
    await write("in the incremental backup");
    await backUp("plain", " --incremental");
    await write("in the encrypted backup and the snapshot");
    if (this.level >= level.largeBackupLevel) await backUp("encrypted", "", " --key-file backup.key");
    await run("snapshot create db monday");
    await write("in the data directory, and nowhere else at all");
  }

  async #backUpCluster(node: TestNode, target: string): Promise<void> {
    await this.#reader.run(`cluster backup ${target}`, node);
    this.clusterBackups.push(target);
  }

  async #applyResources(node: TestNode, scratch: string): Promise<void> {
    const user = new TofuUser(scratch);
    const options = { directory: user.home, environment: user.environment, program: this.#program };
    succeeded(await blixard(["provider", "install"], options));
    const project = await user.project(`addr = "${node.address}"`);
    project.write(resources);
    writeFileSync(join(project.directory, "golden.raw"), bootDisk("golden"));
    await project.apply();
    mkdirSync(join(this.#files, "tofu"));
    for (const name of ["main.tf", "golden.raw", "terraform.tfstate"])
      copyFileSync(join(project.directory, name), join(this.#files, "tofu", name));
  }
}

function put(node: TestNode, key: string): Promise<unknown> {
  const request = { client: randomUUID(), sequence: 1, acknowledged: 1 };
  return node.ask((client) => client.kv.put({ request, key, value: `value of ${key}` }));
}

/** Direct requests are so fast that the rows on disk still lack these keys at a kill that follows. */
async function putKeys(node: TestNode, prefix: string, count: number): Promise<void> {
  for (let at = 0; at < count; at += 1) await put(node, `/data/${prefix}/${at}`);
}

async function kill(node: TestNode): Promise<readonly StoredState[]> {
  const { groups } = await node.ask((client) => client.cluster.nodeStatus({}));
  await node.kill9();
  return groups.map(({ group, appliedIndex, digest }) => ({ group, appliedIndex, digest }));
}

/** Lets the release read the files in the directory of `reader`. */
async function readContents(
  reader: DataReader,
  writer: DataWriter,
  written: Readonly<Record<string, States>>,
): Promise<Omit<Contents, "commit">> {
  const checks: Record<string, Json> = {};
  for (const line of writer.checks) checks[line] = await reader.run(line);
  const clusters: Record<string, StoredCluster> = {};
  for (const [folder, states] of Object.entries(written)) {
    const cluster = await reader.cluster(folder, Object.keys(states).length);
    await reader.start(cluster);
    const ofDisks = writer.level >= level.backupLevel ? [diskHashes, "snapshot list db"] : [diskHashes];
    const ofSingle = ["cluster members --consistent", "events", "task logs done", ...ofDisks];
    if (writer.level >= level.notifyLevel) ofSingle.push("notify list");
    const questions = folder === "single" ? [...writer.questions, ...ofSingle] : [keyQuestion];
    const { events, ...answers } = await reader.answers(cluster.any, questions);
    assert(answers[keyQuestion].items.length >= 20, `the release finds its keys in ${folder}`);
    // The start has added events.
    const stored = events?.filter(({ index }: Json) => index <= states["n1"]![0]!.appliedIndex);
    clusters[folder] = { states, answers: { ...answers, events: stored } };
    await stopAll(cluster);
  }
  const clusterBackups: Record<string, Answers> = {};
  for (const source of writer.clusterBackups)
    clusterBackups[source] = await reader.readClusterBackup(source, writer.questions);
  const vmBackups: Record<string, Json> = {};
  for (const source of writer.vmBackups) vmBackups[source] = await reader.readVmBackup(source);
  return { level: writer.level, clusters, clusterBackups, vmBackups, checks };
}

/** The link to the packages is relative in a build. */
function copyBuild(build: string, target: string): void {
  execFileSync("cp", ["-a", build, target]);
  rmSync(join(target, "node_modules"));
  symlinkSync(realpathSync(join(build, "node_modules")), join(target, "node_modules"));
}

const [commit, name] = process.argv.slice(2);
assert(commit !== undefined, "name the commit of a release");
const { directory: build, missing } = await formerBuild(commit);
assert(build !== undefined, missing);
await reserveFixedAddresses();
// Logs in the data name paths of the program, which must say nothing about this machine.
const scratch = mkdtempSync("/tmp/blixard-release-");
const program = join(scratch, "program");
const data = join(scratch, "data");
const copy = join(scratch, "copy");
try {
  copyBuild(build, program);
  const writer = new DataWriter(data, program);
  const written: Record<string, States> = { single: await writer.single(scratch), members: await writer.members() };
  if (writer.level >= level.shardLevel) written["shards"] = await writer.shards();
  await endProcessesIn(scratch);
  for (const [folder, states] of Object.entries(written))
    for (const name of Object.keys(states)) rmSync(join(data, folder, `${name}.log`));
  execFileSync("cp", ["-a", data, copy]);
  const contents: Contents = { commit, ...(await readContents(new DataReader(copy, program), writer, written)) };
  writeFileSync(join(data, "contents.json"), `${JSON.stringify(contents, null, 2)}\n`);
  const { version } = JSON.parse(readFileSync(join(program, "package.json"), "utf8"));
  console.log(packRelease(name ?? version, data));
} finally {
  await endProcessesIn(scratch);
}
// After a failure, the files stay.
rmSync(scratch, { recursive: true });
