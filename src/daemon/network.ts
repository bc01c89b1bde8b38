/**
 * Opens the network of a daemon: the server for clients and peers, the connections to peers, and the management of
 * members.
 */

import type { DriverName } from "../core/state-machine/model/records.ts";
import { listVms } from "../core/state-machine/state/query.ts";
import { members } from "../core/raft/configuration.ts";
import { configurationInForce } from "../core/raft/state.ts";
import type { Retirement, Storage } from "../log-store/storage.ts";
import type { CheckpointStore } from "../trace/checkpoint-files.ts";
import type { TraceWriter } from "../trace/writing/writer-contract.ts";
import type { RunningServer } from "../transport/server.ts";
import type { NodeKeys } from "../transport/tls/node-keys.ts";
import { type RunningPeerTransport, startPeerTransport } from "../transport/peers/peer.ts";
import type { Probe } from "../drivers/driver.ts";
import { monotonicClock } from "./host/clocks.ts";
import type { DaemonConfig } from "./host/config.ts";
import { openServer } from "./host/connections.ts";
import type { Ports } from "./host/daemon-ports.ts";
import { builtInOf } from "./host/drivers.ts";
import type { RunDirectories } from "./host/run-directories.ts";
import { promiseOf } from "./host/task-promise.ts";
import type { Loop } from "../core/loops/loop.ts";
import { DaemonPort } from "./host/daemon-port.ts";
import type { IntroducedKeys } from "./host/node-security.ts";
import type { TraceNotices } from "./host/trace-notices.ts";
import type { OwnIdentity } from "./host/own-identity.ts";
import type { Reload } from "./host/reload.ts";
import { stackOf } from "./host/stack.ts";
import type { Leases } from "./leases/leases.ts";
import type { StoredAddresses } from "./membership/addresses.ts";
import type { Certificates } from "./membership/certificates.ts";
import type { CheckDuty } from "./traces/check-duty.ts";
import { DuplicateCheck } from "./membership/duplicate-check.ts";
import { EpochCheck } from "./membership/epoch-check.ts";
import { RollbackCheck } from "./membership/rollback-check.ts";
import type { WebDuty } from "./web/web-duty.ts";
import type { LevelWait } from "./membership/level-wait.ts";
import { afterLevelWait } from "./services/waiting-calls.ts";
import type { Levels } from "./membership/levels.ts";
import { Membership } from "./membership/membership.ts";
import type { Monitoring } from "./monitoring.ts";
import { askVmHere, peerHandlers, type VmHere } from "./peers.ts";
import type { Attempts } from "../core/loops/attempts.ts";
import { Followers } from "./requests/followers.ts";
import { withNodeNames } from "./services/node-names.ts";
import { machineUse } from "./services/monitoring/machine-use.ts";
import { nodeStatus, type StatusParts } from "./services/cluster/node-status.ts";
import { paceTransfers } from "./services/disks/paced-transfers.ts";
import { serviceHandlers, type DaemonParts } from "./services/services.ts";
import { limitWeb, webCallerOf } from "./services/logins/web-limits.ts";
import { LogRefusals } from "./services/refusals/log-refusals.ts";
import { RefusalLog } from "./services/refusals/refusal-log.ts";
import { refusalOfCall } from "./services/refusals/refused-call.ts";
import { AuditExports } from "./services/traces/audit-exports.ts";
import type { TraceReading } from "./services/traces/trace-reading.ts";
import type { BroughtDisks } from "./worker/disks/brought-disks.ts";
import type { Encryption } from "./worker/networks/encryption.ts";
import type { LocalExecutor } from "./worker/local-executor.ts";
import type { LocalImages } from "./worker/local-images.ts";
import type { LocalNetworks } from "./worker/networks/local-networks.ts";
import type { LocalOverlay } from "./worker/networks/local-overlay.ts";
import type { LocalQemu } from "./worker/local-qemu.ts";
import type { TlsSecurity } from "../transport/access/security.ts";
import type { Shards } from "./shards/shards.ts";
import { TargetReadings } from "./worker/backups/target-readings.ts";
import type { DataNetwork } from "./membership/data-network.ts";
import type { MemberReports } from "./membership/member-reports.ts";

export interface NetworkParts extends Ports<"groupMember" | "requests" | "dialNode" | "log"> {
  readonly config: DaemonConfig;
  readonly storage: Storage;
  readonly trace: TraceWriter;
  readonly notices: TraceNotices;
  readonly identity: OwnIdentity;
  /** `config.listen`, with the recorded port in place of 0. */
  readonly listen: string;
  readonly addresses: StoredAddresses;
  readonly loop: Loop;
  readonly attempts: Attempts;
  readonly shards: Shards;
  readonly levels: Levels;
  readonly levelWait: LevelWait;
  readonly keys: NodeKeys;
  readonly security: TlsSecurity;
  readonly introduced: IntroducedKeys;
  readonly certificates: Certificates;
  readonly brought: BroughtDisks;
  readonly images: LocalImages;
  readonly qemu: LocalQemu;
  readonly networks: LocalNetworks;
  readonly encryption: Encryption;
  readonly overlay: LocalOverlay;
  readonly probes: ReadonlyMap<DriverName, Probe>;
  readonly runs: RunDirectories;
  readonly executor: LocalExecutor;
  readonly usage: DaemonParts["usage"];
  readonly leases: Leases;
  readonly reports: MemberReports;
  readonly dataNetwork: DataNetwork;
  readonly traceReading: TraceReading;
  readonly eventLogKeeper: DaemonParts["eventLogKeeper"];
  readonly checkpointStore: CheckpointStore;
  readonly checkDuty: CheckDuty;
  readonly webDuty: WebDuty;
  readonly monitoring: Pick<Monitoring, "pages" | "observer" | "open" | "close">;
  readonly maintenance: StatusParts["maintenance"];
  readonly reload: Reload;
  readonly stopSoon: DaemonParts["stopSoon"];
  readonly retire: (retirement: Retirement) => void;
  readonly fail: (error: unknown) => void;
  /** Called when the cluster has removed this node. */
  readonly removed: (configurationIndex: number) => void;
}

export interface Network {
  readonly server: RunningServer;
  readonly transport: RunningPeerTransport;
  /** The checks that detect stale nodes. */
  readonly checks: { readonly epoch: EpochCheck; readonly duplicate: DuplicateCheck; readonly rollback: RollbackCheck };
  readonly membership: Membership;
  readonly refusals: RefusalLog;
  /** Address at which other nodes reach this one. */
  readonly address: string;
  /** Address at which the server listens, and by which commands on this machine find its socket. */
  readonly bound: string;
}

/** Opens the port for metrics, if the configuration has one, and the network. */
export async function openNetwork(parts: NetworkParts): Promise<Network> {
  const { config, log, monitoring } = parts;
  await monitoring.open(config.metrics, log);
  try {
    return await openServerAndPeers(parts);
  } catch (error) {
    monitoring.close();
    throw error;
  }
}

/**
 * Starts the server, then connects to the peers. In this order, because a member must know its own address, and with
 * port 0 the port is known only when the server listens.
 */
async function openServerAndPeers(parts: NetworkParts): Promise<Network> {
  const { config, log, identity, groupMember, executor, security, keys, monitoring } = parts;
  let opened: Network | null = null;
  const network = (): Network => {
    if (opened === null) throw new Error("a call came before the node listened");
    return opened;
  };
  const refusals = new RefusalLog({ groupMember, requests: parts.requests, clock: monotonicClock, log });
  const logRefusals = new LogRefusals({
    groupMember,
    clock: monotonicClock,
    count: (refusal) => refusals.add(refusal),
  });
  parts.requests.filterBy((envelope, send) => logRefusals.submit(envelope, send));
  const server = await openServer(config, {
    node: identity.stored.name,
    security,
    pages: monitoring.pages,
    observer: monitoring.observer,
    handlers: afterLevelWait(
      parts.levelWait,
      limitWeb(paceTransfers(serviceHandlers(servicePartsOf(parts, network)), executor)),
    ),
    identifySecret: (secret) => webCallerOf(groupMember.state, secret),
    readerTimeoutMs: config.readerTimeoutMs,
    report: (method, error) => log.error("a call failed", { method, error: stackOf(error) }),
    onFailure: (call) => refusals.add(refusalOfCall(call)),
    reword: (error) => withNodeNames(error, () => members(configurationInForce(groupMember.raft).configuration)),
  });
  const port = new DaemonPort(parts.listen, server);
  const bound = await port.start({ isMember: identity.clusterId !== "", hasKeys: keys.own !== null });
  await server.bindSocket(bound).then(
    (path) => log.debug("listening for administrators", { path }),
    (error: unknown) => {
      if (port.isWaiting) throw error;
      log.warn("there is no Unix socket for administrators", {
        error: error instanceof Error ? error.message : String(error),
      });
    },
  );
  if (port.isWaiting) log.info("the port opens when this node founds or joins a cluster", { listen: config.listen });
  const address = config.advertise ?? bound;
  const { transport, checks } = openPeers(parts, address);
  opened = { server, transport, checks, membership: makeMembership(parts, address, port), refusals, address, bound };
  server.servePeers(transport.service);
  transport.setMembers(parts.addresses.members());
  server.setServing(true);
  return opened;
}

function openPeers(parts: NetworkParts, address: string): Pick<Network, "transport" | "checks"> {
  const { log, identity, groupMember, executor, levels, security } = parts;
  const { nodeId: id, incarnation } = identity.stored;
  const checks = makeChecks(parts, () => transport);
  const transport: RunningPeerTransport = startPeerTransport({
    self: { id, address, incarnation, instance: checks.duplicate.instance },
    instanceAt: (peer) => checks.duplicate.instanceAt(peer),
    clusterId: () => identity.clusterId,
    epoch: () => identity.epoch,
    program: () => levels.program(),
    refusalOf: (most) => levels.refusalOf(most),
    configurationIndex: () => (parts.addresses.unrecorded(id) ? 0 : configurationInForce(groupMember.raft).index),
    security,
    handlers: peerHandlers({
      ...parts,
      log: log.for("peers"),
      vmHere: (uuid) => executor.localInfoOf(uuid),
      mayReceive: (message) => levels.mayReceive(message),
      carryOut: (task) => levels.carryOut(task),
      answerKeys: (from, question) => parts.certificates.answer(from, question),
      rollbackCheck: checks.rollback,
    }),
    report(event) {
      if (event.kind === "duplicate-peer") checks.duplicate.noteDuplicate(event.peer, event.from);
      else log.for("peers").warn(event.kind, { ...event });
    },
  });
  return { transport, checks };
}

/** Returns what the services use. They call `network` only when the server listens. */
function servicePartsOf(parts: NetworkParts, network: () => Network): DaemonParts {
  const { config, trace, identity, requests, probes, runs, executor, leases } = parts;
  const { nodeId: id, name } = identity.stored;
  const startedMs = monotonicClock();
  const vmHere = (uuid: string): Promise<VmHere> => executor.localInfoOf(uuid);
  const pidOf = (uuid: string): number => executor.pidOf(uuid);
  return {
    ...parts,
    self: { id, name },
    dataDir: config.dataDir,
    clusterId: () => identity.clusterId,
    epoch: () => identity.epoch,
    followers: new Followers(requests, monotonicClock),
    acquireLease: (timeoutMs) => promiseOf(leases.worker.acquire(timeoutMs)),
    leaseLeftMs: () => leases.worker.leftMs(),
    onLeaseLoss: (vm) => parts.executor.onLeaseLoss(vm),
    prepareRestart: () => leases.prepareRestart(),
    health: leases.duties.health,
    membership: () => network().membership,
    recordRefusal: (refusal) => network().refusals.add(refusal),
    duplicateCheck: () => network().checks.duplicate,
    ownAddress: () => network().address,
    isConnected: (node) => network().transport.connected(node),
    pullSnapshot: (...asked) => network().transport.pullSnapshot(...asked),
    nodeStatus: () =>
      nodeStatus({
        ...parts,
        ...network(),
        health: leases.duties.health,
        uptimeSeconds: (monotonicClock() - startedMs) / 1000,
      }),
    machineUse: () => machineUse(config.dataDir, listVms(parts.groupMember.state, id), pidOf),
    runDirectory: runs.of,
    localPid: pidOf,
    consoleOf: (uuid) => executor.consoleOf(uuid),
    fitDisks: (uuid, client) => executor.fitDisks(uuid, client),
    isGone: (uuid) => executor.isGone(uuid),
    sendMemory: (request, signal) => executor.memory.serve(request, signal),
    mirrorDisk: (move, disk) => executor.memory.connectVolume(move, disk),
    sendVolume: (request) => executor.transfers.serve(request),
    targetReadings: new TargetReadings(() => [...config.targetCommand, network().bound]),
    auditExports: new AuditExports(() => [...config.auditCommand, network().bound], config.dataDir),
    pointInTimeViews: executor.pointInTimeViews,
    incomingVolumes: executor.incomingVolumes,
    snapshots: executor.snapshots,
    copyKeeper: { serve: (request, signal) => executor.serveCopy(request, signal) },
    poolDuty: executor.poolDuty,
    salvage: (vm) => executor.salvage(vm),
    builtIn: builtInOf(config),
    vmHere,
    askOwner: async ({ owner, uuid }, mostMs) =>
      owner === id ? vmHere(uuid) : askVmHere(network().transport, trace, owner, uuid, mostMs),
    drivers: () => [...probes].filter(([, { available }]) => available).map(([driver]) => driver),
    withoutKvm: probes.get("qemu")?.withoutKvm ?? null,
  };
}

function makeChecks(parts: NetworkParts, transport: () => RunningPeerTransport): Network["checks"] {
  const self = parts.identity.stored.nodeId;
  const own = { ...parts, self, transport, clock: monotonicClock, log: parts.log.for("membership") };
  return { epoch: new EpochCheck(own), duplicate: new DuplicateCheck(own), rollback: new RollbackCheck(own) };
}

function makeMembership(parts: NetworkParts, address: string, port: DaemonPort): Membership {
  const { identity, groupMember, loop, log } = parts;
  const { nodeId: id, name } = identity.stored;
  const { group } = groupMember.raft;
  return new Membership({
    ...parts,
    self: { id, name, address },
    clock: monotonicClock,
    openPort: (hasKeys) => port.open(hasKeys),
    log: log.for("membership", group),
    clusterId: () => identity.clusterId,
    epoch: () => identity.epoch,
    setClusterId: (clusterId, epoch) => identity.enterCluster(clusterId, epoch),
    bootstrap: (member) => loop.handle(group, { kind: "bootstrap", member, timeMs: Date.now() }),
  });
}
