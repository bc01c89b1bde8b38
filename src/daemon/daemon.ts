/** Creates the parts of the daemon, connects them, and starts it. */

import { damageLevel, levelOf } from "../core/state-machine/model/level.ts";
import type { NodeId } from "../core/state-machine/model/records.ts";
import { Registry } from "../monitoring/metrics/registry.ts";
import type { GroupId } from "../core/raft/message.ts";
import type { FencedStorage } from "../log-store/storage.ts";
import { fallBack, logUnexpected, logUnexpectedErrors } from "../base/os/expected-errors.ts";
import type { PeerTransport } from "../transport/peers/transport.ts";
import { machineObstacle as confinementObstacle } from "../drivers/confinement/confinement-support.ts";
import { bridgeAddresses } from "../drivers/network/bridge-addresses.ts";
import { firewallObstacle } from "../drivers/network/firewall-support.ts";
import { overlayObstacle } from "../drivers/network/overlay-support.ts";
import { qemuDescriber } from "../drivers/qemu/qemu-driver.ts";
import { monotonicClock, wallClock } from "./host/clocks.ts";
import { DaemonSuccession } from "./daemon-succession.ts";
import { readBrought } from "./host/brought-file.ts";
import { parseConfig, type DaemonConfig, type DaemonOptions } from "./host/config.ts";
import { dial, type DialNode, openKeys, serverCheck } from "./host/connections.ts";
import { openDrivers, openImageStore, openNetworks } from "./host/drivers.ts";
import { revokeRemoval } from "./host/false-removal.ts";
import { identify } from "./host/identify.ts";
import { loadGroup, openGroupMember } from "./host/load-group.ts";
import { makeLog, type Log } from "./host/log.ts";
import type { ReplicatedState } from "../core/state-machine/state/state.ts";
import { lastingIndex } from "../core/raft/forgotten.ts";
import { Loop } from "../core/loops/loop.ts";
import { stallLeaseMs } from "../core/worker/lease/lease-terms.ts";
import { type IntroducedKeys, nodeSecurity } from "./host/node-security.ts";
import { formatOf, openStorage } from "./host/node-storage.ts";
import { openCheckpointStore, openPieceReader, openTraceWithUpkeep } from "./host/node-traces.ts";
import { OwnIdentity } from "./host/own-identity.ts";
import { type InForce, Reload } from "./host/reload.ts";
import { openMountOrder, openPools, openRunDirectories, type RunDirectories } from "./host/run-directories.ts";
import { finishSettingAside, setFormerNodeAside } from "./host/set-aside.ts";
import { timers } from "./host/timers.ts";
import { Leases } from "./leases/leases.ts";
import { StoredAddresses } from "./membership/addresses.ts";
import { Certificates } from "./membership/certificates.ts";
import { CheckDuty } from "./traces/check-duty.ts";
import { LevelWait } from "./membership/level-wait.ts";
import { Levels } from "./membership/levels.ts";
import { checkedListen } from "./membership/own-address.ts";
import { WebDuty } from "./web/web-duty.ts";
import { TraceKeeping } from "./traces/trace-keeping.ts";
import { openNetwork, type Network, type NetworkParts } from "./network.ts";
import { askAboutReports, askAboutShard, askLevelTask, askPeer, pingPeer, askVmHere } from "./peers.ts";
import { Maintenance } from "./maintenance.ts";
import { Notifier } from "./notifier.ts";
import { Monitoring } from "./monitoring.ts";
import type { Requests } from "./requests/requests.ts";
import { startRetired } from "./retired-daemon.ts";
import { RunningDaemon, type Daemon } from "./running-daemon.ts";
import { EventLogKeeper } from "./services/monitoring/event-log-keeper.ts";
import { TraceReading } from "./services/traces/trace-reading.ts";
import { BackupDuty } from "./worker/backups/backup-duty.ts";
import { BroughtDisks } from "./worker/disks/brought-disks.ts";
import { Encryption } from "./worker/networks/encryption.ts";
import { LocalExecutor } from "./worker/local-executor.ts";
import { LocalImages } from "./worker/local-images.ts";
import { GuestWall } from "./worker/networks/guest-wall.ts";
import { LocalNetworks } from "./worker/networks/local-networks.ts";
import { LocalOverlay } from "./worker/networks/local-overlay.ts";
import { LocalQemu } from "./worker/local-qemu.ts";
import { withPadding } from "./worker/transfers/padding.ts";
import { TransferPacer } from "./worker/transfers/transfer-pacer.ts";
import { UsageKeeper } from "./worker/usage-keeper.ts";
import { parseAddress } from "../transport/address.ts";
import { Groups } from "./shards/groups.ts";
import { Shards } from "./shards/shards.ts";
import { CephPools } from "./worker/ceph/ceph-pools.ts";
import { localPoolOf, CephVolumes } from "./worker/ceph/ceph-volumes.ts";
import { surveyTroubles } from "./services/troubles/cluster-troubles.ts";
import { DataNetwork } from "./membership/data-network.ts";
import { MemberReports } from "./membership/member-reports.ts";

export type { DaemonOptions } from "./host/config.ts";
export type { Daemon } from "./running-daemon.ts";

const group: GroupId = "meta";

/**
 * Starts the daemon and resolves when it answers. Throws `UserError` when it cannot start; then nothing is left open.
 * `readOptions` reads the options again for `node reload`.
 */
export async function startDaemon(
  options: DaemonOptions,
  readOptions = (): Promise<DaemonOptions> => Promise.resolve(options),
): Promise<Daemon> {
  return new DaemonSuccession(await startOne(options, readOptions), ({ address }, { next }) => {
    // Keep the port, because the `join` command waits for the new node at this address.
    const isAnyPort = parseAddress(options.listen, 0).port === 0 && options.advertise === undefined;
    return startOne(isAnyPort ? { ...options, listen: address } : options, readOptions, next === "renew");
  });
}

async function startOne(options: DaemonOptions, readOptions: Opened["readOptions"], renews = false): Promise<Daemon> {
  const config = parseConfig(options);
  const inForce: InForce = { config };
  const { name, logFormat, isJournal } = config;
  const write = (line: string): void => void process.stderr.write(line);
  const log = makeLog(name, () => inForce.config.logLevel, write, logFormat, isJournal);
  logUnexpectedErrors((error) => log.warn("an unexpected error was ignored", { error }));
  for (const vm of renews ? await setFormerNodeAside(config.dataDir) : [])
    log.warn("a VM of the former node was shut down", { vm: vm.name, how: vm.how });
  await finishSettingAside(config.dataDir);
  const registry = new Registry();
  const logWrites = registry.histogram("blixard_log_write_duration_seconds", {});
  const storage = await openStorage(config, (ms) => logWrites.observe(ms / 1000));
  try {
    const stored = await storage.identity();
    if (stored?.retired !== undefined && stored.name === name)
      return await startRetired(config, log, storage, stored.retired);
    const daemon = await compose({ config, inForce, readOptions, log, storage, registry });
    daemon.start();
    return daemon;
  } catch (error) {
    await storage.close().catch(logUnexpected);
    throw error;
  }
}

interface Opened {
  readonly config: DaemonConfig;
  readonly inForce: InForce;
  readonly readOptions: () => Promise<DaemonOptions>;
  readonly log: Log;
  readonly storage: FencedStorage;
  readonly registry: Registry;
}

/**
 * Creates each part after the parts that it uses. Where two parts use each other, the earlier one gets functions that
 * call the later one. Constructors must not call these functions, because the later part does not exist yet.
 */
async function compose({ config, inForce, readOptions, log, storage, registry }: Opened): Promise<RunningDaemon> {
  const node = await loadNode(config, log, storage);
  const { trace } = node;
  const fail = (error: unknown): void => void daemon.fail(error);

  const loop = new Loop({
    ...node,
    ...loopTimes(config, node.state),
    send: (message, clock) => void (levels.maySend(message) && network.transport.send(message, clock)),
    output: (of, output) => void (groups.get(of)?.attempts.settle(output) || daemon.carryOut(of, output)),
    gather: (busy) => groups.gather(busy),
    fatal: fail,
  });
  const groups: Groups = new Groups({
    ...node,
    loop,
    registry,
    fail,
    log: log.for("shards"),
    ask: (leader, of, question, timeoutMs) => askPeer(network.transport, trace, leader, of, question, timeoutMs),
    renew: (worker, epoch, timeoutMs) => new Promise((done) => leases.duties.renew(worker, epoch, timeoutMs, done)),
    assertOff: (worker, asserted) => new Promise((done) => leases.duties.assertOff(worker, asserted, done)),
    levelRaise: () => levels.raise,
  });
  const { attempts, requests } = groups.meta;
  const shards = shardsOf(node, groups, loop, log.for("shards"), () => network.transport);
  const cluster = clusterPartsOf(node, requests, log, () => network.transport, fail);
  const levels: Levels = cluster.levels;
  const monitoring = new Monitoring({ ...node, registry, loop, requests });
  const dataNetwork = new DataNetwork({ ...node, requests, server: () => network.server, log: log.for("peers") });
  const images = new LocalImages({
    ...node,
    dataNetwork,
    store: openImageStore(config),
    requests,
    log: log.for("images"),
  });
  const qemu = new LocalQemu({ ...node, requests, describe: qemuDescriber(), firewallObstacle, log: log.for("qemu") });
  const cephPools = new CephPools({ ...node, dataDir: config.dataDir });
  const wall = new GuestWall({ ...node, requests, takenPorts: () => networking.networks.takenPorts() });
  const { drivers, probes } = await probedDrivers(config, { images, qemu, cephPools, wall }, log.for("qemu"));
  const pools = await openPools(config, (): RunDirectories => runs, log.for("disks"));
  const cephVolumes: CephVolumes = new CephVolumes({
    ...node,
    dataDir: config.dataDir,
    epoch: () => node.identity.epoch,
    requests,
    writers: () => executor.writers,
    runDirectory: (uuid) => runs.of(uuid),
    runner: (pool) => cephPools.runner(pool),
  });
  await cephVolumes.removeRemains();
  const runs = openRunDirectories(config, {
    pools,
    poolOf: (uuid) => localPoolOf(node.state(), uuid),
    cephVolume: (uuid) => cephVolumes.storeOf(uuid),
    records: (uuid) => executor.diskRecordsOf(uuid),
  });
  const networking = networksOf(node, requests, log.for("networks"));
  const executor: LocalExecutor = new LocalExecutor({
    ...node,
    drivers,
    runs,
    askOwner: ({ owner, uuid }) => askVmHere(network.transport, node.trace, owner, uuid),
    pools,
    cephPools,
    cephVolumes,
    images,
    dataNetwork,
    networks: networking.networks,
    requests,
    ...executorSettings(config),
    mayFollowSizelessRelease: storage.format < formatOf(damageLevel),
    pacer: pacerOf(node, dataNetwork, inForce, () => network.transport),
    mayRun: () => leases.worker.mayRun() && !node.groupMember.isRemoved,
    restoredIndex: node.groupMember.raft.log.lastIndex,
    lastingIndex: () => lastingIndex(node.groupMember.raft),
    slowestWriteMs: () => node.groupMember.raft.writePeak.ms,
    log: log.for("executor", group),
    vmCount: monitoring.vmCount,
    fail,
  });
  const leases: Leases = new Leases({ ...node, requests, executor, log, failoverCount: monitoring.failoverCount });

  const reload = new Reload({ ...node, inForce, readOptions, log });
  const usage = new UsageKeeper({ ...node, ...networking, executor, requests, log: log.for("samples") });
  const brought = new BroughtDisks({ ...node, requests, runs, images, log: log.for("disks") }, node.broughtFile);
  const eventLogKeeper: EventLogKeeper = await EventLogKeeper.open({
    ...node,
    inForce,
    epoch: () => node.identity.epoch,
    isConnected: (member) => network.transport.connected(member),
    log: log.for("history"),
  });
  const reports: MemberReports = new MemberReports({
    ...node,
    executor,
    ask: (...asked) => askAboutReports(network.transport, trace, ...asked),
  });
  const own = {
    ...node,
    ...cluster,
    shards,
    log,
    monitoring,
    reload,
    usage,
    brought,
    eventLogKeeper,
    reports,
    dataNetwork,
  };
  const parts = { ...own, ...networking, loop, attempts, requests, images, qemu, probes, runs, executor, leases };
  const maintenance = new Maintenance({ ...parts, inForce, transport: () => network.transport });
  const network: Network = await openNetwork({ ...parts, maintenance, fail, ...endingsOf(() => daemon) });
  const daemon: RunningDaemon = new RunningDaemon({
    ...parts,
    network,
    maintenance,
    wall,
    backupDuty: new BackupDuty(parts),
    mountOrder: openMountOrder(config, pools, log.for("disks")),
    notifier: new Notifier({
      ...parts,
      surveyTroubles: () => surveyTroubles({ ...parts, health: leases.duties.health }),
      log: log.for("notify"),
    }),
  });
  monitoring.start({ ...parts, ...network, inForce, health: leases.duties.health }, () => daemon.isEnding);
  return daemon;
}

function endingsOf(daemon: () => RunningDaemon): Pick<NetworkParts, "stopSoon" | "retire" | "removed"> {
  return {
    stopSoon: (...how) => daemon().stopSoon(...how),
    retire: (retirement) => daemon().retire(retirement),
    removed: (configurationIndex) => daemon().leave(configurationIndex),
  };
}

function loopTimes({ tickMs, diskStallMs, diskStallAdapts, lease }: DaemonConfig, state: () => ReplicatedState) {
  const leaseMs = diskStallAdapts ? (): number => stallLeaseMs(state(), lease) : undefined;
  return { tickMs, diskStallMs, leaseMs };
}

/** Loads the data of this node, and returns what most parts of the daemon use. */
async function loadNode(config: DaemonConfig, log: Log, storage: FencedStorage) {
  const broughtFile = await readBrought(config.dataDir);
  const stored = await identify(storage, config);
  const loaded = await loadGroup(storage, group);
  const { trace, notices } = openTraceWithUpkeep(config, stored, levelOf(loaded.state), log.for("trace"));
  const groupMember = openGroupMember(group, loaded, config, stored.nodeId, trace);
  groupMember.dateOwnEntries(wallClock);
  const identity = new OwnIdentity(storage, trace, stored);
  const keys = await openKeys(config.dataDir, stored.nodeId);
  const introduced: IntroducedKeys = new Map();
  const security = {
    ...nodeSecurity(stored.nodeId, keys, () => identity.clusterId, groupMember, introduced),
    checkServer: serverCheck(config),
  };
  const addresses = new StoredAddresses(identity, groupMember);
  const addressOf = (node: NodeId): string | null => addresses.members().find(({ id }) => id === node)?.address ?? null;
  const dialNode: DialNode = (node, timeoutMs, client) => {
    const address = addressOf(node);
    return address === null ? null : dial(address, timeoutMs, security, node, client);
  };
  const refuse = (error: unknown): never => {
    trace.close();
    throw error;
  };
  if (stored.removedAt !== undefined) await revokeRemoval(identity, addresses.members(), dialNode).catch(refuse);
  const listen = await checkedListen({ config, identity, addresses, keys, security }).catch(refuse);
  return {
    self: stored.nodeId,
    group,
    config,
    storage,
    trace,
    notices,
    identity,
    keys,
    security,
    introduced,
    broughtFile,
    groupMember,
    traceReading: new TraceReading(stored.nodeId, openPieceReader(config), dialNode),
    checkpointStore: openCheckpointStore(config),
    clock: monotonicClock,
    wallClock,
    timers,
    state: () => groupMember.state,
    listen,
    addresses,
    addressOf,
    dialNode,
  };
}

type LoadedNode = Awaited<ReturnType<typeof loadNode>>;

function clusterPartsOf(
  node: LoadedNode,
  requests: Requests,
  log: Log,
  transport: () => PeerTransport,
  fail: (error: unknown) => void,
) {
  const levelWait = new LevelWait({ ...node, requests, transport, log: log.for("level", group) });
  const levels = new Levels({
    ...node,
    fail,
    requests,
    transport,
    ask: (member, task, timeoutMs) => askLevelTask(transport(), node.trace, member, task, timeoutMs),
    log: log.for("level", group),
  });

  const certificates = new Certificates({ ...node, requests, transport, log: log.for("keys", group) });
  const traceKeeping = new TraceKeeping({ ...node, name: node.config.name, requests });
  const webDuty = new WebDuty({ ...node, requests, log: log.for("web") });
  return {
    levels,
    levelWait,
    certificates,
    traceKeeping,
    webDuty,
    checkDuty: new CheckDuty({ ...node, log: log.for("trace") }),
  };
}

function shardsOf(node: LoadedNode, groups: Groups, loop: Loop, log: Log, transport: () => PeerTransport): Shards {
  return new Shards({
    ...node,
    groups,
    loop,
    log,
    epoch: () => node.identity.epoch,
    isConnected: (member) => transport().connected(member),
    ask: (...asked) => askAboutShard(transport(), node.trace, ...asked),
  });
}

function executorSettings({ listen, diskPorts, bootDeadlineMs, stopGraceMs, scrubEveryMs }: DaemonConfig) {
  const copyEndpoint = { host: parseAddress(listen, 0).host, ports: diskPorts, confines: true };
  return { copyEndpoint, bootDeadlineMs, stopGraceMs, scrubEveryMs };
}

function pacerOf(node: LoadedNode, data: DataNetwork, inForce: InForce, transport: () => PeerTransport): TransferPacer {
  return new TransferPacer({
    ...node,
    bytesPerSecond: () => inForce.config.transferBytesPerSecond,
    ping: (peer) => pingPeer(transport(), node.trace, peer),
    withPadding: (peer, work) => withPadding((timeoutMs) => data.dial(peer, timeoutMs), work),
  });
}

function networksOf(node: LoadedNode, requests: Requests, log: Log) {
  const encryption = new Encryption({ ...node, log });
  return {
    encryption,
    networks: new LocalNetworks({
      ...node,
      requests,
      log,
      keys: encryption.keys,
      networks: openNetworks(node.config),
    }),
    overlay: new LocalOverlay({ ...node, requests, log, encryption, obstacle: overlayObstacle, bridgeAddresses }),
  };
}

async function probedDrivers(
  config: DaemonConfig,
  { images, qemu, cephPools, wall }: { images: LocalImages; qemu: LocalQemu; cephPools: CephPools; wall: GuestWall },
  log: Log,
) {
  const drivers = await openDrivers(config, {
    images: images.guestImage.bind(images),
    cds: images.cdPath.bind(images),
    models: qemu.modelFor.bind(qemu),
    extras: qemu.extrasFor.bind(qemu),
    isServedHere: (uuid) => cephPools.servesHere(uuid),
    wallPlan: () => wall.plan(),
    warn: (vm, problem) => log.warn("the guest may not boot", { vm, problem }),
  });
  // If the trial fails, the next start of a VM repeats it.
  const obstacle = await confinementObstacle().catch(fallBack(null));
  if (obstacle !== null) log.info("VMs, replicas and networks run with the rights of the daemon", { reason: obstacle });
  const probes = [...drivers].map(async ([name, driver]) => [name, await driver.probe()] as const);
  return { drivers, probes: new Map(await Promise.all(probes)) };
}
