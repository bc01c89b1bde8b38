/** Connects the stamps of volumes (`core/loops/stamps.ts`) to the simulated disks of a host, and to the other hosts. */

import { UserError } from "../../base/errors.ts";
import { passedOverAt } from "../../core/state-machine/decisions/disks/data-loss.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { type Damage, hasDamage } from "../../core/state-machine/model/disks/damage-record.ts";
import type { NodeId } from "../../core/state-machine/model/records.ts";
import type { Sample } from "../../core/state-machine/model/disks/stamp-note.ts";
import type { Stamp } from "../../core/state-machine/model/disks/stamp-record.ts";
import { getVmByUuid } from "../../core/state-machine/state/query.ts";
import { lastingIndex } from "../../core/raft/forgotten.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { FoundCopy } from "../../core/loops/copy-stamps.ts";
import type { Pending } from "../../core/loops/ports.ts";
import type { StampPorts } from "../../core/loops/stamp-ports.ts";
import { Stamps } from "../../core/loops/stamps.ts";
import { run, spawn, type Task } from "../../core/loops/task.ts";
import { VmCommands } from "../../core/loops/vm-commands.ts";
import type { SimulatedNode } from "./node.ts";
import { shellPorts } from "./shell-ports.ts";
import { pending } from "./virtual-timers.ts";
import type { Waiting } from "./virtual-vms.ts";

const travelMs = 1;
/** Shorter than in the daemon, like the leases of a simulation. */
const answerWithinMs = 300;
const never = new AbortController().signal;
const noAnswer = new UserError("UNREACHABLE", "no answer");

export function virtualStamps(node: SimulatedNode, groupMember: GroupMember): Stamps {
  const { host, id: self } = node;
  const { requests, sessionId, log } = shellPorts(node, "stamps");
  const commands = new VmCommands(requests, sessionId, log);
  const now = <Value>(work: () => Value): Pending<Value> => pending(node, (done) => done(work()));
  const after = <Value>(task: Task<Value>): Pending<Value> => pending(node, (done, failed) => run(task, done, failed));
  function* submit(command: Command | undefined): Task<void> {
    if (command !== undefined) yield* commands.submit(command, never);
  }
  const ports: StampPorts = {
    self,
    state: () => groupMember.state,
    restoredIndex: groupMember.raft.log.lastIndex,
    lastingIndex: () => lastingIndex(groupMember.raft),
    pathOf: (uuid) => `${node.member.name}/${uuid}`,
    read: (uuid) =>
      now(() => host.volumes.stamped(uuid, host.processes.get(uuid)?.exit === null || host.links.hasServer(uuid))),
    write: (uuid, note) => now(() => void host.volumes.notes.set(uuid, note)),
    settle: (uuid) =>
      now(() => {
        host.links.endServer(uuid);
        host.volumes.sync(uuid);
      }),
    keep: (uuid) => now(() => host.volumes.keep(uuid)),
    forgetBase: (uuid) => now(() => void host.volumes.bases.delete(uuid)),
    isEqual: ({ uuid, node: to }) => call(node, to, (other) => isEqual(node, other, uuid)),
    sample: ({ uuid, node: to }) => call(node, to, (other) => sample(node, other, uuid)),
    ask: (to, uuid, question) => call(node, to, (_, stamps) => stamps.answer(uuid, self, question)),
    report(uuid, damage, effects) {
      const vm = getVmByUuid(groupMember.state, uuid);
      const isNew = vm !== undefined && (Object.keys(effects).length > 0 || !hasDamage(vm.damages, self, damage));
      const report = { kind: "volume-damage", uuid, node: self, damage, ...effects } as const;
      return after(submit(isNew ? { ...report, name: vm.spec.name } : undefined));
    },
    record: (uuid, stamps) => after(submit({ kind: "volume-stamp", uuid, node: self, stamps })),
    catchUp: () => after(commands.catchUp(never)),
  };
  const started = new Stamps(ports);
  for (const uuid of host.volumes.notes.keys()) spawn(started.adopt(uuid));
  return started;
}

// oxlint-disable-next-line require-yield -- a simulated comparison takes no time
function* isEqual(node: SimulatedNode, other: SimulatedNode, uuid: string): Task<boolean> {
  const [own, copy] = [node, other].map(({ host }) => host.volumes.fileOf(uuid));
  return own?.records === copy?.records && own?.origin === copy?.origin;
}

/** Files of another origin differ everywhere. Otherwise only the last records do. */
function* sample(node: SimulatedNode, other: SimulatedNode, uuid: string): Task<Sample> {
  const [own, copy] = [node, other].map(({ host }) => host.volumes.fileOf(uuid)?.origin);
  return { compared: 64, differing: own === copy ? Number(!(yield* isEqual(node, other, uuid))) : 64 };
}

/** Runs a task for a request of the worker. A `UserError` makes the request fail. */
export function runFor<Value>(waiting: Waiting, task: Task<Value>, then: (value: Value) => void): void {
  run(
    task,
    (value) => void (waiting.isOpen() && then(value)),
    (error) => {
      if (!(error instanceof UserError)) throw error;
      waiting.failed(error);
    },
  );
}

/** Throws if a check has found a file that must not be used. */
export function* requireMatch(check: Task<Damage | null>): Task<void> {
  const damage = yield* check;
  if (damage !== null) throw new UserError("DISK_FAILED", damage.detail);
}

/** Precedes each resync and each move to this host. */
export function* beforeFill(node: SimulatedNode, uuid: string, confirmed?: Stamp): Task<FoundCopy | null> {
  const { parts, host, id } = node;
  if (parts === null) throw noAnswer;
  if (passedOverAt(parts.groupMember.state, uuid, id) !== 0) host.volumes.keep(uuid);
  return (yield* parts.vms.stamps.copies.beforeFill(uuid, confirmed)).found;
}

/** Runs a task in the daemon of another host. */
export function call<Value>(
  node: SimulatedNode,
  to: NodeId,
  task: (other: SimulatedNode, stamps: Stamps) => Task<Value>,
): Pending<Value> {
  const { network, nodes, scheduler } = node.world;
  const { incarnation, traceClock } = node;
  const other = nodes.get(to);
  const carry = (arrive: () => void): void => void (network.isCut(node.id, to) || scheduler.after(travelMs, arrive));
  return pending(node, (done, failed) => {
    const reply = (settle: () => void): void => carry(() => node.runInIncarnation(incarnation, settle));
    node.later(answerWithinMs, () => failed(noAnswer));
    carry(() =>
      other?.enter(() => {
        if (other.parts === null) return;
        other.observe(traceClock);
        run(
          task(other, other.parts.vms.stamps),
          (value) => reply(() => done(value)),
          (error) => {
            if (!(error instanceof UserError)) throw error;
            reply(() => failed(error));
          },
        );
      }),
    );
  });
}
