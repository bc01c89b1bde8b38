/** A real Ceph for tests: one monitor and one OSD with cephx, on loopback. Start one for each test file. */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

import { type CephAccess, keyringText } from "../../../src/drivers/ceph/ceph-files.ts";
import { poolCaps } from "../../../src/drivers/ceph/ceph-rights.ts";
import { CephRunner } from "../../../src/drivers/ceph/ceph-runner.ts";
import { missingProgram } from "../../optional-programs.ts";
import { eventually } from "./eventually.ts";
import { freeAddress } from "./free-port.ts";
import { endProcessesIn, guardProcessesIn } from "./own-processes.ts";

const patienceMs = 180_000;

/** Returns why this machine cannot run Ceph and a QEMU on it, or null. The reason is also printed. */
export function missingForCeph(...others: readonly string[]): string | null {
  const hasDriver = () => readdirSync("/usr/lib").some((name) => existsSync(`/usr/lib/${name}/qemu/block-rbd.so`));
  const reason =
    missingProgram("ceph-mon", "ceph-osd", "ceph", "rbd", "qemu-nbd", ...others) ??
    (hasDriver() ? null : "qemu-block-extra is not installed");
  if (reason !== null) process.stdout.write(`no Ceph is started: ${reason}\n`);
  return reason;
}

/** Returns a cephx key: its type (AES), the time of its creation, and 16 bytes with their length. */
export function newCephKey(): string {
  return Buffer.concat([
    Buffer.from([1, 0]),
    randomBytes(4),
    Buffer.from([0, 0, 0, 0, 16, 0]),
    randomBytes(16),
  ]).toString("base64");
}

export type CephServer = "mon" | "osd" | "mgr";

export interface CephLocation {
  /** The name of a network namespace that the test has made. */
  readonly network: string;
  readonly host: string;
}

export interface CephOptions {
  /** Default: loopback. `runner` does not reach another place. */
  readonly place?: CephLocation;
  /** The size of the OSD, which is a sparse file. Default: 4 GiB. */
  readonly sizeMib?: number;
  /** Only with a manager does Ceph know its free space. It needs `ceph-mgr`. */
  readonly hasManager?: boolean;
}

export class TestCeph {
  readonly directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-ceph-")));
  readonly fsid = randomUUID();
  readonly pool = "vms";
  /** The user for blixard, which has exactly the rights that the manual names. */
  readonly user = "blixard";
  readonly key = newCephKey();
  /** The two files for `pool add`. */
  readonly configFile = join(this.directory, "ceph.conf");
  readonly keyringFile = join(this.directory, "blixard.keyring");
  /** With this file as CEPH_CONF, Ceph's programs act as its admin. */
  readonly adminConfigFile = join(this.directory, "admin.conf");
  readonly monitor: string;
  readonly #options: CephOptions;
  readonly #servers = new Map<CephServer, ChildProcess>();
  readonly #addedOsds: ChildProcess[] = [];
  readonly #stopGuard = guardProcessesIn(this.directory);

  private constructor(monitor: string, options: CephOptions) {
    this.monitor = monitor;
    this.#options = options;
  }

  /** Resolves when the pool takes writes. Call `end` in `afterAll`. */
  static async start(options: CephOptions = {}): Promise<TestCeph> {
    const ceph = new TestCeph(
      options.place === undefined ? await freeAddress() : `${options.place.host}:3300`,
      options,
    );
    try {
      await ceph.#found();
      return ceph;
    } catch (error) {
      await ceph.end();
      throw error;
    }
  }

  /** The flags of `blixard pool add NAME`. */
  get flags(): readonly string[] {
    const size = this.#options.hasManager === true ? [] : ["--size", "64GiB"];
    return ["--ceph", this.pool, "--ceph-config", this.configFile, "--ceph-keyring", this.keyringFile, ...size];
  }

  access(name = "big"): CephAccess {
    const config = { fsid: this.fsid, mon_host: `[v2:${this.monitor}]` };
    return { name, cephPool: this.pool, user: this.user, key: this.key, config };
  }

  /** Returns the product's runner, with the key for blixard. */
  runner(changes: Partial<CephAccess> = {}): CephRunner {
    return new CephRunner(mkdtempSync(join(this.directory, "client-")), { ...this.access(), ...changes });
  }

  /** Runs a program of Ceph as its admin, and returns the output. */
  async admin(program: string, ...args: readonly string[]): Promise<string> {
    const env = { PATH: process.env["PATH"], CEPH_CONF: this.adminConfigFile };
    const options = { cwd: this.directory, env, timeout: patienceMs, maxBuffer: 2 ** 28 };
    return (await promisify(execFile)(...this.#inPlace(program, args), options)).stdout;
  }

  /** Returns the blocklisted addresses, each with the time at which its entry ends. */
  async blocklist(): Promise<ReadonlyMap<string, Date>> {
    const { blocklist } = JSON.parse(await this.admin("ceph", "osd", "dump", "--format", "json"));
    return new Map(Object.entries<string>(blocklist).map(([address, until]) => [address, new Date(until)]));
  }

  /** The servers keep their connections, and answer nothing. Without an argument, this applies to all of them. */
  freeze(...servers: readonly CephServer[]): void {
    for (const name of this.#named(servers)) this.#servers.get(name)?.kill("SIGSTOP");
  }

  /** Kills the servers. */
  async stop(...servers: readonly CephServer[]): Promise<void> {
    for (const name of this.#named(servers)) {
      const server = this.#servers.get(name);
      this.#servers.delete(name);
      if (server?.kill("SIGKILL") === true) await once(server, "exit");
    }
  }

  /** Undoes `freeze` and `stop`, and resolves when the pool answers. */
  async resume(): Promise<void> {
    for (const name of this.#named([])) {
      if (this.#servers.has(name)) this.#servers.get(name)?.kill("SIGCONT");
      else this.#launch(name);
    }
    await this.admin("rbd", "namespace", "ls", this.pool).catch((cause: unknown) => {
      throw new Error(`Ceph does not answer after it was resumed\n${this.#stateOfServers()}`, { cause });
    });
  }

  /** The directory is deleted after the test, so an error must include the logs. */
  #stateOfServers(): string {
    const ends = [...this.#servers].map(([name, it]) => `${name}: ${it.exitCode ?? it.signalCode ?? "runs"}`);
    const logs = readdirSync(this.directory).filter((name) => /^(osd\.0|cluster)\.log$/.test(name));
    return [...ends, ...logs.map((name) => readFileSync(join(this.directory, name), "utf8").slice(-3_000))].join("\n");
  }

  /** Starts another OSD in this place, which keeps its data in memory. Resolves when it has taken over all data. */
  async replaceOsd({
    network,
    host,
  }: CephLocation): Promise<{ readonly process: ChildProcess; readonly port: number }> {
    const uuid = randomUUID();
    const data = join(this.directory, "added-osd");
    mkdirSync(data);
    const own = ["-i", "1", "--osd-data", data, "--osd-objectstore", "memstore"];
    await this.admin("ceph", "osd", "new", uuid, "1");
    await this.admin("ceph-osd", ...own, "--mkfs", "--osd-uuid", uuid, "--no-mon-config");
    const addresses = ["--public-addr", host, "--cluster-addr", host];
    const command = [`--net=/run/netns/${network}`, "ceph-osd", "-f", "-c", this.adminConfigFile, ...own, ...addresses];
    const osd = spawn("nsenter", command, { cwd: this.directory, env: { PATH: process.env["PATH"] }, stdio: "ignore" });
    this.#addedOsds.push(osd);
    const map = async () => JSON.parse(await this.admin("ceph", "osd", "dump", "--format", "json"));
    await eventually(async () => (await map()).osds[1].up === 1, patienceMs, "the new OSD is up");
    await this.admin("ceph", "osd", "out", "0");
    // The former OSD serves a placement group until the new one has its data.
    await eventually(async () => (await map()).pg_temp.length === 0, patienceMs, "the data has moved");
    return { process: osd, port: Number((await map()).osds[1].public_addrs.addrvec[0].addr.split(":")[1]) };
  }

  /** Lowers the limit of the OSD below its content, so that Ceph is full as after real writes. */
  fill(): Promise<void> {
    return this.#setFullRatio("0.00001", true);
  }

  makeRoom(): Promise<void> {
    return this.#setFullRatio("0.95", false);
  }

  async end(): Promise<void> {
    await this.stop();
    for (const osd of this.#addedOsds) osd.kill("SIGKILL");
    await endProcessesIn(this.directory);
    this.#stopGuard();
    rmSync(this.directory, { recursive: true, force: true });
  }

  async #setFullRatio(ratio: string, isFull: boolean): Promise<void> {
    // An OSD raises each limit to the one before it.
    for (const limit of ["nearfull", "backfillfull", "full"])
      await this.admin("ceph", "osd", `set-${limit}-ratio`, ratio);
    const write = ["-p", this.pool, "--rados_osd_op_timeout=2", "put", "test-of-room", this.configFile];
    const showsFull = async () => (await this.admin("ceph", "health", "--format", "json")).includes('"OSD_FULL"');
    // The write is much cheaper than the question.
    const takesWrites = () =>
      this.admin("rados", ...write).then(
        () => true,
        () => false,
      );
    await eventually(
      async () => (isFull ? !(await takesWrites()) && (await showsFull()) : takesWrites()),
      patienceMs,
      isFull ? "Ceph is full" : "Ceph has room",
    );
  }

  #named(servers: readonly CephServer[]): readonly CephServer[] {
    if (servers.length > 0) return servers;
    return this.#options.hasManager === true ? ["mon", "osd", "mgr"] : ["mon", "osd"];
  }

  #inPlace(program: string, args: readonly string[]): [string, readonly string[]] {
    const { place } = this.#options;
    return place === undefined ? [program, args] : ["nsenter", [`--net=/run/netns/${place.network}`, program, ...args]];
  }

  #launch(name: CephServer): void {
    const args = ["-f", "-c", this.adminConfigFile, "-i", name === "osd" ? "0" : "a"];
    const env = { PATH: process.env["PATH"] };
    this.#servers.set(
      name,
      spawn(...this.#inPlace(`ceph-${name}`, args), { cwd: this.directory, env, stdio: "ignore" }),
    );
  }

  async #found(): Promise<void> {
    this.#writeFiles();
    const osd = randomUUID();
    await this.admin("monmaptool", "--create", "--addv", "a", `[v2:${this.monitor}]`, "--fsid", this.fsid, "monmap");
    await this.admin("ceph-mon", "--mkfs", "-i", "a", "--monmap", "monmap", "--keyring", "keyring");
    this.#launch("mon");
    await Promise.all([
      this.admin("ceph", "osd", "new", osd, "0"),
      this.admin("ceph-osd", "-i", "0", "--mkfs", "--osd-uuid", osd, "--no-mon-config"),
    ]);
    this.#launch("osd");
    if (this.#options.hasManager === true) this.#launch("mgr");
    await this.admin("ceph", "osd", "pool", "create", this.pool, "4");
    await this.admin("rbd", "pool", "init", this.pool);
  }

  #writeFiles(): void {
    const at = (name: string): string => join(this.directory, name);
    for (const name of ["mon", "osd", "mgr"]) mkdirSync(at(name));
    const everything = ["mon", "allow *", "osd", "allow *", "mgr", "allow *"];
    const entry = (name: string, key: string, caps: readonly string[]): string => {
      const lines = caps.map((word, index) => (index % 2 === 0 ? `caps ${word} = ` : `${JSON.stringify(word)}\n`));
      return `[${name}]\nkey = ${key}\n${lines.join("")}`;
    };
    const servers = ["mon.", "osd.0", "osd.1", "mgr.a", "client.admin"].map((name) =>
      entry(name, newCephKey(), everything),
    );
    writeFileSync(at("keyring"), [...servers, entry(`client.${this.user}`, this.key, poolCaps(this.pool))].join(""));
    writeFileSync(this.keyringFile, keyringText(this.user, this.key));
    const client = `[global]\n\tfsid = ${this.fsid}\n\tmon_host = [v2:${this.monitor}]\n`;
    writeFileSync(this.configFile, client);
    writeFileSync(this.adminConfigFile, client + serverSettings(this.directory, this.#options));
  }
}

/** The default of Debian 13 is a relative path, so its OSDs find their classes only if they start in /usr. */
function classDirectory(): string {
  const found = readdirSync("/usr/lib")
    .map((name) => `/usr/lib/${name}/rados-classes`)
    .find(existsSync);
  return found === undefined ? "" : `osd_class_dir = ${found}`;
}

/**
 * The read lease lasts for a day, not for 16 s. If a request reaches an OSD of Ceph 16 after the lease has expired, as
 * after `freeze` or on a busy machine, its placement group becomes `laggy`. Only the answer of a replica ends that
 * state, so in these pools with one copy, all later requests to that group would hang.
 */
function serverSettings(directory: string, { sizeMib = 4_096, place }: CephOptions): string {
  const host = place?.host ?? "127.0.0.1";
  return `keyring = ${directory}/keyring
run_dir = ${directory}
crash_dir = ${directory}
admin_socket =
log_file = ${directory}/$name.log
mon_cluster_log_file = ${directory}/cluster.log
mon_data = ${directory}/mon
osd_data = ${directory}/osd
mgr_data = ${directory}/mgr
${classDirectory()}
auth_allow_insecure_global_id_reclaim = false
mon_data_avail_crit = 0
mon_data_avail_warn = 0
mon_warn_on_pool_no_redundancy = false
paxos_propose_interval = 0.05
paxos_min_wait = 0.01
osd_pool_default_size = 1
osd_pool_default_read_lease_ratio = 4320
osd_pool_default_pg_autoscale_mode = off
osd_crush_chooseleaf_type = 0
bluestore_block_size = ${sizeMib * 2 ** 20}
mgr_initial_modules =
mgr_module_path = ${directory}/mgr
mgr_stats_period = 1
mgr_tick_period = 1
[osd]
public_addr = ${host}
cluster_addr = ${host}
osd_op_num_shards = 1
osd_heartbeat_interval = 1
osd_mon_report_interval = 1
osd_mclock_skip_benchmark = true
[mgr]
public_addr = ${host}
[client]
log_file =
`;
}
