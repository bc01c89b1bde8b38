/**
 * The rows of the table of bad days: the commands that change members, shards, workers, copies or the place of a VM.
 */

import { drainObstacles } from "../../../../src/core/state-machine/decisions/migrations/drain.ts";
import { runningRound } from "../../../../src/core/state-machine/model/cluster/round-record.ts";
import { listCopies, listVms, replicaOf, wantedVoters } from "../../../../src/core/state-machine/state/query.ts";
import { addMember } from "../../../../src/daemon/membership/add-member.ts";
import { oneTimeEnvelope } from "../../../../src/daemon/requests/one-time-envelope.ts";
import { isMember, isVoter, members } from "../../../../src/core/raft/configuration.ts";
import type { SimulatedNode } from "../../../../src/sim/node/node.ts";
import { leaderOf } from "../../../../src/sim/world/operator.ts";
import {
  readVmSetRequest,
  type VmCreateRequest,
  writeVmSetRequest,
} from "../../../../src/transport/messages.generated.ts";
import { decode, encode, type Init } from "../../../../src/transport/wire.ts";
import { type BadDay, name, uuid } from "./bad-day.ts";
import type { VirtualDaemon } from "./virtual-daemon.ts";

export interface Call {
  readonly day: BadDay;
  /** The handlers of the node that the operator asks. They take messages with all fields. */
  readonly daemon: VirtualDaemon;
  readonly aim: SimulatedNode;
  readonly request: { client: string; sequence: number; acknowledged: number; opened: null };
  readonly context: never;
}

export interface Row {
  readonly give: (call: Call) => Promise<unknown>;
  /** What exit status 0 means. It must come to hold. */
  readonly means: (day: BadDay, aim: SimulatedNode) => boolean;
  /** The loss that the command is for. */
  readonly purpose?: "failover" | "newest data" | "all data";
  /** The command names no node. */
  readonly hasNoAim?: true;
  /** The operator asks the node at which the command aims. */
  readonly isAskedAtAim?: true;
}

const timeoutMs = 3_000;
export const context = { deadlineMs: timeoutMs, caller: { kind: "node", id: "" } } as never;

const isGone = (day: BadDay, { id }: SimulatedNode): boolean => !isMember(day.configuration, id);
const runs = ({ vm }: BadDay): boolean => vm?.desired === "running" && vm.observed === "running";
const runsOnLiving = (day: BadDay): boolean => runs(day) && day.living.some(({ id }) => id === day.vm?.owner);
/** The status names the worker for which the VM waits. */
const waitsForVictim = (day: BadDay): boolean => day.isAway && day.vm?.owner === day.victim.id;

const remove: Row = {
  give: ({ daemon, aim }) => daemon.cluster.removeMember({ node: aim.member.name, keepDisks: false }, context),
  means: isGone,
};

const voters = (count: number): Row => ({
  hasNoAim: true,
  give: ({ daemon, request }) => daemon.cluster.setVoters({ request, count, hold: false }, context),
  means(day) {
    const { voters: all, learners } = day.configuration;
    const answers = ({ id }: { id: string }): boolean => day.living.some((node) => node.id === id);
    if (wantedVoters(day.state).count !== count) return false;
    return count < 3 ? all.length === count && (all.every(answers) || !day.isAway) : !learners.some(answers);
  },
});

const drain = (how: { live?: true; asserted?: string }): Row => ({
  give: ({ daemon, request, aim }) =>
    daemon.worker.setAdmin(
      {
        request,
        node: aim.member.name,
        admin: "draining",
        asserted: "",
        releasesBound: false,
        live: false,
        returnVms: false,
        ...how,
      },
      context,
    ),
  means({ state }, { id }) {
    const admin = state.workers.get(id)?.admin;
    return admin === "drained" ? listVms(state, id).length === 0 : drainObstacles(state, id, 1).length > 0;
  },
});

const migrate = (live: boolean): Row => ({
  give: ({ daemon, request, aim }) =>
    daemon.vm.migrate({ request, name, to: aim.member.name, live, storage: "", expected: null }, context),
  // A move to a worker that fails is given up, with a reason.
  means: (day, aim) =>
    waitsForVictim(day) ||
    (day.vm?.migration === undefined &&
      (day.vm?.owner === aim.id || aim === day.victim || day.victim !== day.nodes.spare)),
});

const start = (acceptDataLoss: boolean, namesCopy = false): Row => ({
  ...(namesCopy ? { purpose: "newest data" } : { hasNoAim: true }),
  give: ({ daemon, request, aim }) =>
    daemon.vm.start(
      { request, name, acceptDataLoss, from: namesCopy ? aim.member.name : "", uuid: "", expected: null, boot: "" },
      context,
    ),
  means: (day) => runsOnLiving(day) || (!acceptDataLoss && waitsForVictim(day)),
});

const submit = (command: (aim: SimulatedNode) => object) => (call: Call) =>
  call.daemon.requests.execute(oneTimeEnvelope(command(call.aim) as never), timeoutMs);

const hasCopyInSync = ({ state }: BadDay): boolean => replicaOf(state, uuid)?.state === "in-sync";

const set =
  (values: Init<VmCreateRequest>) =>
  ({ daemon, request }: Call) => {
    const sent = encode(writeVmSetRequest, { request, name, settings: Object.keys(values), values });
    return daemon.vm.set(decode(readVmSetRequest, sent), context);
  };

/** By the words that an operator types. `NODE` is the node at which the command aims. */
export const rows: Readonly<Record<string, Row>> = {
  "cluster remove NODE": remove,
  "cluster leave": { ...remove, isAskedAtAim: true },
  "cluster replace NODE": {
    give: ({ daemon, day, aim }) =>
      daemon.cluster.replaceMembers({ leaving: [aim.member.name], entering: [day.learner.member.name] }, context),
    means: (day, aim) => isGone(day, aim) && isVoter(day.configuration, day.learner.id),
  },
  "cluster promote NODE": {
    give: ({ daemon, aim }) => daemon.cluster.promoteMember({ node: aim.member.name }, context),
    means: (day, { id }) => isVoter(day.configuration, id),
  },
  "cluster voters 1": voters(1),
  "cluster voters 2": voters(2),
  "cluster voters 5": voters(5),
  "cluster join": {
    hasNoAim: true,
    give({ daemon, day }) {
      const joiner = day.newNode();
      joiner.start();
      return addMember(daemon.requests as never, joiner.member, timeoutMs);
    },
    means: (day) => members(day.configuration).length === 5,
  },
  "cluster readdress NODE": {
    give: ({ daemon, aim: { id, member } }) =>
      daemon.changes.readdress([{ id, from: member.address, to: "10.0.0.99:7400" }], timeoutMs),
    means: (day, aim) =>
      members(day.configuration).some(({ id, address }) => id === aim.id && address.includes(".99:")),
  },
  "cluster transfer NODE": {
    give: ({ daemon, aim }) => daemon.cluster.transferLeadership({ node: aim.member.name, group: "" }, context),
    means: (day, aim) => leaderOf(day.world) === aim,
  },
  "cluster prefer NODE": {
    give: ({ daemon, aim }) => daemon.cluster.preferLeader({ node: aim.member.name, region: "", group: "" }, context),
    means: (day, aim) => day.isLost(aim) || leaderOf(day.world) === aim,
  },
  "cluster maintain --only NODE --reboot": {
    give({ daemon, request, aim }) {
      const round = { run: "", reboot: true, only: [aim.member.name], ifNotLive: "restart", stepTimeoutMs: 8_000 };
      return daemon.maintenance.startMaintenance({ request, ...round }, context);
    },
    // With --detach. A round that cannot go on ends, and says why.
    means: ({ state }) => state.rounds.size > 0 && runningRound(state) === undefined,
  },
  "worker drain NODE": drain({ live: true }),
  "worker drain NODE --restart": drain({}),
  "worker drain NODE --dead": drain({ asserted: "ada: powered off" }),
  "worker undrain NODE": {
    give: ({ daemon, request, aim }) =>
      daemon.worker.setAdmin({ request, node: aim.member.name, admin: "active", asserted: "" } as never, context),
    means: ({ state }, { id }) => state.workers.get(id)?.admin === "active",
  },
  "worker remove NODE": {
    give: ({ daemon, request, aim }) => daemon.worker.remove({ request, node: aim.member.name }, context),
    means: ({ state }, { id }) => !state.workers.has(id),
  },
  "worker register NODE --cpus 1": {
    purpose: "failover",
    give: submit(({ id: node, member }) => {
      return {
        kind: "worker-register",
        node,
        name: member.name,
        cpus: 1,
        memoryMib: 4_096,
        diskMib: 4_096,
        drivers: ["qemu"],
      };
    }),
    means: ({ state }, { id }) => state.workers.get(id)?.cpus === 1,
  },
  "volume forget db NODE": {
    give: ({ daemon, request, aim }) => daemon.vm.forgetVolume({ request, vm: name, node: aim.member.name }, context),
    means: (day, aim) =>
      day.isLost(aim) || !listCopies(day.state, uuid).some(({ node, state }) => node === aim.id && state === undefined),
  },
  "vm migrate db --to NODE": migrate(false),
  "vm migrate db --live --to NODE": migrate(true),
  "vm start db": start(false),
  "vm start db --accept-data-loss": start(true),
  "vm start db --accept-data-loss --from NODE": start(true, true),
  "vm restart db": {
    hasNoAim: true,
    give: ({ daemon, request }) =>
      daemon.vm.restart({ request, name, force: true, graceMs: 0, expected: null, boot: "" }, context),
    means: (day) => runsOnLiving(day) || waitsForVictim(day),
  },
  "vm set db --replicas 1": {
    hasNoAim: true,
    purpose: "failover",
    give: set({ replicas: 1 }),
    // Its purpose is to have one copy, not none.
    means: (day) => replicaOf(day.state, uuid) === undefined && !waitsForVictim(day),
  },
  "vm set db --failover never": {
    hasNoAim: true,
    purpose: "failover",
    give: set({ failover: "never" }),
    means: (day) => day.vm?.spec.failover === "never" && (!waitsForVictim(day) || !hasCopyInSync(day)),
  },
  "vm delete db": {
    hasNoAim: true,
    purpose: "all data",
    give: ({ daemon, request }) =>
      daemon.vm.delete({ request, name, acceptDataLoss: false, from: "", uuid: "", expected: null, boot: "" }, context),
    means: ({ vm }) => vm === undefined,
  },
};
