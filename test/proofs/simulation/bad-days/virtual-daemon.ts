/**
 * Runs the handlers of the daemon on a simulated node. They are async functions, so virtual time stands still after
 * each answer until their promises have settled.
 */

import { UserError } from "../../../../src/base/errors.ts";
import { MemberChanges } from "../../../../src/daemon/membership/member-changes.ts";
import { VoterKeeping } from "../../../../src/daemon/membership/voter-keeping.ts";
import { Requests } from "../../../../src/daemon/requests/requests.ts";
import { clusterService } from "../../../../src/daemon/services/cluster/cluster-service.ts";
import { maintenanceHandlers } from "../../../../src/daemon/services/workers/maintenance-service.ts";
import { replicasOf } from "../../../../src/daemon/services/cluster/node-status.ts";
import { groupStatus } from "../../../../src/daemon/services/views.ts";
import { vmService } from "../../../../src/daemon/services/vms/vm-service.ts";
import { workerService } from "../../../../src/daemon/services/workers/worker-service.ts";
import { members } from "../../../../src/core/raft/configuration.ts";
import { configurationInForce } from "../../../../src/core/raft/state.ts";
import type { Attempt } from "../../../../src/core/loops/attempts.ts";
import type { SimulatedNode } from "../../../../src/sim/node/node.ts";
import type { World } from "../../../../src/sim/world/world.ts";
import { startRounds } from "./virtual-maintenance.ts";

const maintainEveryMs = 100;
const lookEveryMs = 10;

/** Like `new Promise`. Virtual time goes on when all that waits for the result has run. */
export function inVirtualTime<Value>(world: World, start: (done: (value: Value) => void) => void): Promise<Value> {
  return new Promise((resolve) =>
    start((value) => {
      resolve(value);
      if (world.waiting.length === 0) world.waiting.push(() => new Promise((settled) => setImmediate(settled)));
    }),
  );
}

export const pass = (world: World, ms: number): Promise<void> =>
  inVirtualTime(world, (done) => world.scheduler.after(ms, done));

export type VirtualDaemon = ReturnType<typeof startDaemon>;

const daemons = new WeakMap<object, VirtualDaemon>();

/** Returns the handlers of the present process of a node. */
export function daemonOf(node: SimulatedNode): VirtualDaemon {
  if (!daemons.has(node.parts!)) daemons.set(node.parts!, startDaemon(node));
  return daemons.get(node.parts!)!;
}

function startDaemon(node: SimulatedNode) {
  const groupMember = node.groupMember!;
  const requests = requestsOf(node);
  const resolve = (wanted: string) => {
    const all = members(configurationInForce(groupMember.raft).configuration);
    const found = all.find(({ id, name }) => id === wanted || name === wanted);
    if (found === undefined) throw new UserError("NOT_FOUND", `no member has the id or name ${wanted}`);
    return found;
  };
  const dialNode = (to: string, timeoutMs: number) => ({
    cluster: {
      nodeStatus: async () =>
        (await call(node, to, timeoutMs, (other, done) => done(statusOf(other)))) ??
        Promise.reject(new UserError("TIMEOUT", "no answer")),
    },
    // Simulated files are never damaged, and have no snapshots.
    vm: {
      listLocalSnapshots: async () =>
        (await call(node, to, timeoutMs, (_other, done) => done({ snapshots: [] }))) ??
        Promise.reject(new UserError("UNREACHABLE", "no answer")),
      salvageDisk: async () =>
        (await call(node, to, timeoutMs, (_other, done) => done({ dataNote: "" }))) ??
        Promise.reject(new UserError("UNREACHABLE", "no answer")),
    },
    close() {},
  });
  const common = { groupMember, requests, dialNode, clock: requests.clock, log: { info() {}, debug() {} } };
  const changes = new MemberChanges({ ...common, self: node.id, resolve } as never);
  const voters = new VoterKeeping({ ...common, self: node.member } as never);
  node.every(maintainEveryMs, maintainEveryMs, () => {
    if (groupMember.raft.role === "Leader") void inVirtualTime(node.world, (done) => done(voters.maintain()));
  });
  const parts = {
    ...common,
    clusterId: () => "simulated",
    // Simulated traces have no files, and so no archive.
    checkDuty: {},
    membership: () => ({ changes, resolve }),
    resolveNode: (wanted: string) => resolve(wanted).id,
    health: () => ({ health: "healthy", silentMs: 0 }),
    askOwner: ({ owner, uuid }: { owner: string; uuid: string }) => askOwner(node, owner, uuid),
    salvage: async () => "",
    snapshots: { list: async () => [] },
    localPid: () => 0,
    isGone: () => false,
    reports: { guests: async () => () => ({}), offsets: async () => new Map() },
  };
  return {
    requests,
    changes,
    rounds: startRounds(node, common as never),
    maintenance: maintenanceHandlers(parts as never),
    cluster: clusterService({ ...parts, self: node.member } as never),
    worker: workerService({ ...parts, self: node.member } as never),
    vm: vmService({ ...parts, self: node.id } as never),
  };
}

function statusOf(node: SimulatedNode): object {
  const groupMember = node.groupMember!;
  return {
    nodeId: node.id,
    groups: [groupStatus(groupMember)],
    secondCopies: replicasOf(groupMember.state, node.id),
    stopping: daemonOf(node).rounds.isRebooting,
    mayReboot: true,
  };
}

function requestsOf(node: SimulatedNode): Requests {
  const { world, incarnation } = node;
  const { attempts } = node.parts!;
  const inNode = (method: "propose" | "read" | "change" | "transfer") => {
    return (...given: unknown[]): void => {
      const done = given.pop() as (attempt: Attempt) => void;
      const answered = (attempt: Attempt): void => void inVirtualTime(world, (settle) => settle(done(attempt)));
      node.runInIncarnation(incarnation, () => Reflect.apply(attempts[method], attempts, [...given, answered]));
    };
  };
  class VirtualRequests extends Requests {
    /** A process that has ended continues, too, so that its calls come to their deadlines. */
    override nextChange(ms: number): Promise<void> {
      return pass(world, Math.max(1, Math.min(ms, lookEveryMs)));
    }
  }
  const virtualAttempts = {
    propose: inNode("propose"),
    read: inNode("read"),
    change: inNode("change"),
    transfer: inNode("transfer"),
    callRoll: (timeoutMs: number) => node.runInIncarnation(incarnation, () => attempts.callRoll(timeoutMs)),
  };
  return new VirtualRequests("meta", node.groupMember!, virtualAttempts as never, () => node.clock.localMs(), {
    self: node.id,
    addressOf: () => null,
    levelRaise: () => ({ refusalOfChange: null }) as never,
    renew: () => Promise.reject(new Error("the simulator renews the leases itself")),
    assertOff: (gone, asserted) =>
      inVirtualTime(world, (done) => node.enter(() => node.parts!.leases!.assertOff(gone, asserted, done))),
    async ask(leader, _group, question, timeoutMs) {
      const attempt = await call<Attempt>(node, leader, timeoutMs, (other, done) => {
        void daemonOf(other).requests.attemptHere(question, timeoutMs).then(done);
      });
      return attempt ?? { kind: "late" };
    },
  });
}

async function askOwner(node: SimulatedNode, owner: string, uuid: string) {
  const here = await call(node, owner, 1_000, ({ host }, done) =>
    done({ pid: 0, hasData: host.volumes.has(uuid), guest: { machine: "", model: "" } }),
  );
  return here ?? { pid: 0 };
}

/** A call over the simulated network, with the logical clocks of both traces. Null: no answer in time. */
function call<Value>(
  from: SimulatedNode,
  to: string,
  timeoutMs: number,
  handle: (other: SimulatedNode, done: (value: Value) => void) => void,
): Promise<Value | null> {
  const { world } = from;
  const other = world.nodes.get(to)!;
  const carry = (sender: SimulatedNode, receiver: SimulatedNode, arrive: () => void): void => {
    sender.flush();
    const clock = sender.traceClock;
    world.network.carry(sender.id, receiver.id, () =>
      receiver.enter(() => {
        receiver.observe(clock);
        void inVirtualTime(world, (done) => done(arrive()));
      }),
    );
  };
  return inVirtualTime(world, (done) => {
    world.scheduler.after(timeoutMs, () => done(null));
    carry(from, other, () => handle(other, (value) => carry(other, from, () => done(value))));
  });
}
