/** Functions and dependencies that the services for VMs, services and tasks share. */

import type { Duplex } from "node:stream";
import { UserError } from "../../../base/errors.ts";
import type { NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import { getVm } from "../../../core/state-machine/state/query.ts";
import type {
  VmCarryChunk,
  VmCarryRequest,
  VmDiskPiece,
  VmDiskRequest,
} from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { RunDir } from "../../../drivers/driver.ts";
import { kindOf, titleOf } from "../../../base/workload-name.ts";
import type { VmHere } from "../../peers.ts";
import type { BroughtDisks } from "../../worker/disks/brought-disks.ts";
import type { PointInTimeViews } from "../../worker/backups/point-in-time-views.ts";
import type { IncomingVolumes } from "../../worker/backups/incoming-volumes.ts";
import type { JobsHere } from "../../worker/jobs-here.ts";
import type { LocalExecutor } from "../../worker/local-executor.ts";
import type { LocalNetworks } from "../../worker/networks/local-networks.ts";
import type { Snapshots } from "../../worker/backups/snapshots.ts";
import type { ServiceParts } from "../service-parts.ts";
import type { Silence } from "../views.ts";
import { type HealthParts, leaderWaitMs, silences } from "../workers/worker-health.ts";
import type { CopyKeeper } from "../../worker/replicas/copy-keeper.ts";
import type { ClaimParts } from "./node-claims.ts";
import type { GuestFacts } from "../../../core/state-machine/model/troubles/vm-troubles.ts";
import type { DataRoutes } from "../../host/connections.ts";
import type { MemberReports } from "../../membership/member-reports.ts";

export interface VmServiceParts extends ServiceParts, HealthParts, ClaimParts {
  readonly self: NodeId;
  readonly dataNetwork: Pick<DataRoutes, "dial">;
  readonly reports: Pick<MemberReports, "guests">;
  /** Returns the id of the member with this id or name. */
  readonly resolveNode: (node: string) => NodeId;
  readonly runDirectory: (uuid: string) => RunDir;
  /** Handlers reach the process of a VM only through jobs, such as these (`core/worker/vms/job-table.ts`). */
  readonly consoleOf: LocalExecutor["consoleOf"];
  readonly fitDisks: LocalExecutor["fitDisks"];
  /** Returns the process id of a VM that runs here, or 0. */
  readonly localPid: (uuid: string) => number;
  /** Returns `isGone` of `VmHere` for a VM of this worker. */
  readonly isGone: (uuid: string) => boolean;
  /** Sends the memory of a VM that moves to another worker. */
  readonly sendMemory: (request: VmCarryRequest, signal: AbortSignal) => AsyncIterable<Init<VmCarryChunk>>;
  /** Accepts the connection over which the volume of a VM leaves for the target of its live migration. */
  readonly mirrorDisk: (move: VmCarryRequest, disk: Duplex) => void;
  /** A section of the volume of a VM that moves from here. */
  readonly sendVolume: (request: VmDiskRequest) => AsyncIterable<Init<VmDiskPiece>>;
  readonly networks: Pick<LocalNetworks, "reach" | "examine">;
  readonly pointInTimeViews: PointInTimeViews;
  readonly incomingVolumes: IncomingVolumes;
  readonly snapshots: Snapshots;
  readonly brought: Pick<BroughtDisks, "unknown" | "noteImported">;
  readonly copyKeeper: Pick<CopyKeeper, "serve">;
  /** Lets a VM of this worker go on with a damaged file. Returns a sentence about that, or "" if it is intact. */
  readonly salvage: (vm: VmRecord) => Promise<string>;
  /** Asks the worker of a VM for data that only it has. Returns empty data if it does not answer. */
  readonly askOwner: (vm: VmRecord, mostMs?: number) => Promise<VmHere & JobsHere>;
}

/**
 * Returns what this node and the leader know about the processes of VMs, without requests to their workers. `leftMs` is
 * the time that the call has.
 */
export async function knownProcesses(
  parts: VmServiceParts,
  leftMs: number,
): Promise<(vm: VmRecord) => Pick<VmHere, "pid" | "isGone"> & Silence & GuestFacts> {
  const [silenceOf, guestOf] = await Promise.all([silences(parts, leftMs), parts.reports.guests(leaderWaitMs(leftMs))]);
  return ({ uuid, owner }) => ({
    pid: parts.localPid(uuid),
    isGone: owner === parts.self && parts.isGone(uuid),
    ...silenceOf(owner),
    ...guestOf(owner, uuid),
  });
}

/** Like `vmNamed`. For a VM of this worker, it waits until a restarted daemon knows the process. */
export async function adoptedVm(parts: VmServiceParts, name: string): Promise<VmRecord> {
  const { uuid, owner } = vmNamed(parts, name);
  if (owner === parts.self) await parts.consoleOf(uuid);
  return vmNamed(parts, name);
}

export function vmNamed(parts: VmServiceParts, name: string): VmRecord {
  const vm = getVm(parts.groupMember.state, name);
  if (vm !== undefined) return vm;
  throw new UserError("NOT_FOUND", `there is no ${titleOf(name)}`, { next: `See \`blixard ${kindOf(name)} list\`.` });
}
