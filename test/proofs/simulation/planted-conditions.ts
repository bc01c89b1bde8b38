/**
 * The conditions under which to search for each planted bug: random faults, or fixed steps if random ones rarely show
 * it.
 */

import type { FaultKind } from "../../../src/sim/faults/fault-kinds.ts";
import type { RaftOptions } from "../../../src/core/raft/state.ts";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import { levelOf, workingLevel } from "../../../src/core/state-machine/model/level.ts";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { plantedBug } from "../../../src/sim/planted/planted-bugs.ts";
import { plantedPinning } from "../../../src/sim/planted/pinning.ts";
import { boundSeconds, pinnedVms } from "./pinned-vms.ts";
import { configurationInForce } from "../../../src/core/raft/state.ts";
import { disconnectPeers } from "../../../src/sim/node/peer-disconnection.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import type { PlantedBug } from "../../../src/sim/planted/planted-bug.ts";
import type { ScenarioStep } from "../../../src/sim/faults/scenario-step.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationResult } from "../../../src/sim/simulate.ts";
import { playScenario } from "./played-scenario.ts";

/** A mix of faults (`swarm` for the one that the seed selects), or fixed steps. */
export interface Conditions {
  readonly nodes: number;
  readonly seconds: number;
  readonly faults: "swarm" | readonly FaultKind[];
  readonly clients: number;
  readonly thinkMs: number;
  readonly vmShare: number;
  /** Share of the requests about VMs that concern services and tasks. */
  readonly programShare?: number;
  readonly networkShare?: number;
  /** Learners in addition to the nodes, which take turns. */
  readonly learners?: number;
  readonly raft?: Partial<RaftOptions>;
  /** Whether workers hold leases, so that VMs move when these expire. */
  readonly leases?: boolean;
  /** Whether workers also have little room. */
  readonly scarce?: boolean;
  /** Whether the cluster starts with the old program, is upgraded node by node, and is raised to the next level. */
  readonly upgrade?: boolean;
  readonly steps?: readonly ScenarioStep[];
  /** A script that runs in addition to the faults: see `scripts`. */
  readonly script?: keyof typeof scripts;
}

const jointMs = 1_500;

/**
 * Replaces two followers by two new learners in one joint change, repeatedly. Every other time, the leader crashes
 * during the change.
 */
function replaceTwoAtATime({ world, operator, newNode }: SimulationParts): void {
  const { scheduler } = world;
  for (let at = 0; at < 4; at += 1) {
    scheduler.after(at * jointMs + 100, () =>
      [newNode(), newNode()].forEach((node) => operator.enqueueJoin(node, true)),
    );
    scheduler.after((at + 1) * jointMs, () => {
      const leader = leaderOf(world);
      const raft = leader?.groupMember?.raft;
      if (leader === undefined || raft === undefined) return;
      const { voters, learners } = configurationInForce(raft).configuration;
      const leaving = voters
        .map(({ id }) => id)
        .filter((id) => id !== raft.self)
        .slice(-2);
      const entering = learners.map(({ id }) => id).slice(0, 2);
      leader.enter(() => leader.ask({ kind: "change", change: { kind: "replace", leaving, entering } }, () => {}));
      if (at % 2 === 1) scheduler.after(4, () => leader.crash("kept"));
      if (at % 2 === 1) scheduler.after(2_000, () => leader.start());
    });
  }
}

/** Demotes a voter while the third one hangs. The leader restarts, and the demoted voter wins the election. */
function demotedVoterWins({ world }: SimulationParts): void {
  const { scheduler } = world;
  scheduler.after(1_000, () => {
    const leader = leaderOf(world)!;
    const [demoted, third] = [...world.nodes.values()].filter((node) => node !== leader);
    third!.crash("kept");
    leader.enter(() => leader.ask({ kind: "change", change: { kind: "demote", id: demoted!.id } }, () => {}));
    scheduler.after(100, () => leader.crash("kept"));
    // The demoted voter has been asking for votes long before the timers of the others end.
    scheduler.after(1_500, () => [leader, third!].forEach((node) => node.start()));
    scheduler.after(1_810, () =>
      demoted!.enter(() => {
        demoted!.groupMember!.raft.electionDeadlineMs = -Infinity;
        demoted!.handle({ kind: "tick" });
      }),
    );
  });
}

/** Duplicates, delays and reorders messages, and transfers the leadership repeatedly. */
function transferRepeatedly({ world }: SimulationParts): void {
  world.network.quality = {
    ...world.network.quality,
    minDelayMs: 2,
    maxDelayMs: 60,
    reorder: true,
    duplicateChance: 0.3,
    lateChance: 0.15,
    lateMs: 1_500,
  };
  for (let at = 1; at < 30; at += 1) {
    world.scheduler.after(at * 300, () => {
      const leader = leaderOf(world);
      leader?.enter(() => leader.ask({ kind: "transfer", to: null }, () => {}));
    });
  }
}

/** Removes a follower, which then repeatedly tries to join with its old id. */
function rejoinWithOldId({ world, operator }: SimulationParts): void {
  const { scheduler } = world;
  scheduler.after(500, () => {
    const gone = [...world.nodes.values()].find((node) => node.state === "up" && node !== leaderOf(world));
    if (gone === undefined) return;
    operator.enqueueRemoval(gone.id);
    for (let at = 0; at < 8; at += 1) {
      scheduler.after(1_500 + at * 400, () => {
        const leader = leaderOf(world);
        leader?.enter(() =>
          leader.ask({ kind: "change", change: { kind: "add-learner", member: gone.member } }, () => {}),
        );
      });
    }
  });
}

/** Writes two keys in one command, repeatedly. */
function writeBatches({ world }: SimulationParts): void {
  for (let at = 1; at < 80; at += 1) {
    world.scheduler.after(at * 100, () => {
      const operations = ["a", "b"].map((key) => ({ kind: "kv-put", key: `/batch/${key}`, value: `${at}` }) as const);
      const envelope = {
        client: "batches",
        sequence: at,
        acknowledged: Math.max(1, at - 16),
        command: { kind: "kv-batch", operations },
      } as const;
      const leader = leaderOf(world);
      leader?.enter(() => leader.ask({ kind: "submit", envelope }, () => {}));
    });
  }
}

/** Sends a command to the leader every 100 ms. */
function sendEach({ world }: SimulationParts, commandOf: (at: number) => Command): void {
  for (let at = 1; at < 80; at += 1) {
    world.scheduler.after(at * 100, () => {
      const envelope = { client: "tokens", sequence: at, acknowledged: Math.max(1, at - 16), command: commandOf(at) };
      const leader = leaderOf(world);
      leader?.enter(() => leader.ask({ kind: "submit", envelope }, () => {}));
    });
  }
}

/** Sends commands with a field that no level supports yet. */
function newCommands(parts: SimulationParts): void {
  const token = { kind: "token-create", sha256: "0".repeat(64), name: "n99" as Name, ttlMs: 60_000, uses: 2 } as const;
  sendEach(parts, (at) => ({ ...token, tokenId: `token-${at}` }));
}

/** Sends commands of the newest level. */
function newestCommands(parts: SimulationParts): void {
  sendEach(parts, () => ({ kind: "guest-access", enforces: true }));
}

/** Tries to return to the old program on all nodes when the first node has reached the new level. */
function goBackOnceRaised({ world }: SimulationParts): void {
  const isRaised = (): boolean =>
    [...world.nodes.values()].some(
      ({ groupMember }) => groupMember !== null && levelOf(groupMember.state) > workingLevel,
    );
  const check = (): void => {
    if (isRaised()) world.upgrade?.goBack();
    else world.scheduler.after(10, check);
  };
  check();
}

/**
 * Makes other nodes consider the leader stopped, because something refuses connections at its address. Then cuts the
 * leader off.
 */
function reportLeaderOff({ world }: SimulationParts): void {
  const all = [...world.nodes.values()];
  for (let atMs = 1_000; atMs < 8_000; atMs += 1_000) {
    world.scheduler.after(atMs, () => {
      const leader = leaderOf(world);
      if (leader === undefined) return;
      disconnectPeers(leader, all);
      const others = all.filter((node) => node !== leader).map(({ id }) => id);
      world.scheduler.after(3, () => {
        const links = world.network.separate([leader.id], others);
        world.scheduler.after(500, () => world.network.repair(links));
      });
    });
  }
}

/** Cuts off a worker that has a VM until its lease has expired, then reconnects it. */
function cutOffWithVm({ world, operator, byName }: SimulationParts, diskMib: number): void {
  const { id } = byName("n4");
  const spec = {
    name: "db" as Name,
    driver: "qemu",
    cpus: 1,
    memoryMib: 64,
    diskMib,
    image: "default" as Name,
  } as const;
  operator.enqueueCommand({ kind: "vm-create", spec, uuid: "uuid-of-db", start: true, node: id });
  const others = [...world.nodes.keys()].filter((other) => other !== id);
  world.scheduler.after(3_000, () => world.network.separate([id], others));
  world.scheduler.after(13_000, () => world.network.heal());
}

/** The daemon of this worker also stands still, so that only the watchdog can end the VM. */
function pausedWithVm(parts: SimulationParts): void {
  cutOffWithVm(parts, 0);
  parts.world.scheduler.after(3_000, () => parts.byName("n4").pause());
  parts.world.scheduler.after(13_000, () => parts.byName("n4").resume());
}

const scripts = {
  pausedWithVm,
  pinnedVms,
  cutOffWithoutDisk: (parts: SimulationParts) => cutOffWithVm(parts, 0),
  replaceTwoAtATime,
  demotedVoterWins,
  handOnAndOn: transferRepeatedly,
  oldIdTriesAgain: rejoinWithOldId,
  writeBatches,
  newCommands,
  newestCommands,
  goBackOnceRaised,
  takenForGone: reportLeaderOff,
} as const;

const byChance: Conditions = { nodes: 5, seconds: 12, faults: "swarm", clients: 4, thinkMs: 40, vmShare: 0.2 };

const failover: Partial<Conditions> = {
  leases: true,
  seconds: 20,
  faults: ["pause", "isolate-leader", "one-way", "crash"],
  clients: 2,
  thinkMs: 80,
  vmShare: 0.5,
};
const moves: Partial<Conditions> = {
  leases: true,
  nodes: 3,
  seconds: 15,
  faults: ["loss"],
  clients: 4,
  thinkMs: 40,
  vmShare: 0.8,
};
const scarce: Partial<Conditions> = {
  leases: true,
  scarce: true,
  nodes: 3,
  seconds: 20,
  faults: ["loss", "crash"],
  clients: 3,
  thinkMs: 40,
  vmShare: 0.7,
};
const programs: Partial<Conditions> = {
  leases: true,
  nodes: 3,
  seconds: 15,
  faults: ["pause", "loss", "crash"],
  clients: 4,
  thinkMs: 60,
  vmShare: 0.8,
  programShare: 0.95,
};
const networks: Partial<Conditions> = { ...moves, networkShare: 0.6 };
const restless: Partial<Conditions> = { script: "handOnAndOn", nodes: 3, faults: [], vmShare: 0 };
const joint: Partial<Conditions> = { script: "replaceTwoAtATime", nodes: 3, seconds: 9, faults: [], vmShare: 0 };
const leases: Partial<Conditions> = {
  raft: { clockDriftPpm: 100_000 },
  faults: ["slow-disk", "reorder", "clock"],
  nodes: 3,
  seconds: 8,
  thinkMs: 25,
  clients: 3,
  vmShare: 0,
};

const upgrade: Partial<Conditions> = { upgrade: true, nodes: 3, faults: ["crash"], vmShare: 0.4 };

const bonds: Partial<Conditions> = {
  leases: true,
  nodes: 3,
  seconds: boundSeconds,
  faults: [],
  clients: 0,
  script: "pinnedVms",
};

const special: Readonly<Record<string, Partial<Conditions>>> = {
  "address-given-twice": networks,
  "demoted-leader-takes-itself-for-removed": {
    script: "demotedVoterWins",
    nodes: 3,
    seconds: 5,
    faults: [],
    clients: 0,
  },
  // A request is lost only when its leader is deposed, which a mix of all faults rarely shows.
  "lost-request-reported-as-done": { faults: ["isolate-leader", "transfer"], vmShare: 0 },
  "address-lost-by-a-change": networks,
  "port-given-twice": networks,
  "worker-left-out-of-a-network": networks,
  ...Object.fromEntries(plantedPinning.map((make) => [make().name, bonds])),
  // A leader that is cut off continues to append entries. Later it requests a vote from a node with a shorter log of a
  // later term.
  "vote-ignoring-last-term": {
    nodes: 3,
    seconds: 5,
    steps: [
      { at: 1, do: "remember", node: "leader", as: "old" },
      { at: 1, do: "separate", one: ["$old"], other: ["rest"] },
      { at: 1.001, do: "put", node: "$old", count: 40 },
      { at: 3, do: "crash", node: "leader" },
      { at: 3.01, do: "heal" },
      { at: 3.35, do: "campaign", node: "$old" },
    ],
  },
  // A disconnected leader continues to append entries. Later it gets entries that follow on those of another leader.
  "prev-term-unchecked": {
    nodes: 3,
    seconds: 6,
    steps: [
      { at: 1, do: "remember", node: "leader", as: "old" },
      { at: 1, do: "separate", one: ["$old"], other: ["rest"] },
      { at: 1.001, do: "put", node: "$old", count: 40 },
      { at: 2.5, do: "put", node: "leader", count: 5 },
      { at: 3.5, do: "transfer" },
      { at: 4.5, do: "heal" },
    ],
  },
  "configuration-not-rolled-back": {
    seconds: 9,
    steps: [
      { at: 1, do: "remember", node: "leader", as: "old" },
      { at: 1, do: "separate", one: ["$old"], other: ["rest"] },
      { at: 1.01, do: "ask-add", node: "$old" },
      { at: 4, do: "heal" },
      { at: 6, do: "transfer", to: "$old" },
    ],
  },
  "second-change-while-one-is-pending": {
    nodes: 3,
    seconds: 3,
    steps: [
      { at: 1, do: "ask-add", node: "leader" },
      { at: 1.0001, do: "ask-add", node: "leader" },
    ],
  },
  "lagging-learner-promoted": {
    nodes: 3,
    seconds: 4,
    steps: [
      { at: 1, do: "ask-add", node: "leader" },
      { at: 1.2, do: "pause", node: "joiner" },
      { at: 1.3, do: "put", node: "leader", count: 300 },
      { at: 1.8, do: "ask-promote", node: "leader", learner: "joiner" },
    ],
  },
  "fsync-error-ignored": { faults: ["fsync-error", "crash"] },
  "failed-sync-trusted": { faults: ["fsync-error", "crash"] },
  "checksum-not-verified": { faults: ["bit-flip"] },
  "lost-disk-under-the-old-id": { faults: ["lose-disk"] },
  "synchronous-normal": { faults: ["crash"] },
  "applied-index-in-another-transaction": { faults: ["crash-at-write", "crash"] },
  "rows-in-another-transaction": { faults: ["crash-at-write", "crash"] },
  "leader-refuses-a-newer-leader": { faults: ["one-way", "isolate-leader"] },
  "transfer-of-an-older-term": restless,
  "reply-of-an-older-term-counted": restless,
  "snapshot-without-configuration": { faults: ["snapshot", "churn"] },
  "snapshot-over-newer-state": { faults: ["snapshot", "crash"] },
  "log-lost-behind-a-snapshot": { script: "handOnAndOn", nodes: 3, faults: ["reorder"], thinkMs: 10, vmShare: 0 },
  "map-order-used": { faults: ["crash", "snapshot"], vmShare: 0 },
  "batch-half-applied": { script: "writeBatches", seconds: 9, faults: ["crash"] },
  "old-rows-survive-a-snapshot": { faults: ["snapshot", "crash"] },
  "report-of-an-older-generation-believed": { faults: ["pause", "loss", "guest-ends"], vmShare: 0.8, thinkMs: 15 },
  "round-of-an-older-term-echoed": restless,
  "relay-sends-its-whole-log": { learners: 3, faults: ["loss"], vmShare: 0 },
  "vm-outlives-its-lease": { ...failover, faults: [], script: "cutOffWithoutDisk" },
  "vm-adopted-after-its-lease": failover,
  "lease-called-expired-too-early": failover,
  "vm-launched-without-a-lease": failover,
  "vm-reassigned-before-the-lease-ended": failover,
  "renewal-granted-by-anybody": failover,
  "vm-switched-before-it-stopped": moves,
  "target-starts-before-the-switch": moves,
  "source-starts-again-after-the-switch": moves,
  "second-move-accepted": moves,
  "move-left-behind": moves,
  "service-running-before-it-is-confirmed": programs,
  "task-retried-while-it-runs": programs,
  "result-of-an-old-attempt-believed": {
    ...programs,
    faults: ["pause", "isolate-leader", "one-way", "crash"],
    nodes: 5,
    seconds: 30,
  },
  "attempt-timed-from-the-first-one": programs,
  "attempt-timed-by-the-wall-clock": { ...programs, faults: ["clock"] },
  "attempt-launched-again-after-its-end": { ...programs, faults: ["crash", "crash-at-point"] },
  "time-out-reported-of-an-attempt-that-failed": programs,
  "id-of-a-former-member-used-again": { script: "oldIdTriesAgain", seconds: 6, faults: ["crash", "isolate-leader"] },
  "target-goes-on-before-the-hand-over": moves,
  "source-goes-on-while-its-move-is-open": moves,
  "hand-over-asked-without-the-memory": moves,
  "memory-sent-while-the-guest-runs": moves,
  "source-booted-anew-while-its-move-is-open": moves,
  "carried-vm-booted-in-place-of-its-memory": moves,
  "memory-awaited-without-the-image": moves,
  "reservation-leaked": scarce,
  "confirmation-of-an-older-generation-believed": { ...scarce, faults: ["pause", "loss", "guest-ends"] },
  "capacity-checked-at-propose-only": scarce,
  "room-given-before-the-other-has-ended": scarce,
  "equal-priority-preempted": scarce,
  "start-taken-back-by-a-leader-that-did-not-wait": scarce,
  "start-taken-back-for-no-reason": scarce,
  "vm-launched-without-a-reservation": scarce,
  "learner-campaigns": { ...joint, faults: ["isolate-leader", "crash"] },
  "joint-commit-by-the-new-voters": joint,
  "joint-election-by-the-new-voters": joint,
  "joint-left-before-its-commit": joint,
  "promise-longer-than-it-is-kept": leases,
  "promise-forgotten-when-a-leader-seems-gone": { ...leases, faults: [], script: "takenForGone" },
  "vote-against-a-promise": { ...leases, faults: ["crash", "isolate-leader", "transfer"], seconds: 12 },
  "lease-kept-after-a-transfer": { ...leases, script: "handOnAndOn" },
  "lease-counted-from-the-answer": leases,
  "lease-not-shortened-by-drift": leases,
  "level-read-from-program": { ...upgrade, script: "newestCommands" },
  "level-raised-without-a-fence": { ...upgrade, script: "goBackOnceRaised" },
  "removed-nodes-counted-before-a-raise": { ...upgrade, faults: ["churn"] },
  "new-command-at-the-old-level": { ...upgrade, script: "newCommands" },
  "message-sent-before-its-lines": { faults: ["crash", "crash-at-point"], vmShare: 0 },
  "write-begun-before-its-lines": { faults: ["crash-at-write"], vmShare: 0 },
  "answer-given-to-another-request": { faults: [], nodes: 3, thinkMs: 5, vmShare: 0 },
  "read-not-passed-to-the-core": { faults: ["loss"], vmShare: 0 },
  "refused-renewal-taken-for-granted": { ...failover, faults: [], script: "cutOffWithoutDisk" },
  "watchdog-given-a-later-deadline": { ...failover, faults: [], script: "pausedWithVm" },
  "line-written-after-its-action": { faults: [], nodes: 3, vmShare: 0.8 },
  "lease-not-asked-before-a-launch": failover,
  "vote-of-older-term": {
    seconds: 20,
    steps: [{ at: 1, do: "links", quality: { minDelayMs: 250, maxDelayMs: 900, reorder: true } }],
  },
};

/** Names of the bugs with special conditions. */
export const specialNames: readonly string[] = Object.keys(special);

/** Returns the conditions for the bug `name`. */
export function conditionsOf(name: string): Conditions {
  return { ...byChance, ...special[name] };
}

/** Runs one simulation. If `name` is null, no bug is planted, and no check may find an error. */
export function run(conditions: Conditions, seed: number, name: string | null): SimulationResult {
  const planted: PlantedBug | null = name === null ? null : plantedBug(name);
  const { steps, nodes, seconds, faults, clients, thinkMs, vmShare, programShare = 0, raft = {} } = conditions;
  if (steps !== undefined)
    return playScenario({ name: "", about: "", seed, nodes, seconds, clients: 1, steps, expect: [] }, planted);
  const script = conditions.script === undefined ? {} : { script: scripts[conditions.script] };
  // Clusters with an even number of nodes are used too, because half of the nodes is then not a majority.
  return simulate({
    seed,
    nodes: seed % 2 === 1 || nodes <= 3 ? nodes : nodes - 1,
    seconds,
    faults,
    planted,
    clients,
    thinkMs,
    vmShare,
    programShare,
    networkShare: conditions.networkShare ?? 0,
    raft,
    ...script,
    ...(conditions.learners === undefined ? {} : { learners: conditions.learners }),
    leases: conditions.leases === true,
    scarce: conditions.scarce === true,
    upgrade: conditions.upgrade === true,
  });
}
