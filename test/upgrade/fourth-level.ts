/**
 * The golden log of level 4. It has the logs of level 3, and logs about disks and credentials. A cluster applies them
 * that begins at level 4 or is raised to it within the log. `fourth-level.jsonl.br` has a line for each log.
 *
 * Run as a program, this file writes the golden log with the current code. Once level 4 is released, the file must not
 * change.
 */

import { pathToFileURL } from "node:url";
import { decodeEnvelope, encodeEnvelope } from "../../src/core/state-machine/envelope.ts";
import type { Command, Envelope } from "../../src/core/state-machine/model/commands.ts";
import { digest } from "../../src/core/state-machine/state/state.ts";
import { GoldenPlayer, goldenLogOf, writeLines, type Step } from "./golden-log.ts";
import { LogWriter } from "./log-writer.ts";
import { machine, raisedInMiddle } from "./second-level.ts";
import { digits, logsAt, type ThirdLevelLog } from "./third-level.ts";

export const fourthLevelLog = goldenLogOf("fourth-level");

const own = { client: "c", sequence: 1, acknowledged: 1 };

/**
 * A VM with a disk, and what is said of it. The log is written without a look at the state, so indices are counted
 * here.
 */
class DiskLog {
  readonly #log: LogWriter;
  generation = 1;
  move = 1;

  constructor(log: LogWriter) {
    this.#log = log;
    for (const node of ["n1", "n2", "n3"])
      this.run({
        kind: "worker-register",
        node,
        name: node,
        cpus: 4,
        memoryMib: 1_000,
        diskMib: 1_000,
        drivers: ["qemu"],
      });
    const spec = { name: "db", driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 100, image: "default" };
    this.run({ kind: "vm-create", spec, uuid: "u", start: true, node: "n1" });
  }

  run(...commands: readonly object[]): void {
    for (const command of commands)
      this.#log.send({ ...own, client: `c-${this.#log.index + 1}`, command: command as Command });
  }

  made(node: string, made = true): void {
    this.run({ kind: "volume-made", name: "db", uuid: "u", node, made });
  }

  report(node: string, observed: string): void {
    const exit = observed === "stopped" ? { how: "host-stop", code: 0, signal: null } : null;
    const { generation } = this;
    this.run({ kind: "vm-report", name: "db", uuid: "u", node, generation, observed, exit, failure: null });
  }

  migrate(from: string, to?: string): void {
    this.run({ kind: "vm-migrate", name: "db", ...(to === undefined ? {} : { to }) });
    this.move = this.#log.index;
    this.copied(to ?? "n2");
    this.generation += 1;
    this.report(from, "stopped");
  }

  /** The last entry has begun a move. */
  recordMove(): void {
    this.move = this.#log.index;
  }

  handOver(node: string): void {
    const { generation, move } = this;
    this.run({ kind: "vm-hand-over", name: "db", uuid: "u", node, generation, move });
  }

  copied(node: string, failure: string | null = null): void {
    this.run({ kind: "volume-copied", name: "db", uuid: "u", node, move: this.move, failure });
  }

  switch(): void {
    this.run({ kind: "vm-switch", name: "db", uuid: "u", generation: this.generation });
    this.generation += 1;
  }

  lose(node: string, epoch = 0): void {
    this.run({ kind: "lease-acquire", node, epoch, leaseMs: 1_000, killBudgetMs: 1_000 });
    this.run({ kind: "lease-expire", node, epoch: this.#log.index });
  }

  reassign(from: string): void {
    this.run({ kind: "vm-reassign", name: "db", uuid: "u", from, generation: this.generation });
    this.generation += 1;
  }

  about(kind: "volume-found" | "volume-forget" | "volume-dropped", node: string): void {
    this.run({ kind, ...(kind === "volume-found" ? { name: "db" } : {}), uuid: "u", node });
  }
}

const scenarios: Readonly<Record<string, (log: DiskLog) => void>> = {
  "traces fill their budget, and their checkpoints are recorded": (log) => {
    for (const percent of [50, 80, 100, 101]) log.run({ kind: "trace-use", node: "n1", name: "n1", percent });
    for (const hash of ["1", "2", "3", "x"]) {
      const nodes = ["n1", "n2"].map((node) => ({ node, seq: 100 * (Number(hash) || 1) }));
      log.run({ kind: "trace-checkpoint", hash: hash.repeat(64), nodes });
    }
  },
  "the number of voters is set": (log) => {
    for (const count of [3, 0, 5]) log.run({ kind: "voters-set", count, isHeld: count === 3 });
  },
  "a disk moves with its VM, there and back, and copies are forgotten": (log) => {
    log.made("n2");
    log.made("n1");
    log.made("n1", false);
    log.report("n1", "running");
    log.migrate("n1", "n2");
    log.run({ kind: "vm-switch", name: "db", uuid: "u", generation: log.generation });
    log.copied("n3");
    log.copied("n2");
    log.copied("n2");
    log.switch();
    log.report("n2", "running");
    for (const kind of ["volume-dropped", "volume-found", "volume-forget", "volume-forget"] as const)
      for (const node of ["n1", "n2", "n3"]) log.about(kind, node);
    log.run({ kind: "vm-migrate", name: "db", to: "n1" }, { kind: "vm-migrate", name: "db", to: "n3" });
    for (const node of ["n1", "n3"]) log.about("volume-dropped", node);
    log.migrate("n2", "n1");
    log.copied("n1");
    log.switch();
    log.run({ kind: "worker-remove", node: "n2" }, { kind: "vm-delete", name: "db" });
    log.generation += 1;
    log.report("n1", "gone");
  },
  "moves fail, are called off, or lose their target": (log) => {
    log.made("n1");
    log.report("n1", "running");
    log.migrate("n1", "n2");
    log.copied("n2", "the disk is full");
    log.switch();
    log.report("n1", "running");
    log.migrate("n1", "n2");
    log.copied("n2");
    log.run({ kind: "vm-start", name: "db" });
    log.generation += 1;
    log.report("n1", "running");
    log.migrate("n1", "n3");
    log.lose("n3");
    log.switch();
    log.report("n1", "running");
    log.run({ kind: "vm-migrate", name: "db", to: "n2" }, { kind: "vm-delete", name: "db" });
  },
  "a VM is created with its disk, which stays with it": (log) => {
    const { node: _, ...homeless } = restored;
    log.run(homeless, { ...restored, spec: { ...restored.spec, diskMib: 0 } }, restored, restored);
    log.run({ kind: "vm-migrate", name: "restored", to: "n3" }, { kind: "vm-start", name: "restored" });
    log.lose("n2");
    log.run({ kind: "vm-reassign", name: "restored", uuid: "r", from: "n2", generation: 2 });
    log.run({ kind: "vm-delete", name: "restored" });
  },
  "violations in traces are reported, some twice": (log) => {
    const violation = { kind: "trace-violation", node: "n1", seq: 7, law: "OneLeaderPerTerm", detail: "n1 leads" };
    log.run(violation, violation, { ...violation, seq: 8 }, { ...violation, node: "n2" });
    log.run({ ...violation, seq: 0 }, { ...violation, law: "" });
  },
  "an image boots from its disk, and a VM has settings for its first boot": (log) => {
    const blob = { sha256: "1".repeat(64), bytes: 50 * 1024 * 1024 };
    const boot = { firmware: "bios", machine: "pc-q35-7.2" };
    const add = { kind: "image-add", name: "cloud", digest: "2".repeat(64), node: "n1" };
    const manifests = [{ disk: blob }, { boot }, { disk: blob, boot, cmdline: "quiet" }, { disk: blob, boot }];
    log.run(...manifests.map((manifest) => ({ ...add, manifest })));
    const spec = { name: "cloud", driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 0, image: "cloud" };
    const settings = [
      { hostname: "-", sshKeys: [] },
      { userData: "" },
      { networkConfig: "version: 2", userData: "#cloud-config", sshKeys: ["ssh-rsa AAAA"], hostname: "db.example" },
      { passwordHash: "plain" },
      { metaData: "[]" },
      { metaData: '{"zone":"a"}', hostname: "db" },
      { passwordHash: `$2y$10$${"a".repeat(53)}` },
    ];
    const create = { kind: "vm-create", start: true };
    log.run(...settings.map((cloudInit, at) => ({ ...create, uuid: `c${at}`, spec: { ...spec, cloudInit } })));
    log.run({ ...create, uuid: "d", spec: { ...spec, name: "late", bootDeadlineMs: 1_000 } });
    const next = { ...add, digest: "3".repeat(64), manifest: { disk: blob, boot } };
    log.run(next, { ...next, isNewVersion: true }, { ...add, manifest: next.manifest, isNewVersion: true });
  },
  "a VM boots from an ISO image, then from its own disk": (log) => {
    const iso = { sha256: "1".repeat(64), bytes: 50 * 1024 * 1024 };
    const boot = { firmware: "uefi", machine: "pc-q35-7.2" };
    const add = { kind: "image-add", name: "installer", digest: "2".repeat(64), node: "n1" };
    const manifests = [{ iso }, { iso, disk: iso, boot }, { iso, boot }];
    log.run(...manifests.map((manifest) => ({ ...add, manifest })));
    const create = { kind: "vm-create", start: false };
    const spec = { name: "box", driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 10, image: "installer" };
    log.run({ ...create, uuid: "b", spec }, { ...create, uuid: "l", spec: { ...spec, name: "live", diskMib: 0 } });
    for (const name of ["db", "live", "box", "box"]) log.run({ kind: "vm-set", name, eject: true });
    log.run({ kind: "image-remove", name: "installer", force: false });
    const own = { ...spec, name: "own", image: "default", boot, description: "from another cluster" };
    const folders = [{ name: "data", path: "/srv/data" }];
    const uses = { ...own, name: "uses", folders };
    const devices = ["0000:01:00.0"];
    log.run(
      { ...create, uuid: "u", spec: { ...uses, devices } },
      { ...create, uuid: "v", spec: { ...uses, devices: ["1"] } },
    );
    log.run({ ...create, uuid: "w", spec: { ...spec, name: "w", image: "default", folders } });
    log.run({ ...create, uuid: "o", spec: own }, { ...create, uuid: "p", spec: { ...own, name: "p", diskMib: 0 } });
  },
  "a VM gets other settings and another name": (log) => {
    const set = { kind: "vm-set", name: "db" };
    const rename = { kind: "vm-rename", name: "db", newName: "data" };
    log.run({ ...set, cpus: 2 }, set, { ...set, name: "none" }, { ...set, cpus: 0 }, { ...set, labels: ["app=db"] });
    log.made("n1");
    log.report("n1", "running");
    for (const change of [
      { cpus: 2 },
      { memoryMib: 50 },
      { cpus: 9 },
      { labels: [] },
      { diskMib: 200 },
      { diskMib: 1 },
    ])
      log.run({ ...set, ...change });
    log.run({ ...set, restart: { when: "always", limit: 0, backoffMs: 1_000 } }, rename);
    log.run({ kind: "vm-carry", name: "db", to: "n2", disk: true }, { kind: "vm-restart", name: "db", force: false });
    log.generation += 1;
    log.report("n1", "running");
    log.migrate("n1", "n2");
    log.run(set, rename);
    log.copied("n2");
    log.switch();
    log.report("n2", "running");
    log.run({ kind: "vm-stop", name: "db", force: false });
    log.generation += 1;
    log.report("n2", "stopped");
    log.run({ ...set, memoryMib: 300 }, { ...rename, newName: "db" }, rename, { kind: "vm-start", name: "data" });
  },
  "a VM has several disks": (log) => {
    const disk = { name: "data", diskMib: 50 };
    const add = { kind: "volume-add", name: "db", disk };
    log.run({ ...add, name: "none" }, add, add, { ...add, disk: { name: "big", diskMib: 5_000 } });
    log.made("n1");
    log.report("n1", "running");
    log.run({ ...add, disk: { name: "logs", diskMib: 10 } }, { kind: "volume-grow", name: "db", diskMib: 500 });
    for (const it of ["logs", "data", "none"]) log.run({ kind: "volume-grow", name: "db", disk: it, diskMib: 60 });
    log.run({ kind: "vm-carry", name: "db", to: "n2", disk: true });
    log.migrate("n1", "n2");
    log.copied("n2");
    log.switch();
    const create = { kind: "vm-create", start: true };
    const spec = { name: "two", driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 0, image: "default" };
    const disks = [{ ...disk, offsetMib: 0 }];
    log.run({ ...create, uuid: "t", spec, volumes: [disk, { name: "logs", diskMib: 10 }] });
    log.run({ ...create, uuid: "b", spec: { ...spec, name: "bad", disks } });
    log.run({ ...create, uuid: "g", spec: { ...spec, name: "good", disks, diskMib: 50 } });
  },
  "VMs on bridges have addresses of their own, which guests report, and move with their memory": (log) => {
    for (const node of ["n1", "n2"])
      log.run({
        kind: "worker-register",
        node,
        name: node,
        cpus: 4,
        memoryMib: 1_000,
        diskMib: 1_000,
        drivers: ["qemu"],
        bridges: ["br0"],
      });
    const spec = { name: "a", driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 0, image: "default" };
    const create = { kind: "vm-create", start: true };
    const network = { bridge: "br0", address: "10.0.0.5/24" };
    const nic = {
      bridge: "br0",
      vlan: 7,
      mac: "52:54:00:aa:bb:cc",
      addresses: ["10.0.0.5/24"],
      gateways: ["10.0.0.1"],
    };
    log.run({ ...create, uuid: "a", node: "n1", spec: { ...spec, network } });
    log.run({
      ...create,
      uuid: "b",
      spec: { ...spec, name: "b", nics: [{ bridge: "br0", addresses: ["10.0.0.5/16"] }] },
    });
    for (const [at, nics] of [[{}, nic], [nic], [{}, {}], []].entries())
      log.run({ ...create, uuid: `c${at}`, spec: { ...spec, name: `c${at}`, nics } });
    const about = { name: "a", uuid: "a", node: "n1", generation: 1 };
    const report = { kind: "address-report", ...about, addresses: ["10.0.0.6", "fd00::6"] };
    log.run(report, { kind: "vm-report", ...about, observed: "running", exit: null, failure: null });
    log.run(report, report, { ...report, addresses: [] }, { ...report, addresses: ["x"] }, report);
    log.run({ kind: "vm-carry", name: "a", to: "n2", disk: true });
    log.recordMove();
    log.run({ kind: "vm-hand-over", ...about, node: "n2", move: log.move });
  },
  "a disk grows, while there is room": (log) => {
    const sizes = [100, 50, 200, 2_000];
    log.run(...sizes.map((diskMib) => ({ kind: "volume-grow", name: "db", diskMib })));
    log.run({ kind: "volume-grow", name: "none", diskMib: 1 }, { kind: "volume-grow", name: "db", diskMib: 0 });
    log.made("n1");
    log.report("n1", "running");
    log.run({ kind: "volume-grow", name: "db", diskMib: 300 });
    log.run({ kind: "vm-migrate", name: "db", to: "n2" }, { kind: "volume-grow", name: "db", diskMib: 400 });
  },
  "a disk moves with a running VM, or stays": (log) => {
    log.made("n1");
    log.report("n1", "running");
    log.run({ kind: "vm-carry", name: "db", to: "n2" });
    for (const isKept of [true, false]) {
      log.run({ kind: "vm-carry", name: "db", to: "n2", disk: true });
      log.recordMove();
      log.handOver("n2");
      log.copied("n3");
      log.copied("n2");
      if (isKept) log.run({ kind: "vm-keep", name: "db", uuid: "u", move: log.move, reason: "the target is gone" });
      log.handOver("n2");
    }
    log.generation += 1;
    log.report("n2", "running");
    log.about("volume-forget", "n1");
  },
  "a worker fails with the disk, which is given up": (log) => {
    log.made("n1");
    log.report("n1", "running");
    log.migrate("n1", "n2");
    log.copied("n2");
    log.switch();
    log.run({ kind: "volume-give-up", name: "db" }, { kind: "volume-give-up", name: "none" });
    log.lose("n2");
    log.reassign("n2");
    log.generation -= 1;
    log.run({ kind: "volume-give-up", name: "db" });
    log.about("volume-forget", "n1");
    log.reassign("n2");
    log.report("n1", "running");
    log.run({ kind: "vm-migrate", name: "db", to: "n2" });
    log.run({ kind: "vm-delete", name: "db" });
    log.generation += 1;
    log.lose("n1");
    log.reassign("n1");
  },
};

const restored = {
  kind: "vm-create",
  uuid: "r",
  start: false,
  node: "n2",
  hasDisk: true,
  spec: { name: "restored", driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 100, image: "default" },
} as const;

/** Logs about keys and certificate authorities, of a node that joins with its key and is removed. */
const credentialCommands = (): readonly object[] => {
  const [first, second, third] = ["1", "2", "3"].map((digit) => digit.repeat(64));
  const authority = { kind: "authority-add", certificate: "AA==", sealedKey: "AAAA" };
  const token = { tokenId: "t1", sha256: first, name: "n2" };
  const use = { ...token, kind: "token-use", node: "n2" };
  return [
    { ...authority, pin: first, after: second },
    { ...authority, pin: first, after: null },
    { ...authority, pin: first, after: null },
    { ...authority, pin: second, after: null },
    { kind: "authority-remove", pin: first },
    { ...authority, pin: second, after: first },
    ...[first, first, second].map((pin) => ({ kind: "authority-remove", pin })),
    ...[first, first, second].map((publicKey) => ({ kind: "credential-set", subject: "node/n1", publicKey })),
    { ...token, kind: "token-create", ttlMs: 5_000 },
    ...[first, first, third].map((publicKey) => ({ ...use, publicKey })),
    { ...use, node: "n1", publicKey: third },
    { kind: "credential-set", subject: "anna", publicKey: first },
  ];
};

/** A log about users, who get tokens, log in, change their roles and are removed. */
const userCommands = (): readonly object[] => {
  const [first, second, third] = ["1", "2", "3"].map((digit) => digit.repeat(64));
  const add = { kind: "user-add", name: "anna", role: "viewer", sha256: first, ttlMs: 5_000 };
  const login = { kind: "user-login", name: "anna", sha256: first, publicKey: second };
  return [
    login,
    add,
    add,
    { ...add, name: "ben", ttlMs: 1 },
    { ...add, name: "eve", role: "root" },
    { ...login, sha256: second },
    login,
    login,
    { ...login, publicKey: third },
    { ...login, name: "ben" },
    ...[second, third].map((sha256) => ({ kind: "user-token", name: "anna", sha256, ttlMs: 5_000 })),
    ...[second, third].map((sha256) => ({ ...login, sha256, publicKey: third })),
    ...["viewer", "admin"].map((role) => ({ kind: "user-role", name: "anna", role })),
    ...["anna", "anna"].map((name) => ({ kind: "user-remove", name })),
    login,
    add,
  ];
};

/** Requests of users, administrators and nodes, of which some are refused or have no event of their own. */
const requests = (): readonly Envelope[] => {
  const [first, second] = ["1", "2"].map((digit) => digit.repeat(64));
  const add = { kind: "user-add", name: "anna", role: "admin", sha256: first, ttlMs: 5_000 };
  const token = { kind: "user-token", name: "anna", sha256: second, ttlMs: 5_000 };
  const access = { kind: "access", what: "vm-exec", subject: "web", node: "n1" };
  const remove = { kind: "user-remove", name: "anna" };
  // The second entry adds the user.
  const sent: readonly (readonly [client: string, command: object])[] = [
    ...[add, token, access, remove].map((command) => ["a", command] as const),
    ...[add, token, access, remove, access].map((command) => ["u2:a", command] as const),
    ...[add, token, access].map((command) => ["node:a", command] as const),
    ...[add, { kind: "kv-put", key: "/a", value: "1" }, { kind: "kv-delete", key: "/b" }].map(
      (command) => ["u0:u2:a", command] as const,
    ),
  ];
  return sent.map(([client, command], at) => {
    return { client, sequence: at + 1, acknowledged: 1, command: command as Command };
  });
};

export function diskLogsAt(level: number): readonly (readonly Step[])[] {
  const disks = Object.entries(scenarios).map(([title, write]): readonly Step[] => {
    const log = new LogWriter({ encodeEnvelope, decodeEnvelope });
    log.run({ kind: "cluster-init", clusterId: "cluster-1", level });
    write(new DiskLog(log));
    return [{ step: "log", title }, ...log.steps];
  });
  const logOf = (title: string, commands: readonly object[]): readonly Step[] => {
    const log = new LogWriter({ encodeEnvelope, decodeEnvelope });
    log.run({ kind: "cluster-init", clusterId: "cluster-1", level });
    log.run(...(commands as readonly Command[]));
    return [{ step: "log", title }, ...log.steps];
  };
  const requestLog = (): readonly Step[] => {
    const log = new LogWriter({ encodeEnvelope, decodeEnvelope });
    log.run({ kind: "cluster-init", clusterId: "cluster-1", level });
    for (const envelope of requests()) log.send(envelope);
    return [{ step: "log", title: "events name who caused them" }, ...log.steps];
  };
  return [
    ...logsAt(level),
    ...disks,
    logOf("nodes get keys, and an authority follows another", credentialCommands()),
    logOf("users get keys and roles", userCommands()),
    requestLog(),
  ];
}

function player(level: number): GoldenPlayer {
  return new GoldenPlayer({ ...machine, apply: (state, entry) => machine.apply(state, entry, level) });
}

/** `former` and `log`: a log of `diskLogsAt(level - 1)` and the same one of `diskLogsAt(level)`. */
export function playRaised(former: readonly Step[], log: readonly Step[], level: number): ThirdLevelLog {
  const beginning = player(level);
  const raised = player(level);
  let steps = "";
  for (const step of log) {
    beginning.play(step);
    steps += digest(beginning.state).slice(0, digits);
  }
  for (const step of raisedInMiddle(former, level)) raised.play(step);
  return { steps, digest: digest(beginning.state), raised: digest(raised.state) };
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  const third = diskLogsAt(3);
  writeLines(
    fourthLevelLog,
    diskLogsAt(4).map((log, index) => playRaised(third[index] ?? [], log, 4)),
  );
}
