/** Creates the handlers of all gRPC services of a daemon. */

import type { Duplex } from "node:stream";
import type { DriverName, NodeId, VmRecord } from "../../core/state-machine/model/records.ts";
import type { CheckpointStore } from "../../trace/checkpoint-files.ts";
import type {
  MachineUse,
  NodeStatusResponse,
  VmCarryChunk,
  VmCarryRequest,
  VmDiskPiece,
  VmDiskRequest,
} from "../../transport/messages.generated.ts";
import type { ServiceHandlers } from "../../transport/service.ts";
import type { Init } from "../../transport/wire.ts";
import type { KvmObstacle, RunDir } from "../../drivers/driver.ts";
import type { DataRoutes, DialNode } from "../host/connections.ts";
import type { BuiltInImage } from "../host/drivers.ts";
import { apiTokenHandlers } from "./logins/api-token-service.ts";
import { importVolume } from "./disks/volume-import.ts";
import { clusterService } from "./cluster/cluster-service.ts";
import { kvService } from "./kv/kv-service.ts";
import { guestAccessHandlers } from "./networks/guest-access-service.ts";
import { failoverHandlers } from "./workers/failover-service.ts";
import { maintenanceHandlers } from "./workers/maintenance-service.ts";
import { imageService } from "./disks/image-service.ts";
import type { Reload } from "../host/reload.ts";
import type { CheckDuty } from "../traces/check-duty.ts";
import type { Certificates } from "../membership/certificates.ts";
import type { DuplicateCheck } from "../membership/duplicate-check.ts";
import type { BroughtDisks } from "../worker/disks/brought-disks.ts";
import type { JoinParts } from "./cluster/join-service.ts";
import type { Levels } from "../membership/levels.ts";
import type { PointInTimeViews } from "../worker/backups/point-in-time-views.ts";
import type { IncomingVolumes } from "../worker/backups/incoming-volumes.ts";
import type { Snapshots } from "../worker/backups/snapshots.ts";
import type { Encryption } from "../worker/networks/encryption.ts";
import type { LocalExecutor } from "../worker/local-executor.ts";
import type { LocalImages } from "../worker/local-images.ts";
import type { LocalNetworks } from "../worker/networks/local-networks.ts";
import type { LocalOverlay } from "../worker/networks/local-overlay.ts";
import type { LocalQemu } from "../worker/local-qemu.ts";
import type { Membership } from "../membership/membership.ts";
import type { BackupParts } from "./backups/backup-service.ts";
import { serviceService, taskService } from "./vms/program-service.ts";
import type { VmHere } from "../peers.ts";
import { type AuditParts, exportAudit } from "./traces/audit-service.ts";
import { type CallLineParts, withCallLines } from "./traces/call-lines.ts";
import type { TraceReading } from "./traces/trace-reading.ts";
import { restoreHandlers } from "./backups/restore-service.ts";
import type { TargetReadings } from "../worker/backups/target-readings.ts";
import { scheduleHandlers } from "./backups/schedule-service.ts";
import { type UsageParts, usageHandlers } from "./monitoring/usage-service.ts";
import { withHandover } from "./monitoring/event-log-handover.ts";
import { copyEventLog, type EventLogParts, readEventLog, sendEventLog } from "./monitoring/event-log-service.ts";
import { userHandlers } from "./logins/user-service.ts";
import { type LoginParts, loginHandlers } from "./logins/login-service.ts";
import { type WebParts, webHandlers } from "./logins/web-service.ts";
import { vmService } from "./vms/vm-service.ts";
import { workerService } from "./workers/worker-service.ts";
import type { CopyKeeper } from "../worker/replicas/copy-keeper.ts";
import { networkStatus } from "./networks/network-status.ts";
import { projectHandlers } from "./vms/project-service.ts";
import { type NotifyParts, notifyHandlers } from "./monitoring/notify-service.ts";
import { networkHandlers } from "./networks/network-service.ts";
import { shardHandlers } from "./kv/shard-service.ts";
import type { AddressParts } from "./cluster/address-service.ts";
import type { ClaimParts } from "./vms/node-claims.ts";
import { shutdownHandlers } from "./cluster/shutdown-service.ts";
import type { PoolDuty } from "../worker/disks/pool-duty.ts";
import { poolHandlers } from "./disks/pool-service.ts";
import { limitToProjects } from "./projects/project-wall.ts";
import type { ProbeParts } from "./cluster/node-probe.ts";
import { validationHandlers } from "./cluster/validation-service.ts";
import type { MemberReports } from "../membership/member-reports.ts";

export interface DaemonParts extends LoginParts, WebParts, BackupParts, ClaimParts, AddressParts, EventLogParts {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly config: ClaimParts["config"] & NotifyParts["config"] & ProbeParts["config"];
  readonly dataDir: string;
  /** Acquires the lease that a worker needs to run VMs. */
  readonly acquireLease: (timeoutMs: number) => Promise<void>;
  readonly leaseLeftMs: () => number | null;
  readonly onLeaseLoss: (vm: VmRecord) => string | undefined;
  readonly prepareRestart: () => Promise<void>;
  /** Health of a worker as this node sees it. Valid only on the leader. */
  readonly health: (node: NodeId) => { readonly health: string; readonly silentMs: number };
  readonly reports: MemberReports;
  /** Available once the daemon listens, because a member must know its own address. */
  readonly membership: () => Membership;
  readonly levels: Levels;
  readonly certificates: Certificates;
  readonly nodeStatus: () => Init<NodeStatusResponse>;
  readonly machineUse: () => Promise<MachineUse>;
  readonly reload: Reload;
  readonly stopSoon: JoinParts["stopSoon"];
  readonly duplicateCheck: () => DuplicateCheck;
  readonly brought: BroughtDisks;
  readonly dialNode: DialNode;
  readonly dataNetwork: DataRoutes & ProbeParts["dataNetwork"];
  readonly trace: CallLineParts["trace"];
  readonly traceReading: TraceReading;
  readonly checkpointStore: CheckpointStore;
  readonly checkDuty: CheckDuty;
  readonly runDirectory: (uuid: string) => RunDir;
  readonly localPid: (uuid: string) => number;
  readonly consoleOf: LocalExecutor["consoleOf"];
  readonly fitDisks: LocalExecutor["fitDisks"];
  readonly isGone: (uuid: string) => boolean;
  readonly sendMemory: (request: VmCarryRequest, signal: AbortSignal) => AsyncIterable<Init<VmCarryChunk>>;
  /** Accepts the connection over which the volume of a VM leaves for the target of its live migration. */
  readonly mirrorDisk: (move: VmCarryRequest, disk: Duplex) => void;
  /** A section of the volume of a VM that moves from here. */
  readonly sendVolume: (request: VmDiskRequest) => AsyncIterable<Init<VmDiskPiece>>;
  readonly targetReadings: TargetReadings;
  readonly auditExports: AuditParts["auditExports"];
  readonly usage: UsageParts["usage"];
  readonly pointInTimeViews: PointInTimeViews;
  readonly incomingVolumes: IncomingVolumes;
  readonly snapshots: Snapshots;
  readonly salvage: (vm: VmRecord) => Promise<string>;
  readonly copyKeeper: Pick<CopyKeeper, "serve">;
  readonly images: LocalImages;
  readonly qemu: LocalQemu;
  readonly networks: LocalNetworks;
  readonly encryption: Encryption;
  readonly overlay: LocalOverlay;
  readonly builtIn: () => Promise<BuiltInImage | null>;
  readonly vmHere: (uuid: string) => Promise<VmHere>;
  readonly poolDuty: PoolDuty;
  readonly askOwner: (vm: VmRecord, mostMs?: number) => Promise<VmHere>;
  /** VM drivers that work on this machine. */
  readonly drivers: () => readonly DriverName[];
  readonly withoutKvm: KvmObstacle | null;
}

export function serviceHandlers(parts: DaemonParts): ServiceHandlers {
  return limitToProjects(parts, withCallLines(parts, unlimitedHandlers(parts)));
}

function unlimitedHandlers(parts: DaemonParts): ServiceHandlers {
  const resolveNode = (node: string): NodeId => parts.membership().resolve(node).id;
  const vm = { ...parts, self: parts.self.id, resolveNode };
  const usage = usageHandlers(parts, resolveNode);
  const cluster = clusterService(parts);
  return {
    cluster: {
      ...cluster,
      ...withHandover(parts, cluster),
      ...scheduleHandlers(parts),
      ...restoreHandlers({ ...parts, resolveNode }),
      ...failoverHandlers(parts),
      ...guestAccessHandlers(parts),
      ...notifyHandlers(parts),
      ...maintenanceHandlers({ ...parts, resolveNode }),
      ...shutdownHandlers(parts),
      ...validationHandlers({ ...parts, resolveNode }),
      ...shardHandlers(parts),
      ...apiTokenHandlers(parts),
      ...userHandlers(parts),
      ...webHandlers(parts),
      ...loginHandlers({ ...parts, log: parts.log.for("web") }),
      ...projectHandlers(parts),
      ...networkHandlers(parts),
      history: (asked, context) => readEventLog(parts, asked, context),
      readHistory: (asked) => sendEventLog(parts, asked),
      copyHistory: (_asked, context) => copyEventLog(parts, context),
      networkStatus: (asked, context) => networkStatus(parts, asked, context),
      exportAudit: (asked, context) => exportAudit(parts, asked, context),
      tunnelKey: (asked, { caller }) => parts.encryption.answer(caller, asked),
    },
    kv: kvService(parts),
    vm: { ...vmService(vm), ...usage.vm, importVolume: (asked, context) => importVolume(vm, asked, context) },
    service: serviceService(vm),
    task: taskService(vm),
    worker: {
      ...workerService({ ...parts, resolveNode }),
      ...poolHandlers({ ...parts, resolveNode }),
      ...usage.worker,
    },
    image: imageService({ ...parts, self: parts.self.id, resolveNode }),
  };
}
