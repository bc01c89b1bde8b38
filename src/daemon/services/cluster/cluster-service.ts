/** Handlers of the gRPC service `Cluster`. */

import { hasNoProcess } from "../../../core/state-machine/decisions/vms/vm-patch.ts";
import { isPinned } from "../../../core/state-machine/model/vms/pinning.ts";
import { listAcknowledgements } from "../../../core/state-machine/state/acknowledgements.ts";
import { isCheckOn, listCheckpoints, listVms, wantedVoters } from "../../../core/state-machine/state/query.ts";
import { strandedAdvice, UserError } from "../../../base/errors.ts";
import type { CheckpointStore } from "../../../trace/checkpoint-files.ts";
import type {
  CallerStatus,
  ClusterStatusResponse,
  Freshness,
  MachineUse,
  NodeStatusRequest,
  NodeStatusResponse,
} from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { DialNode } from "../../host/connections.ts";
import type { Reload } from "../../host/reload.ts";
import type { Certificates } from "../../membership/certificates.ts";
import type { CheckDuty } from "../../traces/check-duty.ts";
import type { DuplicateCheck } from "../../membership/duplicate-check.ts";
import type { Levels } from "../../membership/levels.ts";
import type { Membership } from "../../membership/membership.ts";
import type { Command, Envelope } from "../../../core/state-machine/model/commands.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { BlockedFailoverSurveys } from "../workers/blocked-failovers.ts";
import { isCheckUnchosen } from "../../../core/state-machine/decisions/cluster/trace.ts";
import { recorded, recordedStream } from "../logins/access-record.ts";
import { type AddressParts, addressesFor, readdress } from "./address-service.ts";
import { setDataAddresses } from "./data-address-service.ts";
import { executeAsked, hashedEnvelope, readAs, requireCluster, timeoutOf } from "../service-parts.ts";
import { backUp, type BackupParts } from "../backups/backup-service.ts";
import { joinCluster, type JoinParts } from "./join-service.ts";
import { confirmedTransfer } from "./leader-transfer.ts";
import { StopNotice } from "./stop-notice.ts";
import { storedFileHandlers } from "../traces/stored-file-service.ts";
import type { TraceReading } from "../traces/trace-reading.ts";
import { readCheckpoint, recordCheckpoint, setCheck } from "../traces/trace-service.ts";
import type { GuestAccessHandlers } from "../networks/guest-access-service.ts";
import type { FailoverHandlers } from "../workers/failover-service.ts";
import type { MaintenanceHandlers } from "../workers/maintenance-service.ts";
import type { RestoreHandlers } from "../backups/restore-service.ts";
import type { ScheduleHandlers } from "../backups/schedule-service.ts";
import type { LoginHandlers } from "../logins/login-service.ts";
import type { WebHandlers } from "../logins/web-service.ts";
import type { ApiTokenHandlers } from "../logins/api-token-service.ts";
import type { UserHandlers } from "../logins/user-service.ts";
import { acknowledgeViolation, reportViolation } from "../traces/violation-service.ts";
import { readEvents } from "../monitoring/event-service.ts";
import { damagedDisks } from "../disks/damage-view.ts";
import { missingCopies } from "../disks/replica-view.ts";
import { groupStatus } from "../views.ts";
import type { ProjectHandlers } from "../vms/project-service.ts";
import type { NetworkHandlers } from "../networks/network-service.ts";
import { heldCredentials, lackingCredentials } from "../../../core/state-machine/state/omitted-credentials.ts";
import { type NotifyHandlers, targetViews } from "../monitoring/notify-service.ts";
import { preferLeader } from "./region-service.ts";
import { shardingOf, type ShardHandlers } from "../kv/shard-service.ts";
import { isShardName, openedFor, preferInShard, transferInShard, wholeTreeOf } from "../kv/shard-orders.ts";
import type { ShutdownHandlers } from "./shutdown-service.ts";
import type { ValidationHandlers } from "./validation-service.ts";

export interface ClusterServiceParts extends BackupParts, AddressParts, JoinParts {
  readonly duplicateCheck: () => DuplicateCheck;
  readonly membership: () => Membership;
  readonly self: { readonly id: string; readonly name: string };
  readonly levels: Levels;
  readonly certificates: Certificates;
  readonly dialNode: DialNode;
  readonly traceReading: TraceReading;
  readonly checkpointStore: CheckpointStore;
  readonly checkDuty: Pick<CheckDuty, "archive">;
  readonly nodeStatus: () => Init<NodeStatusResponse>;
  readonly machineUse: () => Promise<MachineUse>;
  readonly reload: Reload;
  /** Milliseconds until the lease of this worker ends; null: no VMs run here. */
  readonly leaseLeftMs: () => number | null;
  /** What the end of the lease does to a VM here; undefined if it has no process with a deadline. */
  readonly onLeaseLoss: (vm: VmRecord) => string | undefined;
  /** Gets the lease for a restart of this daemon, if it can. */
  readonly prepareRestart: () => Promise<void>;
}

type ClusterHandlers = Omit<
  ServiceHandlers["cluster"],
  | keyof ScheduleHandlers
  | keyof RestoreHandlers
  | keyof FailoverHandlers
  | keyof GuestAccessHandlers
  | keyof NotifyHandlers
  | keyof MaintenanceHandlers
  | keyof ShutdownHandlers
  | keyof ValidationHandlers
  | keyof ShardHandlers
  | keyof ApiTokenHandlers
  | keyof UserHandlers
  | keyof WebHandlers
  | keyof LoginHandlers
  | keyof ProjectHandlers
  | keyof NetworkHandlers
  | "history"
  | "readHistory"
  | "copyHistory"
  | "exportAudit"
  | "networkStatus"
  | "tunnelKey"
>;

export function clusterService(parts: ClusterServiceParts): ClusterHandlers {
  const { groupMember, self, clusterId, epoch } = parts;
  const failoverSurveys = new BlockedFailoverSurveys();
  return {
    ...daemonItself(parts),
    async identify(asked, context) {
      parts.duplicateCheck().noteQuestion(asked, context.caller);
      return {
        nodeId: self.id,
        name: self.name,
        clusterId: clusterId(),
        epoch: epoch(),
        instance: parts.duplicateCheck().instance,
        program: parts.levels.program(),
        removedIndex: groupMember.state.former.get(asked.nodeId)?.removedIndex ?? 0,
        timeMs: Date.now(),
        ...addressesFor(parts, asked.nodeId, context),
      };
    },
    readdress: (asked, context) => readdress(parts, asked, context),
    setDataAddresses: (asked, context) => setDataAddresses(parts, asked, context),
    async initialize(_request, context) {
      return { clusterId: await parts.membership().initialize(timeoutOf(context)), nodeId: self.id };
    },
    async createToken(asked, context) {
      requireCluster(parts);
      const ttlMs = (asked.ttlSeconds === 0 ? 3600 : asked.ttlSeconds) * 1000;
      const envelope = (command: Command): Envelope => hashedEnvelope(parts, asked, command, context);
      return parts.membership().createToken(envelope, asked.name, ttlMs, timeoutOf(context));
    },
    joinCluster: (asked, context) => joinCluster(parts, asked, context),
    async addMember({ nodeId: id, name, address, token, standby, program }, context) {
      const joiner = { id, name, address, ...(standby ? { standby: true as const } : {}) };
      const { caller } = context;
      const added = await parts.membership().addMember(joiner, token, program?.most ?? 1, caller, timeoutOf(context));
      return {
        ...added,
        epoch: epoch(),
        program: parts.levels.program(),
        configuration: Buffer.from(JSON.stringify(added.configuration)),
      };
    },
    async removeMember({ node, keepDisks }, context) {
      requireCluster(parts);
      const { changes } = parts.membership();
      const access = { what: "cluster-remove", subject: node, endsDaemon: () => changes.hasLeft };
      const { id, index } = await recorded(parts, context, access, () =>
        changes.remove(node, timeoutOf(context), keepDisks, parts.checkDuty.archive),
      );
      return { nodeId: id, configurationIndex: index, credentials: heldCredentials(groupMember.state) };
    },
    ...memberChanges(parts),
    ...orders(parts),
    async clusterStatus({ read, withCopies }, context) {
      const status = statusOf(parts, await readAs(parts, read, context));
      if (!withCopies) return status;
      const failingTargets = targetViews(groupMember.state).filter(({ failure }) => failure !== "");
      const [missing, damaged] = await Promise.all([missingCopies(groupMember.state), damagedDisks(groupMember.state)]);
      const blocked = await failoverSurveys.view(groupMember.state);
      return {
        ...status,
        failingTargets,
        blockedFailovers: blocked,
        missingCopies: missing,
        damagedDisks: damaged,
        lackingCredentials: lackingCredentials(groupMember.state),
        isCheckUnchosen: isCheckUnchosen(groupMember.state),
      };
    },

    ...traceChecks(parts),
    ...storedFileHandlers(parts),
    ...clusterStreams(parts),
  };
}

function statusOf(parts: ClusterServiceParts, freshness: Init<Freshness>): Init<ClusterStatusResponse> {
  const { groupMember, clusterId, epoch } = parts;
  return {
    freshness,
    clusterId: clusterId(),
    epoch: epoch(),
    group: groupStatus(groupMember),
    level: parts.levels.program().level,
    ...votersOf(parts),
    checkpoints: listCheckpoints(groupMember.state),
    checkOn: isCheckOn(groupMember.state),
    acknowledgements: listAcknowledgements(groupMember.state),
    tree: wholeTreeOf(groupMember.state),
    sharding: shardingOf(groupMember.state),
  };
}

function traceChecks(
  parts: ClusterServiceParts,
): Pick<ServiceHandlers["cluster"], "recordCheckpoint" | "setCheck" | "reportViolation" | "acknowledgeViolation"> {
  return {
    recordCheckpoint: (request, context) => recordCheckpoint(parts, request, context),
    setCheck: (request, context) => setCheck(parts, request, context),
    reportViolation: (request, context) => reportViolation(parts, request, context),
    acknowledgeViolation: (request, context) => acknowledgeViolation(parts, request, context),
  };
}

function clusterStreams(
  parts: ClusterServiceParts,
): Pick<ServiceHandlers["cluster"], "events" | "trace" | "readCheckpoint" | "backup"> {
  const { self, traceReading } = parts;
  return {
    async *trace(request, { signal }) {
      const isOwn = ["", self.id].includes(request.node);
      yield* traceReading.read(
        { ...request, node: isOwn ? self.id : parts.membership().resolve(request.node).id },
        signal,
      );
    },
    readCheckpoint: ({ hash }) => readCheckpoint(parts.checkpointStore, hash),
    events: (request, context) => readEvents(parts, request, context),
    async *backup(request, context) {
      const access = { what: "cluster-backup", subject: parts.self.name };
      yield* recordedStream(parts, context, access, () => backUp(parts, request, context));
    },
  };
}

/** Handlers of requests that the leader carries out. */
function orders(
  parts: ClusterServiceParts,
): Pick<ServiceHandlers["cluster"], "raiseLevel" | "secure" | "rotateCa" | "transferLeadership"> {
  const { requests } = parts;
  return {
    async secure(_request, context) {
      requireCluster(parts);
      const without = await recorded(parts, context, { what: "cluster-secure", subject: "cluster" }, () =>
        parts.certificates.secure(timeoutOf(context)),
      );
      return { without: without.map(({ name }) => name) };
    },
    async rotateCa({ finish }, context) {
      requireCluster(parts);
      await recorded(parts, context, { what: "cluster-rotate-ca", subject: finish ? "finish" : "cluster" }, () =>
        parts.certificates.rotate(finish, timeoutOf(context)),
      );
      return {};
    },
    async raiseLevel({ without, hold }, context) {
      // A node that has just started has the level of its snapshot, until it has replayed its log.
      await readAs(parts, { consistent: true }, context);
      const members = without.map((node) => parts.membership().resolve(node).id);
      const level = hold ? parts.levels.levelToHold() : parts.levels.targetLevel(members);
      await recorded(
        parts,
        context,
        { what: hold ? "cluster-hold-level" : "cluster-upgrade", subject: "cluster" },
        () =>
          requests.changeLevel(
            hold ? { kind: "hold-level", level } : { kind: "raise-level", level, without: members },
            timeoutOf(context),
          ),
      );
      return { level };
    },
    async transferLeadership({ node, group }, context) {
      requireCluster(parts);
      const member = node === "" ? null : parts.membership().resolve(node);
      if (isShardName(group)) return transferInShard(parts, group, member, context);
      const to = member?.id ?? null;
      const access = { what: "cluster-transfer", subject: node || "cluster" };
      const transfer = () => confirmedTransfer(parts, to, 0.9 * timeoutOf(context));
      return { leaderId: await recorded(parts, context, access, transfer) };
    },
  };
}

/** Handlers for the daemon itself. Its status shows whether it is about to stop. */
function daemonItself(
  parts: ClusterServiceParts,
): Pick<ServiceHandlers["cluster"], "nodeStatus" | "nodeSettings" | "reloadNode" | "announceStop" | "stopNode"> {
  const notice = new StopNotice(monotonicClock);
  return {
    async nodeStatus({ nodeId, withUse, keys }, context) {
      if (nodeId !== "" && nodeId !== parts.self.id) return statusOfMember(parts, { nodeId, withUse }, context);
      const use = withUse ? await parts.machineUse() : null;
      const opened = await openedFor(parts, keys, timeoutOf(context));
      const status = parts.nodeStatus();
      return {
        ...status,
        stopping: status.stopping === true || notice.isInForce,
        use,
        caller: callerStatus(context),
        opened,
        duplicatedIds: parts.duplicateCheck().duplicated,
      };
    },
    nodeSettings: () => Promise.resolve(parts.reload.settings),
    async reloadNode(_request, context) {
      const access = { what: "node-reload", subject: parts.self.name, isAlwaysAllowed: true };
      return recorded(parts, context, access, () => parts.reload.run());
    },
    async announceStop({ withdraw }) {
      if (withdraw) notice.withdraw();
      else notice.announce();
      return {};
    },
    async stopNode({ announced, forRestart }, context) {
      if (announced && !notice.isInForce)
        throw new UserError("WRONG_STATE", "the safe stop took too long, so other nodes may count on this one again", {
          node: parts.self.id,
          next: "Try again.",
        });
      notice.announce();
      // A stopped daemon can record nothing, so the outcome says that the stop begins.
      await recorded(parts, context, { what: "node-stop", subject: parts.self.name, isAlwaysAllowed: true }, () =>
        forRestart ? parts.prepareRestart() : undefined,
      );
      parts.stopSoon("asked to stop");
      const vms = listVms(parts.groupMember.state, parts.self.id).filter((vm) => !hasNoProcess(vm));
      const namesOf = (wanted: readonly VmRecord[]) => wanted.map(({ spec }) => spec.name);
      return {
        leaseMs: parts.leaseLeftMs(),
        bound: namesOf(vms.filter(isPinned)),
        frozen: namesOf(vms.filter((vm) => parts.onLeaseLoss(vm) === "freeze")),
        killed: namesOf(vms.filter((vm) => parts.onLeaseLoss(vm) === "kill")),
      };
    },
  };
}

function callerStatus({ caller }: CallContext): Init<CallerStatus> | null {
  if (caller.kind === "local") return { name: "@local", role: caller.role };
  return caller.kind === "user" ? { name: caller.name, role: caller.role, projects: caller.projects } : null;
}

async function statusOfMember(
  { dialNode, self }: ClusterServiceParts,
  { nodeId: node, withUse }: Pick<NodeStatusRequest, "nodeId" | "withUse">,
  context: CallContext,
): Promise<Init<NodeStatusResponse>> {
  const member = dialNode(node, timeoutOf(context), context.caller);
  if (member === null) throw new UserError("NOT_FOUND", `no member has the id ${node}`);
  try {
    return await member.cluster.nodeStatus({ withUse });
  } catch (error) {
    if (!(error instanceof UserError) || error.code !== "UNAUTHENTICATED") throw error;
    throw new UserError("WRONG_STATE", `it does not trust ${self.name}; ${strandedAdvice}`);
  } finally {
    member.close();
  }
}

function votersOf({
  groupMember: { state },
}: ClusterServiceParts): Pick<ClusterStatusResponse, "wantedVoters" | "votersHeld"> {
  const { count, isHeld } = wantedVoters(state);
  return { wantedVoters: count, votersHeld: isHeld };
}

/** Handlers of changes to existing members. */
function memberChanges(
  parts: ClusterServiceParts,
): Pick<
  ServiceHandlers["cluster"],
  "replaceMembers" | "promoteMember" | "preferLeader" | "setVoters" | "setTreeLimit"
> {
  return {
    async replaceMembers({ leaving, entering }, context) {
      requireCluster(parts);
      if (leaving.length === 0 || entering.length === 0)
        throw new UserError("INVALID_ARGUMENT", "name the member that leaves and the one that replaces it");
      const { changes } = parts.membership();
      const { index, complete } = await recorded(
        parts,
        context,
        {
          what: "cluster-replace",
          subject: `${leaving.join(", ")} by ${entering.join(", ")}`,
          endsDaemon: () => changes.hasLeft,
        },
        () => changes.replace(leaving, entering, timeoutOf(context), parts.checkDuty.archive),
      );
      return { configurationIndex: index, complete };
    },
    async promoteMember({ node }, context) {
      requireCluster(parts);
      const { id, index } = await recorded(parts, context, { what: "cluster-promote", subject: node }, () =>
        parts.membership().changes.promote(node, timeoutOf(context)),
      );
      return { nodeId: id, configurationIndex: index };
    },
    async setVoters(asked, context) {
      requireCluster(parts);
      const { count: present } = wantedVoters(parts.groupMember.state);
      const count = asked.count === 0 ? present : asked.count;
      const command = { kind: "voters-set", count, isHeld: asked.hold } as const;
      await executeAsked(parts, asked, command, context);
      return { count };
    },
    async setTreeLimit(asked, context) {
      requireCluster(parts);
      const command = { kind: "tree-limit", limitMib: asked.limitMib } as const;
      await executeAsked(parts, asked, command, context);
      return { tree: wholeTreeOf(parts.groupMember.state) };
    },
    async preferLeader(asked, context) {
      requireCluster(parts);
      if (isShardName(asked.group))
        return preferInShard(parts, asked, asked.node === "" ? null : parts.membership().resolve(asked.node), context);
      return recorded(
        parts,
        context,
        { what: "cluster-prefer", subject: asked.node || (asked.region === "" ? "none" : "a region") },
        () => preferLeader(parts, parts.membership().changes, asked, context),
      );
    },
  };
}
