/** Random entries of all kinds. They refer to objects in the state, so that most of them have an effect. */

import type { FormerCommand } from "../../src/core/state-machine/model/disks/former-record.ts";
import type {
  AccessCommand,
  RefusedAccess,
  AddressReport,
  Command,
  Envelope,
  VolumeCommand,
} from "../../src/core/state-machine/model/commands.ts";
import type { CredentialCommand, UserCommand } from "../../src/core/state-machine/model/access/credential-record.ts";
import type {
  DriverName,
  HealthCheck,
  Name,
  PlacementPolicy,
  VmRecord,
  VmSpec,
} from "../../src/core/state-machine/model/records.ts";
import type { MaintenanceCommand } from "../../src/core/state-machine/model/cluster/round-record.ts";
import type { ViolationCommand } from "../../src/core/state-machine/model/cluster/violation-record.ts";
import type { ReplicatedState } from "../../src/core/state-machine/state/state.ts";
import type { Chance } from "../../src/sim/world/chance.ts";

/** The commands of the first release, whose program applies these steps. */
type LaterCommand =
  | Extract<Command, { kind: `backup-${string}` | `shard${string}` | `batch-${string}` | `notify-${string}` }>
  | Extract<Command, { kind: `web-${string}` }>
  | AccessCommand
  | RefusedAccess
  | Extract<
      Command,
      { kind: "worker-report" | "lease-off" | "survivor-report" | `project-${string}` | `network-${string}` }
    >
  | VolumeCommand
  | CredentialCommand
  | UserCommand
  | ViolationCommand
  | AddressReport
  | FormerCommand
  | Extract<Command, { kind: `pool-${string}` | `shared-${string}` | `writer-${string}` }>
  | Extract<Command, { kind: "vm-set" | "vm-rename" | "worker-leave" | "volume-damage" | "volume-acknowledge" }>;
type CommandKind = Exclude<
  Command["kind"],
  | "cluster-level"
  | "failover-set"
  | "freeze-set"
  | "terms-set"
  | "stop-report"
  | "access-report"
  | "freeze-report"
  | "access-outcome"
  | "guest-access"
  | "node-addresses"
  | `data-${string}`
  | `validation-${string}`
  | (LaterCommand | MaintenanceCommand)["kind"]
>;
type Draw = (state: ReplicatedState, chance: Chance) => Command;

const nodes = ["n1", "n2", "n3"];
const vmNames = ["a", "b", "c", "d", "e"];
const names = [...vmNames, "service/s", "service/u", "task/t", "task/u", "task/v"] as Name[];
const keys = ["/a", "/a/b", "/é", "/z"];
const values = ["", "1", '"\\\n', "日本😀", "a value that is long enough to be read later than its entry, as most are"];
const hashes = ["0".repeat(64), "1".repeat(64)];
const labelLists = [[], ["app=a"], ["zone=z", "app=b"], ["zone=y"]];

/** Returns the fields with a certain probability, otherwise none. */
function maybe<V extends object>(chance: Chance, probability: number, fields: () => V): Partial<V> {
  return chance.happens(probability) ? fields() : {};
}

function drawPolicy(chance: Chance): PlacementPolicy {
  const labels = (): readonly string[] => chance.pick(labelLists);
  const strategy = chance.pick(["most-available", "bin-pack", "round-robin", "spread", "locality"] as const);
  return {
    strategy,
    ...(strategy === "spread" ? { label: "zone" } : strategy === "locality" ? { label: "zone=z" } : {}),
    ...maybe(chance, 0.2, () => ({ near: labels() })),
    ...maybe(chance, 0.2, () => ({ apart: labels() })),
    ...maybe(chance, 0.2, () => ({ preferNear: labels() })),
    ...maybe(chance, 0.2, () => ({ preferApart: labels() })),
  };
}

function drawHealth(chance: Chance): HealthCheck {
  const probe = chance.pick([
    { kind: "process" },
    { kind: "console", text: "ready" },
    { kind: "tcp", port: 80 },
    { kind: "http", port: 80, path: "/" },
    { kind: "exec", argv: ["true"] },
  ] as const);
  return { probe, intervalMs: 1_000, timeoutMs: 100, threshold: 3 };
}

function drawSpec(chance: Chance): VmSpec {
  const name = chance.pick(names);
  const isVm = vmNames.includes(name);
  const driver: DriverName = isVm ? chance.pick(["qemu", "qemu", "process", "runner"]) : "process";
  return {
    name,
    driver,
    cpus: chance.pick([1, 1, 2, 4]),
    memoryMib: chance.pick([100, 300, 500]),
    diskMib: isVm ? chance.pick([0, 0, 100]) : 0,
    image: chance.pick(["default", "default", "web"]) as Name,
    ...(isVm ? {} : { run: { argv: ["sleep", "1"], ...maybe(chance, 0.3, () => ({ env: ["A=b"], cwd: "/" })) } }),
    ...(name.startsWith("task/") ? { timeoutMs: 1_000 } : {}),
    ...maybe(chance, 0.2, () => ({
      publish: [{ protocol: "tcp" as const, address: chance.pick(["0.0.0.0", "127.0.0.1"]), port: 80, guestPort: 80 }],
    })),
    ...maybe(chance, 0.4, () => ({
      restart: {
        when: chance.pick(["never", "on-failure", "always"] as const),
        limit: chance.pick([0, 1, 2]),
        backoffMs: 1_000,
      },
    })),
    ...maybe(chance, 0.1, () => ({ bootDeadlineMs: 200_000 })),
    ...maybe(chance, 0.2, () => ({ health: drawHealth(chance) })),
    ...maybe(chance, 0.4, () => ({ labels: chance.pick(labelLists) })),
    ...maybe(chance, 0.4, () => ({ place: drawPolicy(chance) })),
    ...maybe(chance, 0.1, () => ({
      network: { bridge: "br0", ...maybe(chance, 0.5, () => ({ address: "10.0.0.5/24", gateway: "10.0.0.1" })) },
    })),
    ...maybe(chance, 0.5, () => ({ priority: chance.below(4) })),
    ...maybe(chance, 0.5, () => ({ preempt: chance.happens(0.8) })),
    ...maybe(chance, 0.1, () => ({ startWithinMs: 400_000 })),
  };
}

/** Returns the uuid, owner and generation of a VM. They are usually correct. */
function aimed(
  vm: VmRecord | undefined,
  chance: Chance,
): { readonly uuid: string; readonly node: string; readonly generation: number } {
  const right = (value: string | undefined, other: string): string =>
    value === undefined || value === "" || chance.happens(0.03) ? other : value;
  const generation = vm === undefined || chance.happens(0.03) ? 1 + chance.below(4) : vm.generation;
  return { uuid: right(vm?.uuid, "x"), node: right(vm?.owner, chance.pick(nodes)), generation };
}

const draws: Readonly<Record<CommandKind, Draw>> = {
  "kv-put": (_, chance) => ({ kind: "kv-put", key: chance.pick(keys), value: chance.pick(values) }),
  "kv-put-if-absent": (_, chance) => ({ kind: "kv-put-if-absent", key: chance.pick(keys), value: chance.pick(values) }),
  "kv-cas": (_, chance) => {
    const expected = chance.happens(0.5) ? { ifVersion: chance.below(3) } : { ifValue: chance.pick(values) };
    return { kind: "kv-cas", key: chance.pick(keys), value: chance.pick(values), ...expected };
  },
  "kv-delete": (_, chance) => ({
    kind: "kv-delete",
    key: chance.pick(keys),
    ...maybe(chance, 0.5, () => ({ ifVersion: 1 + chance.below(2) })),
  }),
  "kv-batch": (state, chance) => {
    const operation = (): Command =>
      draws[chance.pick(["kv-put", "kv-put-if-absent", "kv-cas", "kv-delete"] as const)](state, chance);
    return { kind: "kv-batch", operations: Array.from({ length: 1 + chance.below(3) }, operation) } as Command;
  },
  "vm-create": (_, chance) => {
    const spec = drawSpec(chance);
    return {
      kind: "vm-create",
      spec,
      uuid: `${spec.name.replace("/", "-")}-${chance.below(4)}`,
      start: chance.happens(0.8),
      ...maybe(chance, 0.2, () => ({ node: chance.pick(nodes) })),
    };
  },
  "vm-start": (state, chance) => {
    const name = chance.pick(names);
    const { uuid, generation } = aimed(state.vms.get(name), chance);
    return { kind: "vm-start", name, ...maybe(chance, 0.3, () => ({ again: { uuid, generation, attempt: 1 } })) };
  },
  "vm-stop": (_, chance) => ({
    kind: "vm-stop",
    name: chance.pick(names),
    force: chance.happens(0.3),
    ...maybe(chance, 0.2, () => ({ graceMs: 1_000 })),
  }),
  "vm-pause": (_, chance) => ({ kind: "vm-pause", name: chance.pick(names) }),
  "vm-resume": (_, chance) => ({ kind: "vm-resume", name: chance.pick(names) }),
  "vm-restart": (_, chance) => ({ kind: "vm-restart", name: chance.pick(names), force: chance.happens(0.3) }),
  "vm-delete": (_, chance) => ({ kind: "vm-delete", name: chance.pick(names) }),
  "vm-migrate": (_, chance) => ({
    kind: "vm-migrate",
    name: chance.pick(names),
    ...maybe(chance, 0.3, () => ({ to: chance.pick(nodes) })),
  }),
  "vm-switch": (state, chance) => aimedAt(state, chance, "vm-switch"),
  "vm-retry": (state, chance) => aimedAt(state, chance, "vm-retry"),
  "vm-rollback": (state, chance) => aimedAt(state, chance, "vm-rollback"),
  "vm-admit": (state, chance) => aimedAt(state, chance, "vm-admit"),
  "vm-preempt": (state, chance) => {
    const waiting = [...state.queued].sort();
    const by = waiting.length === 0 || chance.happens(0.1) ? chance.pick(names) : (chance.pick(waiting) as Name);
    const victims = state.vms.get(by)?.placement.preempts ?? [];
    const name = victims.length === 0 || chance.happens(0.1) ? chance.pick(names) : chance.pick(victims).vm;
    const { uuid, generation } = aimed(state.vms.get(name), chance);
    return { kind: "vm-preempt", name, uuid, generation, by };
  },
  "vm-carry": (_, chance) => ({
    kind: "vm-carry",
    name: chance.pick(vmNames) as Name,
    ...maybe(chance, 0.3, () => ({ to: chance.pick(nodes) })),
  }),
  "vm-hand-over": (state, chance) => {
    const vm = moving(state, chance);
    const { uuid, generation } = aimed(vm, chance);
    return {
      kind: "vm-hand-over",
      name: vm?.spec.name ?? ("a" as Name),
      uuid,
      node: vm?.migration?.to ?? "n1",
      generation,
      move: vm?.migration?.sinceIndex ?? 1,
    };
  },
  "vm-keep": (state, chance) => {
    const vm = moving(state, chance);
    return {
      kind: "vm-keep",
      name: vm?.spec.name ?? ("a" as Name),
      uuid: aimed(vm, chance).uuid,
      move: vm?.migration?.sinceIndex ?? 1,
      reason: "the connection broke",
    };
  },
  "vm-reassign": (state, chance) => {
    const name = chance.pick(names);
    const { node, ...rest } = aimed(state.vms.get(name), chance);
    return { kind: "vm-reassign", name, from: node, ...rest };
  },
  "vm-report": (state, chance) => {
    const name = chance.pick(names);
    const vm = state.vms.get(name);
    const usual = {
      running: ["starting", "running", "running", "failed", "stopped"],
      paused: ["paused"],
      stopped: ["stopped"],
      deleted: ["gone"],
    } as const;
    const observed = chance.happens(0.1)
      ? chance.pick(["starting", "running", "paused", "stopped", "failed", "gone"] as const)
      : chance.pick(usual[vm?.desired ?? "running"]);
    const ended = observed === "stopped" || observed === "failed";
    const exit =
      ended && chance.happens(0.7)
        ? {
            how: chance.pick(["crash", "timed-out", "signal"] as const),
            code: chance.happens(0.5) ? 1 : null,
            signal: chance.happens(0.5) ? "SIGKILL" : null,
          }
        : null;
    return {
      kind: "vm-report",
      name,
      ...aimed(vm, chance),
      observed,
      exit,
      failure: ended && chance.happens(0.3) ? "it broke" : null,
      ...maybe(chance, 0.1, () => ({ output: "done\n" })),
    };
  },
  "health-report": (state, chance) => {
    const name = chance.pick(names);
    return {
      kind: "health-report",
      name,
      ...aimed(state.vms.get(name), chance),
      health: chance.pick(["healthy", "unhealthy"]),
      detail: "no answer",
    };
  },
  "steady-report": (state, chance) => {
    const name = chance.pick(names);
    return { kind: "steady-report", name, ...aimed(state.vms.get(name), chance) };
  },
  "worker-register": (_, chance) => {
    const node = chance.pick(nodes);
    const drivers = chance.pick<DriverName[]>([["process"], ["runner", "qemu", "process"], ["qemu", "process"]]);
    const more = {
      ...maybe(chance, 0.5, () => ({ labels: chance.pick(labelLists) })),
      ...maybe(chance, 0.5, () => ({ bridges: ["br1", "br0"] })),
    };
    return {
      kind: "worker-register",
      node,
      name: chance.pick([node, node, node, "n1"]) as Name,
      cpus: chance.pick([4, 8]),
      memoryMib: chance.pick([500, 1_000]),
      diskMib: 1_000,
      drivers,
      ...more,
    };
  },
  "worker-admin": (_, chance) => ({
    kind: "worker-admin",
    node: chance.pick(nodes),
    admin: chance.pick(["active", "active", "draining", "drained"]),
  }),
  "voters-set": (_, chance) => ({ kind: "voters-set", count: chance.pick([3, 5]), isHeld: chance.happens(0.2) }),
  "tree-limit": (_, chance) => ({ kind: "tree-limit", limitMib: chance.pick([0, 1, 64]) }),
  "region-prefer": (_, chance) => ({ kind: "region-prefer", ...(chance.happens(0.7) && { region: "eu" }) }),
  "check-set": (_, chance) => ({ kind: "check-set", isOn: chance.happens(0.5) }),
  "trace-use": (_, chance) => {
    const node = chance.pick(nodes);
    return { kind: "trace-use", node, name: node as Name, percent: chance.pick([50, 80, 100]) };
  },
  "trace-checkpoint": (_, chance) => ({
    kind: "trace-checkpoint",
    hash: String(chance.below(10)).repeat(64),
    nodes: nodes.map((node) => ({ node, seq: 1 + chance.below(1000) })),
  }),
  "worker-remove": (_, chance) => ({ kind: "worker-remove", node: chance.pick(nodes) }),
  "lease-acquire": (state, chance) => {
    const node = chance.pick(nodes);
    return {
      kind: "lease-acquire",
      node,
      epoch: chance.happens(0.1) ? 7 : (state.leases.get(node)?.epoch ?? 0),
      leaseMs: 10_000,
      killBudgetMs: 3_000,
    };
  },
  "lease-expire": (state, chance) => {
    const node = chance.pick(nodes);
    return {
      kind: "lease-expire",
      node,
      epoch: chance.happens(0.1) ? 7 : (state.leases.get(node)?.epoch ?? 1),
      ...maybe(chance, 0.3, () => ({ asserted: "alice" })),
    };
  },
  "image-add": (_, chance) => {
    const blob = { sha256: "0".repeat(64), bytes: 1 };
    const more = maybe(chance, 0.5, () => ({
      disk: { sha256: "1".repeat(64), bytes: 50_000_000 },
      cmdline: "quiet",
      memoryMib: 200,
      ready: "login:",
    }));
    return {
      kind: "image-add",
      name: chance.pick(["web", "web", "default"]) as Name,
      digest: chance.pick(hashes),
      manifest: { kernel: blob, initrd: blob, ...more },
      node: chance.pick(nodes),
    };
  },
  "image-hold": (_, chance) => ({
    kind: "image-hold",
    name: "web" as Name,
    digest: chance.pick(hashes),
    node: chance.pick(nodes),
    held: chance.happens(0.5),
  }),
  "image-remove": (_, chance) => ({
    kind: "image-remove",
    name: chance.pick(["web", "web", "default"]) as Name,
    force: chance.happens(0.3),
  }),
  "cluster-init": () => ({ kind: "cluster-init", clusterId: "cluster-2" }),
  "token-create": (_, chance) => ({
    kind: "token-create",
    tokenId: chance.pick(["t1", "t2"]),
    sha256: hashes[0] ?? "",
    name: "n1" as Name,
    ttlMs: 5_000,
  }),
  "token-use": (_, chance) => ({
    kind: "token-use",
    tokenId: chance.pick(["t1", "t2"]),
    sha256: chance.pick(hashes),
    name: chance.pick(["n1", "n1", "n2"]) as Name,
    node: chance.pick(nodes),
  }),
};

function aimedAt(
  state: ReplicatedState,
  chance: Chance,
  kind: "vm-switch" | "vm-retry" | "vm-rollback" | "vm-admit",
): Command {
  const candidates: Readonly<Record<typeof kind, Iterable<string>>> = {
    "vm-switch": state.migrating,
    "vm-retry": state.waiting,
    "vm-rollback": state.unconfirmed,
    "vm-admit": state.queued,
  };
  const likely = [...candidates[kind]].sort() as Name[];
  const name =
    likely.length === 0 || chance.happens(0.2)
      ? chance.pick(kind === "vm-retry" ? names.slice(-3) : names)
      : chance.pick(likely);
  const { uuid, generation } = aimed(state.vms.get(name), chance);
  return { kind, name, uuid, generation };
}

function moving(state: ReplicatedState, chance: Chance): VmRecord | undefined {
  const likely = [...state.migrating].sort();
  return state.vms.get(likely.length === 0 || chance.happens(0.1) ? chance.pick(vmNames) : chance.pick(likely));
}

/** Relative frequencies of the kinds. Reports are frequent, because no VM would run without them. */
const weights: Partial<Record<CommandKind, number>> = {
  "vm-create": 6,
  "vm-report": 14,
  "worker-register": 3,
  "cluster-init": 0.1,
  "worker-remove": 0.3,
  "vm-delete": 0.5,
  "lease-acquire": 2,
  "vm-carry": 3,
  "vm-hand-over": 2,
  "vm-switch": 3,
  "vm-admit": 2,
  "vm-preempt": 2,
  "vm-rollback": 2,
};
const kinds = (Object.keys(draws) as CommandKind[]).flatMap((kind) =>
  Array.from({ length: Math.ceil(10 * (weights[kind] ?? 1)) }, () => kind),
);

/** Commands at the beginning of a log, which make room for VMs. */
export const opening: readonly Command[] = [
  { kind: "cluster-init", clusterId: "cluster-1" },
  ...nodes.map((node): Command => ({
    kind: "worker-register",
    node,
    name: node as Name,
    cpus: 4,
    memoryMib: 600,
    diskMib: 1_000,
    drivers: ["qemu", "process", "runner"],
    bridges: ["br0"],
    labels: [`zone=${node === "n1" ? "z" : "y"}`],
  })),
];

export function drawEnvelope(state: ReplicatedState, chance: Chance, index: number): Envelope {
  const command = draws[chance.pick(kinds)](state, chance);
  if (chance.happens(0.9)) return { client: `c-${index}`, sequence: 1, acknowledged: 1, command };
  const sequence = 1 + chance.below(40);
  return {
    client: chance.pick(["c1", "c2"]),
    sequence,
    acknowledged: Math.max(1, sequence - chance.below(30)),
    command,
  };
}
