/** Short runs of three workers that together use every command, and write the lines that random runs rarely have. */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { filesOf } from "../../unit/checker/verify/run-files.ts";
import { recordedStories } from "../verify/blind-spots/honest-runs.ts";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import type { Name, VmRecord, VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { copyInSync, replicaOf } from "../../../src/core/state-machine/state/query.ts";
import { isFrozen } from "../../../src/sim/node/guest-freezers.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate, type SimulationOptions, type SimulationParts } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import type { Files, Line } from "../../conformance/sample-files.ts";
import { BondOperator, type Steps } from "./pinned-vms.ts";
import { cephRecovery, cephWriters } from "./ceph-stories.ts";
import { recover } from "./recovery.ts";

const name = "web" as Name;
const uuid = "uuid-of-web";
const small = { driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 0, image: "default" as Name } as const;

const is = (observed: string) => (vm: VmRecord) => vm.observed === observed && vm.observedGeneration === vm.generation;

class Narrator extends BondOperator {
  readonly parts: SimulationParts;
  readonly leader: SimulatedNode;
  /** The two followers. VMs begin on the first one. */
  readonly owner: SimulatedNode;
  readonly other: SimulatedNode;

  constructor(parts: SimulationParts) {
    super(parts);
    this.parts = parts;
    this.leader = leaderOf(parts.world)!;
    const followers = [...parts.world.nodes.values()].filter((node) => node !== this.leader && node.state === "up");
    this.owner = followers[0]!;
    this.other = followers[1]!;
  }

  get state() {
    return this.leader.groupMember!.state;
  }

  *until(holds: () => boolean): Steps {
    for (let ms = 0; !holds(); ms += 10) {
      if (ms > 30_000) throw new Error(`the story does not go on: ${String(holds)}`);
      yield 10;
    }
  }

  *untilVm(holds: (vm: VmRecord) => boolean, vm: string = name): Steps {
    yield* this.until(() => this.vm(vm) !== undefined && holds(this.vm(vm)!));
  }

  /** Gives a command, and waits until its VM has this state. */
  *order(command: Command, observed?: string): Steps {
    this.give(command);
    yield 100;
    if (observed !== undefined) yield* this.untilVm(is(observed));
  }

  *start(more: Partial<VmSpec> = {}, observed = "running"): Steps {
    const spec = { name, ...small, ...more };
    this.give({
      kind: "vm-create",
      spec,
      uuid: `uuid-of-${spec.name.replace("/", "-")}`,
      start: true,
      node: this.owner.id,
    });
    yield* this.untilVm(is(observed), spec.name);
  }

  /** Submits a request with the id and the hash that a client has chosen. */
  *request(sequence: number, request: number, command: Command): Steps {
    const envelope = { client: "a-client", sequence, acknowledged: 1, request, command };
    this.leader.enter(() => this.leader.ask({ kind: "submit", envelope }, () => {}));
    yield 100;
  }

  /** A daemon writes its whole state when it starts. */
  *restart(node: SimulatedNode): Steps {
    node.groupMember!.writeRowsNow();
    yield 100;
    node.crash("kept");
    node.start();
    yield 400;
  }
}

type Story =
  | { readonly options?: Partial<SimulationOptions>; readonly steps: (narrator: Narrator) => Steps }
  /** No present worker runs at its levels, so only its recording exists. */
  | { readonly recorded: string };

function* requests(it: Narrator): Steps {
  yield* it.start();
  yield* it.order({ kind: "vm-pause", name }, "paused");
  yield* it.order({ kind: "vm-resume", name }, "running");
  yield* it.order({ kind: "vm-restart", name, force: false }, "running");
  yield* it.order({ kind: "vm-migrate", name, to: it.other.id }, "running");
  yield* it.order({ kind: "vm-stop", name, force: false }, "stopped");
  yield* it.order({ kind: "vm-set", name, cpus: 2, settings: { priority: 3, startWithinMs: 9_000 } });
  yield* it.order({ kind: "vm-rename", name, newName: "www" as Name });
  yield* it.order({ kind: "vm-delete", name: "www" as Name });
  yield* it.order({ kind: "worker-remove", node: it.owner.id });
}

function* refusals(it: Narrator): Steps {
  const stop = { kind: "vm-stop", name, force: true } as const;
  yield* it.order(stop);
  yield* it.start({ protect: true });
  yield* it.request(1, 11, stop);
  yield* it.order({ kind: "vm-start", name }, "running");
  yield* it.request(1, 11, stop);
  yield* it.request(1, 12, stop);
  yield* it.order({ kind: "vm-delete", name });
  yield* it.order({ kind: "vm-delete", name, uuid: "uuid-of-a-former-web" });
  yield* it.order({ kind: "vm-start", name });
}

function* kills(it: Narrator): Steps {
  const { trouble } = it.owner.host;
  const health = { probe: { kind: "process" }, intervalMs: 200, timeoutMs: 100, threshold: 1 } as const;
  yield* it.start({ health, bootDeadlineMs: 1_000, restart: { when: "on-failure", limit: 1, backoffMs: 100 } });
  trouble.probe = "fails";
  trouble.start = "hangs";
  yield* it.untilVm((vm) => vm.generation === 2 && is("failed")(vm));
  delete trouble.probe;
  delete trouble.start;
  yield* it.order({ kind: "vm-start", name }, "running");
  // Only a guest that has passed a check is stopped for failing one.
  yield 500;
  trouble.stop = "hangs";
  trouble.probe = "fails";
  yield 500;
  yield* it.order({ kind: "vm-stop", name, force: true }, "stopped");
}

/** The watchdog ends a test guest, beside a VM that keeps running. */
function* fenceTest(it: Narrator): Steps {
  const run = "run-1";
  yield* it.start();
  yield* it.order({ kind: "validation-begin", run });
  yield* it.start({ name: "guest" as Name, validation: { run } });
  yield* it.order({ kind: "validation-fence", run, uuid: "uuid-of-guest" });
  yield* it.untilVm((vm) => is("failed")(vm) && vm.trial?.fence?.outcome === "killed", "guest");
  yield* it.restart(it.other);
  yield* it.order({ kind: "validation-end", run, outcome: "passed", summary: "" });
  yield* it.until(() => it.vm("guest") === undefined);
  yield* it.untilVm((vm) => is("running")(vm) && vm.generation === 1);
}

function* room(it: Narrator): Steps {
  const { trouble } = it.owner.host;
  yield* it.start({ cpus: 10 });
  trouble.stop = "hangs";
  const urgent = { ...small, name: "urgent" as Name, cpus: 10, priority: 9, preempt: true, startWithinMs: 1_000 };
  yield* it.order({ kind: "vm-create", spec: urgent, uuid: "uuid-of-urgent", start: true, node: it.owner.id });
  yield* it.untilVm(({ migration }) => migration !== undefined);
  yield* it.restart(it.other);
  trouble.start = "hangs";
  it.owner.host.end(uuid, "guest-shutdown");
  yield* it.untilVm(({ rollbacks }) => rollbacks !== undefined, "urgent");
  yield 300;
}

function* task(it: Narrator): Steps {
  const restart = { when: "on-failure", limit: 1, backoffMs: 100 } as const;
  const run = { argv: ["work"] };
  const program = { name: "task/job" as Name, driver: "process", run, timeoutMs: 50, restart } as const;
  yield* it.start(program, "starting");
  yield* it.untilVm(({ generation }) => generation === 2, program.name);
  yield 200;
}

/** The owner loses its lease twice. First it gets it back, and the second time its VM fails over. */
function* freezes(it: Narrator): Steps {
  yield* it.start();
  yield 300;
  const isGuestFrozen = (): boolean => isFrozen(it.owner.host.processes.get(uuid));
  let repair = it.isolate(it.owner);
  yield* it.until(isGuestFrozen);
  yield 100;
  repair();
  yield* it.until(() => !isGuestFrozen());
  yield 500;
  repair = it.isolate(it.owner);
  yield* it.untilVm((vm) => vm.owner !== it.owner.id && is("running")(vm));
  repair();
  yield* it.until(() => it.state.leases.get(it.owner.id)?.held === true);
  yield 500;
}

function* liveMigrations(it: Narrator): Steps {
  yield* it.start({ diskMib: 64 });
  it.other.host.trouble.receive = "fails";
  yield* it.order({ kind: "vm-carry", name, to: it.other.id, disk: true });
  yield* it.untilVm(({ migration }) => migration === undefined);
  yield* it.order({ kind: "vm-carry", name, to: it.leader.id, disk: true });
  yield* it.untilVm((vm) => vm.owner === it.leader.id && is("running")(vm));
  yield 300;
}

/** A replica in sync leaves a worker that is drained. */
function* successor(it: Narrator): Steps {
  yield* it.start({ diskMib: 64, replicas: 2 });
  const keeper = (): string | undefined => copyInSync(it.state, { uuid })?.node;
  yield* it.until(() => keeper() !== undefined);
  const former = keeper()!;
  yield* it.order({ kind: "worker-admin", node: former, admin: "draining" });
  yield* it.until(() => keeper() !== former);
  yield 2_000;
}

function* copies(it: Narrator): Steps {
  yield* it.start({ diskMib: 64, replicas: 2 });
  const isInSync = (): boolean => copyInSync(it.state, { uuid }) !== undefined;
  yield* it.until(isInSync);
  yield* it.order({ kind: "vm-restart", name, force: false }, "running");
  yield* it.order({ kind: "vm-stop", name, force: false }, "stopped");
  yield* it.until(isInSync);
  const since = (): number => replicaOf(it.owner.groupMember!.state, uuid)!.sinceIndex;
  const before = since();
  it.give({ kind: "volume-replace", name, uuid, node: it.owner.id, reason: "a snapshot is restored" });
  while (since() === before) yield 1;
  // The simulator has no snapshots of disks.
  it.owner.record({ event: "ReplaceDisk", vm: name, uuid, since: since() });
  yield* it.order({ kind: "vm-delete", name });
  yield 500;
}

/** A copy loses its link, and is repaired. Then its VM starts again, and the copy is given up and deleted. */
function* stamps(it: Narrator): Steps {
  yield* it.start({ diskMib: 64, replicas: 2 });
  const copy = () => copyInSync(it.state, { uuid });
  yield* it.until(() => copy() !== undefined);
  yield 2_200;
  it.parts.world.nodes.get(copy()!.node)!.host.links.endServer(uuid);
  yield* it.until(() => copy() === undefined);
  yield* it.until(() => copy() !== undefined);
  yield* it.order({ kind: "vm-restart", name, force: false }, "running");
  yield 1_500;
  const keeper = it.parts.world.nodes.get(copy()!.node)!;
  yield* it.order({ kind: "vm-set", name, settings: { replicas: 1 } });
  yield* it.order({ kind: "volume-forget", uuid, node: keeper.id });
  yield* it.until(() => !keeper.host.volumes.has(uuid));
}

/** A pinned VM in a project and a network gets other settings. Then the cluster loses its quorum. */
function* recovery(it: Narrator): Steps {
  const [project, network] = ["red", "lan"] as [Name, Name];
  yield* it.order({ kind: "project-create", name: project, limits: { cpus: 4, memoryMib: 256, diskMib: 64, vms: 2 } });
  yield* it.order({ kind: "network-create", name: network, range: "10.100.0.0/28" });
  const publish = [{ protocol: "tcp", address: "0.0.0.0", port: 8_080, guestPort: 80 }] as const;
  yield* it.start({ project, failover: "never", nics: [{ network }], publish });
  yield* it.order({ kind: "network-create", name: "dmz" as Name, range: "10.100.1.0/28" });
  const nics = [{ network: "dmz" }];
  yield* it.order({ kind: "vm-set", name, settings: { failover: "lease", nics } });
  yield* it.restart(it.owner);
  it.other.crash("torn");
  it.owner.crash("torn");
  recover(it.leader);
  yield 1_000;
}

function* assertion(it: Narrator): Steps {
  yield* it.start({ failover: "never" });
  it.owner.crash("torn");
  yield* it.until(() => it.state.leases.get(it.owner.id)?.held === false);
  it.assertOff(it.owner);
  yield* it.untilVm((vm) => vm.owner !== it.owner.id && is("running")(vm));
  yield* it.restart(it.other);
}

/** The machine of the owner is suspended until its VM runs elsewhere. */
function* suspendedMachine(it: Narrator): Steps {
  yield* it.start();
  it.owner.pause();
  it.owner.host.isFrozen = true;
  yield* it.untilVm((vm) => vm.owner !== it.owner.id && is("running")(vm));
  it.owner.host.isFrozen = false;
  it.owner.resume();
  yield* it.until(() => it.state.leases.get(it.owner.id)?.held === true);
}

function* leaseReads(it: Narrator): Steps {
  yield 1_500;
  it.leader.crash("kept");
  yield 1_500;
}

/** A joint change replaces the leader and a follower. Then the owner of a VM is removed while it is cut off. */
function* members(it: Narrator): Steps {
  const { operator, newNode } = it.parts;
  yield* it.start();
  operator.enqueueReplacement([it.leader.id, it.other.id], [newNode(), newNode()]);
  yield* it.until(() => operator.idle);
  const repair = it.isolate(it.owner);
  operator.enqueueRemoval(it.owner.id);
  yield* it.until(() => operator.idle);
  repair();
  yield* it.until(() => it.owner.state === "removed");
}

export const stories = {
  requests: { steps: requests },
  refusals: { steps: refusals },
  kills: { steps: kills },
  "fence-test": { steps: fenceTest },
  room: { steps: room },
  task: { steps: task },
  // A cluster is raised from level 6 to 9 while a VM runs. Its leases become three times as long, and the owner is cut
  // off.
  "long-lease": { recorded: "long-lease" },
  freezes: { steps: freezes, options: { freezes: true } },
  "live-migrations": { steps: liveMigrations },
  copies: { steps: copies },
  stamps: { steps: stamps },
  successor: { steps: successor },
  recovery: { steps: recovery, options: { networkShare: 1 } },
  "ceph-writers": { steps: cephWriters },
  "ceph-recovery": { steps: cephRecovery },
  members: { steps: members },
  "without-leases": { steps: (it) => it.start(), options: { leases: false } },
  assertion: { steps: assertion },
  overdue: { steps: suspendedMachine },
  "lease-reads": {
    steps: leaseReads,
    options: { raft: { clockDriftPpm: 100_001, electionTimeoutMs: 300 }, clients: 1, vmShare: 0, thinkMs: 150 },
  },
} as const satisfies Readonly<Record<string, Story>>;

/** Returns the lines until the end of the story, as one file for each node. */
export function play(story: Story): Files {
  if ("recorded" in story) return recordedFiles(join(recordedStories, story.recorded));
  const { steps, options } = story;
  let files: Files | undefined;
  const script = (parts: SimulationParts): void => {
    const narrator = new Narrator(parts);
    function* toTheEnd(): Steps {
      yield* steps(narrator);
      const nodes = [...parts.world.nodes.values()].filter(({ trace }) => trace.lines.length > 0);
      files = new Map(
        nodes.map(({ member, trace }) => [member.name, JSON.parse(JSON.stringify(trace.lines)) as Line[]]),
      );
    }
    narrator.run(toTheEnd());
  };
  const usual = { seed: 1, nodes: 3, seconds: 60, faults: [], clients: 0, leases: true };
  const { problems } = simulate({ ...usual, ...options, script, isOver: () => files !== undefined });
  if (files === undefined) throw new Error(`the story has not ended: ${problems.join("; ")}`);
  return files;
}

/** Returns the lines in a directory, as one file for each node. */
export function recordedFiles(directory: string): Files {
  const linesOf = (name: string): Line[] => filesOf(join(directory, name)).flatMap(({ lines }) => lines) as Line[];
  return new Map(readdirSync(directory).map((name) => [name, linesOf(name)]));
}
