/**
 * The commands of a random operator. Names come from small pools, so commands collide. Most commands fit the present
 * state of the cluster; the others must be refused.
 */

import type { Chance } from "../../src/sim/world/chance.ts";

/** What the operator knows when a command is drawn. */
export interface Scene {
  readonly vms: readonly { readonly name: string; readonly driver: string; readonly observed: string }[];
  readonly members: readonly string[];
  /** The commands that have succeeded, oldest first. */
  readonly done: readonly (readonly string[])[];
  /** The directory for backups and other files. */
  readonly files: string;
  /** Whether QEMU can boot the image `tiny`. */
  readonly hasQemu: boolean;
  /** Whether VMs may join private networks, which change the firewall of the network namespace. */
  readonly hasNetworks: boolean;
}

export interface OperatorCommand {
  readonly words: readonly string[];
  /** A read must succeed while the cluster has a quorum, unless its subject does not exist. */
  readonly isRead: boolean;
  /** A file that must be written before the command runs. */
  readonly file?: { readonly path: string; readonly text: string };
}

const vmNames = ["web", "db", "cache", "mail", "build", "proxy", "test"];

/** Draws the arguments of one command. */
class Draw {
  file: OperatorCommand["file"];
  readonly chance: Chance;
  readonly scene: Scene;

  constructor(chance: Chance, scene: Scene) {
    this.chance = chance;
    this.scene = scene;
  }

  one(...choices: readonly (string | number)[]): string {
    return String(this.chance.pick(choices));
  }

  maybe(probability: number, text: string): string {
    return this.chance.happens(probability) ? text : "";
  }

  /** Mostly one of `fitting`, otherwise any name of a VM. */
  #name(fitting: readonly string[]): string {
    return this.chance.pick(this.chance.happens(0.9) && fitting.length > 0 ? fitting : vmNames);
  }

  /** A VM, if possible one with this driver or in this observed state. */
  vm(wish?: string): string {
    const { vms } = this.scene;
    const wished = vms.filter(({ driver, observed }) => driver === wish || observed === wish);
    return this.#name((wished.length > 0 && this.chance.happens(0.8) ? wished : vms).map(({ name }) => name));
  }

  newVm(): string {
    return this.#name(vmNames.filter((name) => !this.scene.vms.some((vm) => vm.name === name)));
  }

  /** Mostly the first `count` arguments of one of the latest successful commands of this kind. */
  earlier(command: string, count: number, otherwise: string): string {
    const latest = this.scene.done.filter((words) => words.slice(0, 2).join(" ") === command).slice(-2);
    if (!this.chance.happens(0.85) || latest.length === 0) return otherwise;
    return this.chance
      .pick(latest)
      .slice(2, 2 + count)
      .join(" ");
  }

  node(): string {
    return this.chance.happens(0.97) ? this.chance.pick(this.scene.members) : "nobody";
  }

  path(name: string): string {
    return `${this.scene.files}/${name}`;
  }

  /** The path of a new file with this text. */
  write(text: string): string {
    this.file = { path: this.path(`input-${this.chance.below(1e9)}`), text };
    return this.file.path;
  }
}

const project = (d: Draw): string => d.one("shop", "shop", "lab");
const network = (d: Draw): string => d.one("lan", "lan", "dmz");
const service = (d: Draw): string => d.one("api", "web");
const task = (d: Draw): string => d.one("sum", "report");
const snapshot = (d: Draw): string => `${d.vm("stopped")} ${d.one("before", "before", "after")}`;
const volume = (d: Draw): string => `${d.vm("qemu")} ${d.one("data", "data", "logs")}`;
const schedule = (d: Draw): string => d.one("nightly", "nightly", "weekly");
const key = (d: Draw): string => `/${d.one("a", "b", "c", "d")}/${d.one(1, 2)}`;
const group = (d: Draw): string => d.maybe(0.25, `--group shard-${d.one(1, 2)}`);
const wait = (d: Draw): string => d.maybe(0.25, "--wait");
const grace = (d: Draw): string => d.one("--force", "--grace 1s", "--grace 1s", "");
const start = (d: Draw): string => `${d.maybe(0.6, "--start")} ${d.maybe(0.3, `--node ${d.node()}`)} ${wait(d)}`;
const limits = (d: Draw): string => d.one("--vms 2", "--vms 9", "--cpus 3", "--memory 512", "--disk 24", "--disk none");

/** A flag of both `vm create` and `vm set`, for every driver. */
const setting = (d: Draw): string =>
  d.one(
    `--cpus ${d.one(1, 2, 2, 5)}`,
    `--memory ${d.one(64, 128, 256, 700)}`,
    `--restart ${d.one("never", "on-failure", "always", "always")}`,
    `--failover ${d.one("never", "lease")}`,
    `--project ${project(d)}`,
    `--label app=${d.one("x", "y")}`,
    `--${d.one("apart", "near", "prefer-apart")} app=${d.one("x", "y")}`,
    `--priority ${d.one(1, 5)} --preempt`,
    `--strategy ${d.one("bin-pack", "round-robin", "spread --spread zone")}`,
    "--health process",
  );

/** Such a flag that only QEMU accepts. */
const qemuSetting = (d: Draw): string =>
  d.one(
    `--replicas ${d.one(1, 2, 2)}`,
    "--replicas 2",
    `--publish ${d.one("", "", "udp:")}${d.one(18080, 18081, 18082)}:80`,
    `--network ${d.scene.hasNetworks ? network(d) : "user"}`,
    `--volume ${d.one("data", "logs")}=${d.one(1, 2, 4)}`,
  );

/** At most `count` settings, each with another flag. */
function settings(d: Draw, count: number, from: (d: Draw) => string): string {
  const drawn = Array.from({ length: d.chance.below(count + 1) }, () => from(d));
  return [...new Map(drawn.map((text) => [text.split(" ")[0], text])).values()].join(" ");
}

function newVm(d: Draw): string {
  const machine =
    d.scene.hasQemu && d.chance.happens(0.45)
      ? `--image tiny --disk ${d.one(2, 4, 8)} ${settings(d, 3, qemuSetting)}`
      : `--driver process --disk ${d.one(0, 2, 4)} ${d.maybe(0.05, qemuSetting(d))}`;
  return `${d.newVm()} ${machine} ${settings(d, 2, setting)} ${d.maybe(0.2, `--node ${d.node()}`)}`;
}

function clusterFile(d: Draw): string {
  const described = (name: string): readonly [string, object] => {
    const driver = d.scene.vms.find((vm) => vm.name === name)?.driver ?? "process";
    const machine = driver === "qemu" ? { image: "tiny", replicas: Number(d.one(1, 2)) } : { driver };
    const more = d.chance.pick([{}, { start: true }, { start: false }, { project: project(d) }, { disk: 8 }]);
    return [name, { ...machine, memory: Number(d.one(64, 128, 256)), ...more }];
  };
  const vms = Object.fromEntries([d.vm(), d.chance.happens(0.3) ? d.newVm() : d.vm()].map(described));
  const services = d.chance.happens(0.3) ? { api: { command: ["sleep", d.one(9_000, 9_001)] } } : {};
  // JSON is YAML.
  return d.write(JSON.stringify({ vms, services }));
}

function batchFile(d: Draw): string {
  return d.write([1, 2, 3].map((value) => `{"op":"put","key":"${key(d)}","value":"${value}"}\n`).join(""));
}

/** A weight, and the command line. */
type Row = readonly [number, (d: Draw) => string];

const vmChanges: readonly Row[] = [
  [12, (d) => `vm create ${newVm(d)} ${d.maybe(0.15, "--no-start") || wait(d)}`],
  [
    9,
    (d) =>
      `vm start ${d.vm("stopped")} ${d.maybe(0.1, `--accept-data-loss ${d.maybe(0.3, `--from ${d.node()}`)}`)} ${wait(d)}`,
  ],
  [5, (d) => `vm stop ${d.vm("running")} ${grace(d)} ${wait(d)}`],
  [1, (d) => `vm kill ${d.vm()} ${wait(d)}`],
  [3, (d) => `vm restart ${d.vm()} ${grace(d)} ${wait(d)}`],
  [2, (d) => `vm pause ${d.vm("running")} ${wait(d)}`],
  [3, (d) => `vm resume ${d.vm("paused")} ${wait(d)}`],
  [5, (d) => `vm delete ${d.vm()} ${wait(d)}`],
  [5, (d) => `vm set ${d.vm()} ${setting(d)}`],
  [4, (d) => `vm set ${d.vm("qemu")} ${qemuSetting(d)} ${d.maybe(0.3, setting(d))}`],
  [2, (d) => `vm set ${d.vm()} --unset ${d.one("publish", "network", "project", "placement", "replicas", "failover")}`],
  [3, (d) => `vm resize ${d.vm()} --disk ${d.one(4, 8, 12, 16, 100)} ${d.maybe(0.2, "--volume root")}`],
  [3, (d) => `vm rename ${d.vm("stopped")} ${d.newVm()}`],
  [3, (d) => `vm clone ${d.vm()} ${d.newVm()} ${d.maybe(0.1, `--from ${d.node()}`)} ${start(d)}`],
  [6, (d) => `vm migrate ${d.vm()} ${d.maybe(0.6, `--to ${d.node()}`)} ${wait(d)}`],
  [4, (d) => `vm migrate ${d.vm("qemu")} --live ${d.maybe(0.6, `--to ${d.node()}`)} ${wait(d)}`],
  [3, (d) => `apply ${clusterFile(d)} ${d.maybe(0.15, "--dry-run")}`],
];

const diskChanges: readonly Row[] = [
  [3, (d) => `volume create ${volume(d)} --size ${d.one(1, 2, 100)}`],
  [4, (d) => `volume ${d.one("attach", "detach", "detach", "delete")} ${d.earlier("volume create", 2, volume(d))}`],
  [2, (d) => `volume forget ${d.earlier("vm migrate", 1, d.vm())} ${d.node()}`],
  [4, (d) => `snapshot create ${snapshot(d)}`],
  [4, (d) => `snapshot ${d.one("restore", "restore", "delete")} ${d.earlier("snapshot create", 2, snapshot(d))}`],
  [3, (d) => `vm backup ${d.vm("stopped")} ${d.path("one.vmbackup")} --replace`],
  [1, (d) => `vm backup ${d.one(d.vm(), "--all")} ${d.path("manual")} ${d.maybe(0.7, "--incremental")}`],
  [2, (d) => `vm restore ${d.path("one.vmbackup")} --name ${d.newVm()} ${start(d)}`],
  [1, (d) => `vm restore ${d.vm()} --at latest --name ${d.newVm()} ${start(d)}`],
  [1, (d) => `vm export ${d.vm()} ${d.path("one.vm")} --replace`],
  [1, (d) => `vm import ${d.path("one.vm")} --name ${d.newVm()} ${start(d)}`],
  [
    2,
    (d) =>
      `backup schedule ${schedule(d)} --vms ${d.one("all", d.vm())} ${d.maybe(0.3, "--cluster")} --at 02:00 ` +
      `--to ${d.path("scheduled")} --local --keep ${d.one(1, 2)}`,
  ],
  [2, (d) => `backup run ${schedule(d)} ${wait(d)}`],
  [2, (d) => `backup ${d.one("test", `prune ${schedule(d)} --deleted --yes`, `remove ${schedule(d)}`)}`],
  [1, (d) => `image ${d.one("remove tiny", `pull tiny --node ${d.node()}`, `pull tiny --node ${d.node()}`)}`],
  [1, (d) => `image import ${d.path("tiny.raw")} --name tiny --memory 64`],
];

const otherChanges: readonly Row[] = [
  [3, (d) => `project ${d.one("create", "set")} ${project(d)} ${limits(d)}`],
  [1, (d) => `project delete ${project(d)}`],
  [2, (d) => `network create ${network(d)} ${d.one("", "--internal", "--range 10.100.0.0/28", "--project shop")}`],
  [1, (d) => `network delete ${network(d)}`],
  [2, (d) => `service start ${service(d)} ${d.maybe(0.2, "--project shop")} ${wait(d)} -- sleep 9000`],
  [
    3,
    (d) =>
      `service ${d.one("stop", "restart", "migrate", "remove")} ${d.earlier("service start", 1, service(d))} ${wait(d)}`,
  ],
  [2, (d) => `task submit --name ${task(d)} -- ${d.one("true", "false", "sleep 5")}`],
  [2, (d) => `task ${d.one("cancel", "remove", "remove")} ${task(d)} ${wait(d)}`],
  [2, (d) => `kv ${d.one(`put ${key(d)} v`, `delete ${key(d)}`, `cas ${key(d)} w --if-value v`)}`],
  [2, (d) => `kv batch ${batchFile(d)}`],
  [1, (d) => `user ${d.one("add anna --role viewer", "set anna --role admin", "remove anna")}`],
];

const clusterChanges: readonly Row[] = [
  [3, (d) => `worker drain ${d.node()} ${d.maybe(0.2, "--monitor")}`],
  [7, (d) => `worker undrain ${d.node()}`],
  [1, (d) => `worker remove ${d.node()}`],
  [
    4,
    (d) =>
      `worker register --node ${d.node()} --cpus ${d.one(2, 8, 8)} --memory ${d.one(256, 1024, 1024)} ` +
      `--disk ${d.one(16, 128, 128)} ${d.maybe(0.5, `--label ${d.one("zone", "region")}=${d.one("a", "b")}`)}`,
  ],
  [3, (d) => `cluster transfer ${d.maybe(0.7, d.node())} ${group(d)}`],
  [2, (d) => `cluster prefer ${d.one(`${d.node()} ${group(d)}`, "--none", "--region a")}`],
  [1, (d) => `cluster voters ${d.one(3, 3, 4, 5)} ${d.maybe(0.2, "--hold")}`],
  [1, (d) => `cluster promote ${d.node()}`],
  [1, (d) => `cluster shards ${d.one(1, 2, 2, 3)} --voters 3 ${d.maybe(0.5, "--no-wait")}`],
  [1, (d) => `cluster rotate-ca ${d.maybe(0.5, "--finish")}`],
  [1, (d) => `cluster backup ${d.path("cluster.backup")} --replace ${d.maybe(0.3, "--stale")}`],
];

/** Commands that change nothing, but depend on other nodes, or give a verdict by their exit status. */
const inspections: readonly Row[] = [
  [3, (d) => `cluster ${d.one("health", "health", "upgrade", "verify", "wait --leader --caught-up")}`],
  [2, (d) => `vm plan ${newVm(d)}`],
  [3, (d) => d.one(`vm logs ${d.vm()} --tail 3`, `snapshot list ${d.vm()}`, `service logs ${service(d)}`)],
  [2, (d) => d.one(`network status ${network(d)}`, "backup list --files", `vm exec ${d.vm("process")} -- true`)],
];

const lists = ["vm", "worker", "volume", "reservation", "project", "network", "service", "task", "image", "backup"];
const consistent = (d: Draw): string => d.maybe(0.5, "--consistent");

const reads: readonly Row[] = [
  [10, (d) => `${d.one(...lists)} list ${consistent(d)}`],
  [4, (d) => `${d.one(`vm status ${d.vm()}`, `worker status ${d.node()}`)} ${consistent(d)}`],
  [4, (d) => `${d.one("export", "cluster status", "cluster members", "kv ls", `kv get ${key(d)}`)} ${consistent(d)}`],
  [2, (d) => `vm inspect ${d.vm()}`],
  [5, (d) => d.one("top", "events", "node list", "node status", "raft status", "cluster shards", "cluster voters")],
];

const rows = [...vmChanges, ...diskChanges, ...otherChanges, ...clusterChanges, ...inspections, ...reads];
const lots = rows.flatMap((row) => Array.from({ length: row[0] }, () => row));

/** The kind of the command depends only on `chance`; its arguments also depend on the scene. */
export function drawCommand(chance: Chance, scene: Scene): OperatorCommand {
  const row = chance.pick(lots);
  const draw = new Draw(chance, scene);
  // A nearly empty cluster would refuse most commands.
  const line = scene.vms.length < 3 && chance.happens(0.5) ? `vm create ${newVm(draw)}` : row[1](draw);
  return {
    words: line.split(" ").filter((word) => word !== ""),
    isRead: reads.includes(row) && !line.startsWith("vm create"),
    ...(draw.file === undefined ? {} : { file: draw.file }),
  };
}
