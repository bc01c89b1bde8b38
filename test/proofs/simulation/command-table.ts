/** The table of the commands of operators and the states of a VM. `command-case.ts` plays one cell. */

import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import type { Name, VmRecord, VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { isExpired } from "../../../src/core/state-machine/decisions/failover/lease.ts";
import { staysAtWorker } from "../../../src/core/state-machine/decisions/disks/local-volume.ts";
import type { Cast, Play } from "./command-case.ts";

export const name = "db" as Name;
export const uuid = "uuid-of-db";
const [image, iso] = ["debian", "installer"] as [Name, Name];

const blob = { sha256: "1".repeat(64), bytes: 32 * 1024 * 1024 };
const boot = { firmware: "bios", machine: "pc-q35-7.2" } as const;

export function images({ owner }: Cast): readonly Command[] {
  return [
    { kind: "image-add", name: image, digest: "a".repeat(64), manifest: { disk: blob, boot }, node: owner.id },
    { kind: "image-add", name: iso, digest: "b".repeat(64), manifest: { iso: blob, boot }, node: owner.id },
  ];
}

/** A worker has 16 CPUs, so two of these VMs do not fit on one. */
const base = { name, driver: "qemu", cpus: 10, memoryMib: 256, diskMib: 0, image: "default" as Name } as const;

/** The state fills in what an image needs, so the record of such a VM differs from its command. */
export const kinds: Readonly<Record<string, VmSpec>> = {
  "without a disk": base,
  "of a disk image, bound": { ...base, image, diskMib: 64, failover: "never" },
  "of an ISO image": { ...base, image: iso, diskMib: 64 },
  "without a disk, bound": { ...base, failover: "never" },
};

function other(vm: string, node: string, more: Partial<VmSpec> = {}): Command {
  return { kind: "vm-create", spec: { ...base, name: vm as Name, ...more }, uuid: `uuid-of-${vm}`, start: true, node };
}

const preemptor = ({ owner }: Cast): Command => other("urgent", owner.id, { priority: 9, preempt: true });
const restart = { when: "always", limit: 0, backoffMs: 2_500 } as const;
const health = { probe: { kind: "tcp", port: 80 }, intervalMs: 500, timeoutMs: 100, threshold: 3 } as const;
const otherMachine = {
  cpus: 3,
  publish: [{ protocol: "tcp", address: "127.0.0.1", port: 8_080, guestPort: 80 }],
} as const;

type Variants = (cast: Cast) => Readonly<Record<string, Command | "assert-off">>;

const byCluster = "only daemons submit it";
const notAboutVms = "it does not concern VMs";
const row = (why: string, ...commands: string[]) => Object.fromEntries(commands.map((kind) => [kind, why]));

/** Every kind of command has a row: what operators can ask for, or why they cannot. */
export const commands: Readonly<Record<string, Variants | string>> = {
  "vm-create": (cast) => ({
    "of the same name": other(name, cast.owner.id),
    "beside it": other("small", cast.owner.id, { cpus: 1 }),
    "that preempts it": preemptor(cast),
  }),
  "vm-start": () => ({ "": { kind: "vm-start", name } }),
  "vm-stop": () => ({
    "": { kind: "vm-stop", name, force: false },
    "by force": { kind: "vm-stop", name, force: true },
  }),
  "vm-pause": () => ({ "": { kind: "vm-pause", name } }),
  "vm-resume": () => ({ "": { kind: "vm-resume", name } }),
  "vm-restart": () => ({ "": { kind: "vm-restart", name, force: false } }),
  "vm-delete": () => ({ "": { kind: "vm-delete", name } }),
  "vm-set": () => ({
    larger: { kind: "vm-set", name, cpus: 11, memoryMib: 512 },
    smaller: { kind: "vm-set", name, cpus: 2, memoryMib: 128 },
    "larger and smaller": { kind: "vm-set", name, cpus: 2, memoryMib: 512 },
    "first size": { kind: "vm-set", name, cpus: base.cpus, memoryMib: base.memoryMib },
    "labels and disk": { kind: "vm-set", name, labels: ["app=db"], diskMib: 128 },
    "restart always": { kind: "vm-set", name, restart },
    "restart never": { kind: "vm-set", name, restart: { ...restart, when: "never" } },
    "failover never": { kind: "vm-set", name, settings: { failover: "never" } },
    "failover lease": { kind: "vm-set", name, settings: { failover: "lease" } },
    eject: { kind: "vm-set", name, eject: true },
    "priority and deadlines": {
      kind: "vm-set",
      name,
      settings: { priority: 20, startWithinMs: 4_000, bootDeadlineMs: 3_500 },
    },
    "no priority": { kind: "vm-set", name, settings: { priority: null, preempt: null } },
    "machine, health check and disks": {
      kind: "vm-set",
      name,
      settings: { ...otherMachine, health },
      volumes: [
        { name: "root", diskMib: 96 },
        { name: "more", diskMib: 8 },
      ],
    },
  }),
  "vm-rename": () => ({ "": { kind: "vm-rename", name, newName: "data" as Name } }),
  "vm-migrate": ({ target }) => ({ "": { kind: "vm-migrate", name, to: target.id } }),
  "vm-carry": ({ target }) => ({ "": { kind: "vm-carry", name, to: target.id, disk: true } }),
  "volume-add": () => ({ "": { kind: "volume-add", name, disk: { name: "logs", diskMib: 8 } } }),
  "volume-attach": () => ({
    attach: { kind: "volume-attach", name, disk: "spare", isAttached: true },
    detach: { kind: "volume-attach", name, disk: "data", isAttached: false },
  }),
  "volume-delete": () => ({ "": { kind: "volume-delete", name, disk: "spare" } }),
  "volume-grow": () => ({ "": { kind: "volume-grow", name, disk: "data", diskMib: 16 } }),
  "volume-give-up": () => ({ "": { kind: "volume-give-up", name } }),
  "volume-forget": ({ target }) => ({ "": { kind: "volume-forget", uuid, node: target.id } }),
  "worker-register": ({ owner: { id: node, member } }) => ({
    smaller: {
      kind: "worker-register",
      node,
      name: member.name as Name,
      cpus: 12,
      memoryMib: 300,
      diskMib: 4_096,
      drivers: ["process", "qemu"],
    },
  }),
  "worker-admin": ({ owner, target }) => ({
    "drain its worker": { kind: "worker-admin", node: owner.id, admin: "draining" },
    "drain its worker live": { kind: "worker-admin", node: owner.id, admin: "draining", live: true },
    "drain the target": { kind: "worker-admin", node: target.id, admin: "draining" },
  }),
  "worker-remove": ({ owner, target }) => ({
    "its worker": { kind: "worker-remove", node: owner.id },
    "the target": { kind: "worker-remove", node: target.id },
  }),
  "worker-leave": ({ target }) => ({ "": { kind: "worker-leave", nodes: [target.id] } }),
  "lease-expire": () => ({ asserted: "assert-off" }),
  "lease-off": ({ owner: { id: node }, state }) => ({
    "": { kind: "lease-off", node, epoch: state().leases.get(node)!.epoch, asserted: "ada: powered off" },
  }),
  "image-add": ({ owner }) => ({
    "new version": {
      kind: "image-add",
      name: image,
      digest: "c".repeat(64),
      manifest: { disk: blob, boot, memoryMib: 512 },
      node: owner.id,
      isNewVersion: true,
    },
  }),
  "image-remove": () => ({ "": { kind: "image-remove", name: image, force: true } }),
  ...row(byCluster, "vm-switch", "vm-hand-over", "vm-keep", "vm-rollback", "vm-preempt", "vm-admit", "vm-retry"),
  ...row(byCluster, "vm-reassign", "vm-report", "health-report", "steady-report", "address-report", "lease-acquire"),
  ...row(byCluster, "volume-made", "volume-copied", "volume-found", "volume-dropped", "image-hold", "access"),
  ...row(byCluster, "stop-report", "survivor-report", "volume-place", "volume-in-sync", "volume-exclude"),
  ...row(byCluster, "volume-swap", "volume-withdraw", "access-report", "freeze-report"),
  ...row(
    byCluster,
    "volume-damage",
    "volume-replace",
    "volume-stamp",
    "volume-layout",
    "former-disks",
    "former-joined",
  ),
  ...row("it concerns only the workers of a former epoch", "former-dead", "former-settle"),
  ...row("it changes only the list of damage, and a mark of a copy", "volume-acknowledge"),
  ...row(byCluster, "worker-report", "return-give-up", "worker-shutdown", "maintenance-step", "maintenance-fail"),
  ...row(byCluster, "shared-draft", "shared-use", "shared-leave", "shared-replace", "shared-replaced", "shared-drop"),
  ...row(byCluster, "shared-deleted", "writer-fence", "writer-admit", "writer-end", "writer-found"),
  ...row("it changes no VM, and is refused if one needs the pool", "pool-set", "pool-remove", "pool-confirm"),
  ...row(byCluster, "shared-layout", "shutdown-step", "boot-report"),
  ...row("it changes no VM; the leader follows it with vm-stop or vm-start", "cluster-shutdown", "cluster-startup"),
  ...row("it changes no VM; the drains that follow are those of worker-admin", "maintenance-begin", "maintenance-stop"),
  ...row(notAboutVms, "kv-put", "kv-put-if-absent", "kv-cas", "kv-delete", "kv-batch", "voters-set"),
  ...row(notAboutVms, "validation-begin", "validation-renew", "validation-end", "validation-clear"),
  ...row("it is refused for every VM but a test guest", "validation-fence", "validation-measure"),
  ...row(notAboutVms, "tree-limit", "region-prefer", "failover-set", "freeze-set", "terms-set"),
  ...row(notAboutVms, "guest-access", "node-addresses", "data-addresses", "data-report"),
  ...row(notAboutVms, "cluster-init", "cluster-level", "token-create", "token-use"),
  ...row(notAboutVms, "backup-schedule", "backup-remove", "backup-run", "backup-advance", "backup-report"),
  ...row(notAboutVms, "backup-forget"),
  ...row(notAboutVms, "authority-add", "authority-remove", "credential-set"),
  ...row(notAboutVms, "user-add", "user-token", "user-login", "user-role", "user-remove"),
  ...row(notAboutVms, "api-token-create", "api-token-revoke", "factor-reset", "factor-seal"),
  ...row(notAboutVms, "shards-set", "shard-prefer", "shard-retire", "shard-recover", "shard-plan", "shard-move"),
  ...row(notAboutVms, "shard-found", "shard-open", "shard-settle", "shard-part", "shard-drop"),
  ...row(notAboutVms, "batch-begin", "batch-lock", "batch-decide", "batch-finish", "batch-end"),
  ...row(
    notAboutVms,
    "web-set",
    "web-authority",
    "web-password",
    "web-login",
    "web-oidc-login",
    "web-move",
    "web-logout",
  ),
  ...row(notAboutVms, "access-refused", "access-outcome"),
  ...row(notAboutVms, "network-create", "network-delete"),
  ...row(notAboutVms, "notify-set", "notify-remove", "notify-report", "notify-result"),
  ...row(notAboutVms, "project-create", "project-set", "project-delete"),
  ...row(notAboutVms, "check-set", "trace-use", "trace-checkpoint", "trace-violation", "trace-acknowledge"),
};

export interface VmState {
  /** The kinds of VMs that can be in this state; by default the first two. */
  readonly kinds?: readonly string[];
  /** Creates the VM and brings it into the state. */
  readonly reach: (cast: Cast) => Play;
  readonly holds: (vm: VmRecord, cast: Cast) => boolean;
  /** The state does not outlast a restart of the VM's daemon, or the daemon is away. */
  readonly isFleeting?: true;
}

const isAnswered = (vm: VmRecord): boolean => vm.observedGeneration === vm.generation;
const is = (desired: string, observed: string) => (vm: VmRecord) =>
  vm.desired === desired && vm.observed === observed && isAnswered(vm);
const isRunning = is("running", "running");
const isAskedTo = (desired: string) => (vm: VmRecord) => vm.desired === desired && !isAnswered(vm);

function* create(cast: Cast, more: Partial<VmSpec> = {}, start = true): Play {
  const spec = { ...cast.spec, ...more };
  const volumes = spec.diskMib === 0 ? [] : ["spare", "data"].map((disk) => ({ name: disk, diskMib: 8 }));
  const disks = volumes.length === 0 ? {} : { volumes };
  yield* cast.give({ kind: "vm-create", spec, uuid, start, node: cast.owner.id, ...disks });
  if (volumes.length > 0) yield* cast.give({ kind: "volume-attach", name, disk: "spare", isAttached: false });
}

/** Starts the VM, then injects a fault, then gives commands. */
function running(then: (cast: Cast) => readonly Command[] | void = () => {}, more: Partial<VmSpec> = {}) {
  return function* (cast: Cast): Play {
    yield* create(cast, more);
    yield* cast.until(isRunning);
    for (const command of then(cast) ?? []) yield* cast.give(command);
  };
}

const hangingStop = (commandsOf: (cast: Cast) => readonly Command[]) => (cast: Cast) => {
  cast.owner.host.trouble.stop = "hangs";
  return commandsOf(cast);
};

const fullWorkers = ({ leader, target }: Cast): readonly Command[] =>
  [leader, target].map(({ id, member }) => other(`on-${member.name}`, id, { priority: 9 }));

const [diskless, withDisk, withIso, bound] = Object.keys(kinds) as [string, string, string, string];

export const states: Readonly<Record<string, VmState>> = {
  "never started": {
    kinds: [diskless, withDisk, withIso],
    reach: (cast) => create(cast, {}, false),
    holds: is("stopped", "pending"),
  },
  starting: {
    *reach(cast) {
      cast.owner.host.trouble.start = "hangs";
      yield* create(cast, cast.spec.diskMib === 0 ? { startWithinMs: 3_000 } : { bootDeadlineMs: 3_000 });
    },
    holds: is("running", "starting"),
  },
  running: { reach: running(), holds: isRunning },
  "running until it gets another size": {
    reach: running(() => [{ kind: "vm-set", name, cpus: 12, memoryMib: 128 }]),
    holds: (vm) => vm.next !== undefined,
  },
  "running until it gets another machine": {
    kinds: [withDisk],
    reach: running(() => [{ kind: "vm-set", name, settings: { ...otherMachine, clock: "local" } }]),
    holds: (vm) => vm.next?.settings !== undefined,
  },
  restarting: {
    reach: running(
      hangingStop(() => [
        { kind: "vm-set", name, cpus: 4 },
        { kind: "vm-restart", name, force: false },
      ]),
    ),
    holds: isAskedTo("running"),
  },
  paused: { reach: running(() => [{ kind: "vm-pause", name }]), holds: is("paused", "paused") },
  stopping: {
    reach: running(hangingStop(() => [{ kind: "vm-stop", name, force: false }])),
    holds: isAskedTo("stopped"),
  },
  stopped: {
    kinds: [diskless, withDisk, withIso],
    reach: running(() => [{ kind: "vm-stop", name, force: true }]),
    holds: is("stopped", "stopped"),
  },
  failed: { reach: running(({ owner }) => owner.host.end(uuid, "crash")), holds: is("running", "failed") },
  "failed until its restart": {
    reach: running(({ owner }) => owner.host.end(uuid, "crash"), { restart }),
    holds: is("running", "failed"),
  },
  rebooting: {
    reach: running(({ owner }) => owner.host.end(uuid, "guest-reset")),
    holds: (vm) => vm.observed === "pending" && vm.generation === 2,
    isFleeting: true,
  },
  "being deleted": {
    reach: running(({ owner }) => (owner.pause(), [{ kind: "vm-delete", name }])),
    holds: isAskedTo("deleted"),
    isFleeting: true,
  },
  "waiting for a preemption": {
    *reach(cast) {
      yield* cast.give(other("lazy", cast.owner.id));
      yield* cast.until(isRunning, "lazy");
      cast.owner.host.trouble.stop = "hangs";
      yield* create(cast, { priority: 5, preempt: true });
    },
    holds: (vm) => vm.waiting !== undefined,
  },
  "being preempted": {
    reach: running(hangingStop((cast) => [preemptor(cast)])),
    holds: (vm) => vm.migration?.preemptedBy !== undefined && !isAnswered(vm),
  },
  preempted: {
    kinds: [diskless, withDisk, bound],
    reach: running((cast) => [...fullWorkers(cast), preemptor(cast)]),
    holds: (vm) => (!staysAtWorker(vm) ? vm.waiting !== undefined : is("stopped", "stopped")(vm)),
  },
  "stopping for a move": {
    reach: running(hangingStop(({ target }) => [{ kind: "vm-migrate", name, to: target.id }])),
    holds: (vm) => vm.migration !== undefined && !isAnswered(vm),
  },
  "moving with its disk": {
    kinds: [withDisk],
    reach: running(({ target }) => (target.pause(), [{ kind: "vm-migrate", name, to: target.id }])),
    holds: (vm) => vm.migration?.disk?.state === "copying" && isAnswered(vm),
  },
  "moving with its memory": {
    reach: running(({ owner, target }) => {
      owner.host.trouble.send = "hangs";
      return [{ kind: "vm-carry", name, to: target.id, disk: true }];
    }),
    holds: (vm, { target }) => vm.migration?.live === true && target.host.processes.has(uuid),
    isFleeting: true,
  },
  "just handed over": {
    reach: running(({ target }) => [{ kind: "vm-carry", name, to: target.id, disk: true }]),
    holds: (vm) => vm.carriedTo === vm.generation && !isAnswered(vm),
    isFleeting: true,
  },
  "back from a move": {
    kinds: [withDisk],
    *reach(cast) {
      yield* running(({ target }) => [{ kind: "vm-migrate", name, to: target.id }])(cast);
      yield* cast.until((vm) => isRunning(vm) && vm.owner === cast.target.id);
      yield* cast.give({ kind: "vm-migrate", name, to: cast.owner.id });
    },
    holds: (vm, { owner }) => isRunning(vm) && vm.owner === owner.id,
  },
  "ended with its lease, unknown to the leader": {
    kinds: [diskless, withIso],
    reach: running(({ owner }) => owner.pause()),
    holds: (_, { owner }) => owner.host.running().length === 0,
    isFleeting: true,
  },
  "running on a worker without a lease": {
    kinds: [withDisk],
    reach: running(({ owner }) => owner.crash("kept")),
    holds: (vm, { state }) => isExpired(state(), vm.owner),
    isFleeting: true,
  },
  "said to be off": {
    kinds: [withDisk],
    *reach(cast) {
      const { owner, state } = cast;
      yield* running(() => owner.crash("torn"))(cast);
      yield* cast.until(() => isExpired(state(), owner.id));
      yield* cast.give({
        kind: "lease-off",
        node: owner.id,
        epoch: state().leases.get(owner.id)!.epoch,
        asserted: "ada",
      });
    },
    holds: () => true,
    isFleeting: true,
  },
  expired: {
    kinds: [diskless, withDisk, withIso, bound],
    reach: running((cast) => (cast.owner.crash("torn"), fullWorkers(cast))),
    holds: (vm, { state }) => isExpired(state(), vm.owner),
    isFleeting: true,
  },
};
