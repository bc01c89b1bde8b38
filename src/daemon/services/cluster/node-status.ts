/** Status of this node for `NodeStatus`. */

import type { X509Certificate } from "node:crypto";
import { fingerprintOf } from "../../../audit/signature.ts";
import { hasNoProcess } from "../../../core/state-machine/decisions/vms/vm-patch.ts";
import type { DriverName, NodeId } from "../../../core/state-machine/model/records.ts";
import { copyInSync, getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { GroupMember } from "../../../core/member/group-member.ts";
import type { Loop } from "../../../core/loops/loop.ts";
import type { Storage } from "../../../log-store/storage.ts";
import type { CertificateStatus, NodeStatusResponse, SecondCopyStatus } from "../../../transport/messages.generated.ts";
import type { DiskWait } from "../../../transport/messages.generated.ts";
import type { PeerTransport } from "../../../transport/peers/transport.ts";
import type { Init } from "../../../transport/wire.ts";
import type { Probe } from "../../../drivers/driver.ts";
import type { WatchedGuest } from "../../membership/member-reports.ts";
import { build } from "../../host/build.ts";
import type { DaemonConfig } from "../../host/config.ts";
import type { OwnIdentity } from "../../host/own-identity.ts";
import type { CheckDuty } from "../../traces/check-duty.ts";
import type { Certificates } from "../../membership/certificates.ts";
import type { WebDuty } from "../../web/web-duty.ts";
import type { Levels } from "../../membership/levels.ts";
import type { NodeKeys } from "../../../transport/tls/node-keys.ts";
import { groupStatus, treeSizeOf } from "../views.ts";
import type { Shards } from "../../shards/shards.ts";
import { takeoverProblem } from "../../../core/state-machine/decisions/failover/takeover.ts";
import type { TraceNotices } from "../../host/trace-notices.ts";
import { worded } from "../../../core/state-machine/texts/wording.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import { troublesOfNode } from "../troubles/cluster-troubles.ts";
import type { HealthOf } from "../workers/worker-health.ts";
import type { MemberReports } from "../../membership/member-reports.ts";
import { leaderlessMsOf } from "../workers/worker-health.ts";

export interface StatusParts {
  readonly health: HealthOf;
  readonly config: Pick<DaemonConfig, "dataDir">;
  readonly identity: OwnIdentity;
  readonly address: string;
  readonly uptimeSeconds: number;
  readonly groupMember: GroupMember;
  readonly shards: Shards;
  readonly levels: Levels;
  readonly transport: Pick<PeerTransport, "contact">;
  readonly storage: Storage;
  readonly loop: Pick<Loop, "diskLatencyMs">;
  readonly probes: ReadonlyMap<DriverName, Probe>;
  readonly executor: { handles(): ReadonlyMap<string, WatchedGuest> };
  readonly reports: Pick<MemberReports, "ownOffsetMs">;
  readonly checkDuty: Pick<CheckDuty, "status">;
  readonly notices: Pick<TraceNotices, "status">;
  readonly webDuty: Pick<WebDuty, "status" | "expiresMs">;
  readonly maintenance: {
    readonly status: Pick<NodeStatusResponse, "stopping" | "endingGuests" | "boot" | "mayRun" | "mayReboot">;
  };
  readonly keys: Pick<NodeKeys, "own" | "authorities">;
  readonly certificates: Pick<Certificates, "canSign">;
}

export function nodeStatus(parts: StatusParts): Init<NodeStatusResponse> {
  const { config, identity, address, uptimeSeconds, groupMember, levels, transport, storage, probes } = parts;
  const { nodeId, name, incarnation } = identity.stored;
  const { databaseBytes, walBytes, writeP50Ms, writeP99Ms } = storage.status();
  const group = groupStatus(groupMember);
  const groupMembers = group.members?.map((member) => ({ ...member, ...transport.contact(member.id ?? "") })) ?? [];
  const shards = parts.shards.groups.shards.map((shard) => shard.groupMember);
  const { suspendsFailovers } = parts.health(nodeId);
  const clockOffsetMs = parts.reports.ownOffsetMs;
  const leaderlessMs = identity.clusterId === "" ? 0 : leaderlessMsOf(groupMember);
  return {
    nodeId,
    name,
    clusterId: identity.clusterId,
    incarnation,
    epoch: identity.epoch,
    address,
    pid: process.pid,
    uptimeSeconds,
    ...build,
    dataDir: config.dataDir,
    program: levels.program(),
    web: parts.webDuty.status,
    nextLevel: levels.nextSummary,
    groups: [{ ...group, members: groupMembers }, ...shards.map(groupStatus)],
    databaseBytes,
    walBytes,
    writeP50Ms,
    writeP99Ms,
    diskLatencyMs: Math.floor(parts.loop.diskLatencyMs),
    traceCheck: parts.checkDuty.status,
    traceBudget: parts.notices.status,
    certificates: certificatesOf(parts.keys, parts.webDuty.expiresMs),
    authorities: parts.keys.authorities.map(fingerprintOf),
    tree: treeSizeOf(groupMember.state, ...shards.map(({ state }) => state)),
    secondCopies: replicasOf(groupMember.state, nodeId),
    diskWaits: diskWaitsOf(groupMember.state, parts.executor.handles()),
    troubles: troublesOfNode(groupMember.state, nodeId, { leaderlessMs, suspendsFailovers, clockOffsetMs }),
    clockOffsetMs,
    ...parts.maintenance.status,
    canSign: parts.certificates.canSign,
    drivers: [...probes].map(([name, { available, reason, version: of, accel, withoutKvm }]) => {
      return { name, available, detail: reason ?? `${of ?? ""} ${accel}`.trim(), withoutKvm: withoutKvm ?? null };
    }),
  };
}

export function replicasOf(state: ReplicatedState, self: NodeId): readonly Init<SecondCopyStatus>[] {
  return [...state.replicaHolders].flatMap(([uuid, nodeId]) => {
    const vm = getVmByUuid(state, uuid);
    if (vm === undefined || (vm.owner !== self && nodeId !== self)) return [];
    // A replica is resynced only while its VM runs.
    if (vm.desired !== "running" || hasNoProcess(vm)) return [];
    const inSync = copyInSync(state, vm) !== undefined;
    const lacks = worded("lacks", takeoverProblem(state, vm) ?? "", levelOf(state));
    return [{ vm: vm.spec.name, ownerId: vm.owner, nodeId, inSync, ...lacks }];
  });
}

function diskWaitsOf(state: ReplicatedState, guests: ReadonlyMap<string, WatchedGuest>): readonly Init<DiskWait>[] {
  return [...guests].flatMap(([uuid, guest]) => {
    const reason = guest.blocked ?? guest.diskStall ?? null;
    const vm = reason === null ? undefined : getVmByUuid(state, uuid);
    return reason === null || vm === undefined ? [] : [{ vm: vm.spec.name, reason }];
  });
}

function certificatesOf(
  { own, authorities }: StatusParts["keys"],
  consoleMs: number | null,
): readonly Init<CertificateStatus>[] {
  const expiryOf = ({ validTo }: X509Certificate): number => Date.parse(validTo);
  return [
    ...(own === null ? [] : [{ kind: "node", expiresMs: expiryOf(own.certificate) }]),
    ...authorities.map((authority) => ({ kind: "authority", expiresMs: expiryOf(authority) })),
    ...(consoleMs === null ? [] : [{ kind: "console", expiresMs: consoleMs }]),
  ];
}
