/**
 * Concrete implementations for the daemon. This is the only file of `src/node` that names a database, a network or a VM
 * driver.
 */

import { statfsSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { machineSilenceMs } from "../../base/time-limits.ts";
import { buildText, readBuildInfo } from "../../system/build-info.ts";
import type { ImageManifest } from "../../machine/model/image-record.ts";
import { evidenceTraceLevel, newestLevel } from "../../machine/model/level.ts";
import type { DriverName, Name, NodeId, VmSpec } from "../../machine/model/records.ts";
import { hasDatabase, openSqliteStorage } from "../../storage/sqlite.ts";
import { firstFormat } from "../../storage/schema.ts";
import type { FencedStorage, StoredIdentity } from "../../storage/storage.ts";
import { fallBack } from "../../system/expected-errors.ts";
import type { ArchiveLimits } from "../../trace/archive/archive-plan.ts";
import { HeldStore } from "../../trace/archive/held-store.ts";
import { defaultShare, type TraceSizes, traceSizes } from "../../trace/budget.ts";
import { CheckpointStore } from "../../trace/checkpoint-files.ts";
import { EpochTrace } from "../../trace/epoch-trace.ts";
import { PieceReader } from "../../trace/piece-reader.ts";
import { storedBytes } from "../../trace/removal.ts";
import { smallFilesMs, TraceUpkeep } from "../../trace/upkeep.ts";
import { type TraceWriterOptions, openTraceWriter } from "../../trace/writer.ts";
import type { Caller } from "../../transport/caller.ts";
import { daemonSilenceMs, maxMessageBytes } from "../../transport/channel.ts";
import { connectClient } from "../../transport/client.ts";
import type { Connection } from "../../transport/client.ts";
import { startPeerTransport } from "../../transport/peer.ts";
import type { RunningPeerTransport } from "../../transport/peer.ts";
import type { PeerTransportOptions } from "../../transport/peer-options.ts";
import { identifyOwner } from "../../transport/local-caller.ts";
import { filterSecrets } from "../../transport/secret-filter.ts";
import { checkServerOwner } from "../../transport/server-owner.ts";
import { createServer } from "../../transport/server.ts";
import type { RunningServer, ServerOptions } from "../../transport/server.ts";
import { NodeKeys } from "../../transport/tls/node-keys.ts";
import { sinceBootMs } from "../../vm/boot-clock.ts";
import { readConsole } from "../../vm/console-log.ts";
import { endReason } from "../../vm/end-reason.ts";
import { FollowedConsole } from "../../vm/followed-console.ts";
import { defaultGuestImage, leastMemoryMib as builtInMemoryMib } from "../../vm/qemu/guest-image.ts";
import { probeOf } from "../../vm/health-probe.ts";
import { inspectRun } from "../../vm/inspect-run.ts";
import { manifestDigest } from "../../vm/images/image-manifest.ts";
import { hashOf, ImageStore } from "../../vm/images/image-store.ts";
import { prepareSpare } from "../../vm/images/spare-disk.ts";
import type { RunDir, VmDriver } from "../../vm/driver.ts";
import { processDriver } from "../../vm/process-driver.ts";
import { findProgramUser } from "../../vm/program-user.ts";
import { qemuDriver, type QemuDriverOptions } from "../../vm/qemu/qemu-driver.ts";
import { runnerDriver } from "../../vm/runner-driver.ts";
import { startedMs } from "../../vm/vm-process.ts";
import { digestOfData } from "../../vm/volume-digest.ts";
import { readChunk, readSection, receiveVolume, sectionOf } from "../../vm/volume-transfer.ts";
import {
  findData,
  hadVolume,
  placeArrivedVolume,
  removeArrivingVolume,
  requireVolume,
  syncArrivingVolume,
} from "../../vm/volume-file.ts";
import { listSnapshots, readSnapshot, receiveSnapshot, undoReplacements } from "../../vm/volume-snapshots.ts";
import { giveUpVolume, keepVolume, separateVolume, setVolumeAside } from "../../vm/kept-volume.ts";
import {
  acceptVolume,
  hasSizeRecord,
  inspectVolume,
  noteSize,
  placeVolume,
  truncation,
  mayRecordBeOutdated,
  removeSizeRecord,
} from "../../vm/volume-integrity.ts";
import { dropRestingMarks } from "../../vm/backup-marks.ts";
import { readStamped, writeStampNote } from "../../vm/stamp-file.ts";
import { canShare } from "../../vm/shared-file.ts";
import { removeIncomingVolumes } from "../../vm/incoming-volume.ts";
import { connectBoth } from "../../vm/qemu/disk-mirror.ts";
import {
  clearRunDirectory,
  isUp,
  listRunDirectories,
  makeRunDirectory,
  readIsolation,
  readJson,
  readUnconfined,
  runDirectory,
  uuidOf,
  volumePath,
  writeJson,
} from "../../vm/run-directory.ts";
import { defaultPool } from "../../machine/model/pool-record.ts";
import { removeFormerServers } from "../../vm/ceph/image-server.ts";
import { PoolObject } from "../../vm/ceph/pool-object.ts";
import { RbdImage } from "../../vm/ceph/rbd-image.ts";
import { RbdVolume } from "../../vm/ceph/rbd-volume.ts";
import type { VolumeHome } from "../../vm/volume-choice.ts";
import type { VolumeStore } from "../../vm/volume-store.ts";
import { MountOrder } from "../../vm/mount-order.ts";
import { MachinePools } from "../../vm/pools/machine-pools.ts";
import type { CephAccess } from "../../vm/ceph/ceph-files.ts";
import { CephRunner } from "../../vm/ceph/ceph-runner.ts";
import { CephWatch } from "../../vm/ceph/ceph-watch.ts";
import { hasDraftMark, removeDraftMark, setDraftMark } from "../../vm/pools/draft-mark.ts";
import { writeDescription } from "../../vm/pools/disk-description.ts";
import { exists, takeDisk } from "../../vm/pools/disk-takeover.ts";
import { userOfDirectory } from "../../vm/pools/node-directories.ts";
import { spaceAt } from "../../vm/pools/pool-directory.ts";
import { endRelocation, isRelocating, relocateVolume } from "../../vm/pools/volume-relocation.ts";
import { confirmHome, hasOwnVolume, linkedPools, linkTarget } from "../../vm/volume-directory.ts";
import { poolOf, unlessStalled } from "../../vm/volume-directory.ts";
import { hasNoDeadline } from "../../vm/watchdog.ts";
import { bridgesHere } from "../../vm/qemu/tap.ts";
import { MachineNetworks } from "../../vm/network/machine-networks.ts";
import { resolversHere } from "../../vm/qemu/user-network.ts";
import type { DaemonConfig } from "./config.ts";
import type { Log } from "./log.ts";
import type { Clock } from "../../shell/ports.ts";
import { TraceNotices } from "./trace-notices.ts";
import type { Security } from "../../transport/security.ts";
import { CopyServer } from "../../vm/qemu/copy-server.ts";

/** Version and commit of this program. */
export const build = readBuildInfo();

/** Monotonic clock, in milliseconds. */
export const monotonicClock: Clock = () => performance.now();

export const wallClock: Clock = () => Date.now();

/** Clock for leases. All processes of the machine read the same time. */
export const leaseClock: Clock = sinceBootMs;

/** Returns the data format of a cluster at `level`. Programs that do not support the level refuse this format. */
export function formatOf(level: number): number {
  return firstFormat + level - 1;
}

/** `onLogWrite` is called with the duration of each write of the log. */
export function openStorage(config: DaemonConfig, onLogWrite: (ms: number) => void): Promise<FencedStorage> {
  const { dataDir: directory, newestLevel: level } = config;
  return openSqliteStorage({ directory, newestFormat: formatOf(level), onLogWrite });
}

/** Opens the storage of a stopped node. */
export function openStorageIn(directory: string, level = newestLevel): Promise<FencedStorage> {
  return openSqliteStorage({ directory, newestFormat: formatOf(level) });
}

/** Returns true if the directory contains the data of a node. */
export const holdsDatabase = hasDatabase;

/**
 * Opens the trace of a daemon. Closed files are compressed in the background, and the oldest are removed if the traces
 * reach their budget.
 */
export function openTraceWithUpkeep(
  config: DaemonConfig,
  identity: StoredIdentity,
  level: number,
  log: Log,
): { readonly trace: EpochTrace; readonly notices: TraceNotices } {
  const { dataDir, traceFull } = config;
  const { rotateBytes, mostBytes } = traceSizesOf(config);
  const notices = new TraceNotices(mostBytes, traceFull, log);
  notices.keeping = archiveLimitsOf(config);
  const upkeep = new TraceUpkeep(
    tracesOf(dataDir),
    () => notices.rules,
    (report) => notices.receive(report),
    smallFilesMs,
  );
  const ofDaemon = { upkeep, marksLoss: level >= evidenceTraceLevel };
  return { trace: openTrace({ dataDir, traceRotateBytes: rotateBytes }, identity, ofDaemon), notices };
}

/** Returns the sizes that keep the traces of a node within their budget. */
export function traceSizesOf(config: DaemonConfig): TraceSizes {
  return traceSizes(traceBudgetOf(config), config.traceRotateBytes);
}

export function archiveLimitsOf(config: DaemonConfig): ArchiveLimits {
  return { retentionMs: config.auditRetentionMs, archiveBytes: config.archiveBudgetBytes ?? traceBudgetOf(config) };
}

function traceBudgetOf({ dataDir, traceBudgetBytes }: DaemonConfig): number {
  const { blocks, bsize } = statfsSync(dataDir);
  return traceBudgetBytes ?? Math.floor(blocks * bsize * defaultShare);
}

function tracesOf(dataDir: string): string {
  return join(dataDir, "traces");
}

/** Returns the readers that serve the trace of this node, and the other files that it holds, to other machines. */
export function openPieceReader({ dataDir }: DaemonConfig): {
  readonly pieces: PieceReader;
  readonly store: HeldStore;
} {
  return { pieces: new PieceReader(tracesOf(dataDir)), store: new HeldStore(dataDir) };
}

export function openCheckpointStore({ dataDir }: DaemonConfig): CheckpointStore {
  return new CheckpointStore(join(dataDir, "checkpoints"));
}

/** Returns the size of all trace files of a node. */
export function traceBytes({ dataDir }: DaemonConfig): number {
  return storedBytes(tracesOf(dataDir));
}

export function openTrace(
  config: Pick<DaemonConfig, "dataDir" | "traceRotateBytes">,
  identity: StoredIdentity,
  ofDaemon: Pick<TraceWriterOptions, "upkeep" | "marksLoss"> = {},
): EpochTrace {
  const lines = openTraceWriter({
    directory: tracesOf(config.dataDir),
    node: identity.nodeId,
    name: identity.name,
    cluster: identity.clusterId ?? "",
    incarnation: identity.incarnation,
    // The commit is part of the version, because released checkers accept no further field in a header.
    version: buildText(build),
    rotateBytes: config.traceRotateBytes,
    timeMs: Date.now(),
    ...ofDaemon,
  });
  return new EpochTrace(lines, identity.epoch ?? 1);
}

/** Creates the VM drivers. */
export async function openDrivers(
  config: Pick<DaemonConfig, "dataDir" | "programUser" | "isolateGuests">,
  sources: Omit<QemuDriverOptions, "cacheDirectory" | "guestAccess">,
): Promise<ReadonlyMap<DriverName, VmDriver>> {
  const user = config.programUser === null ? null : await findProgramUser(config.programUser);
  return new Map<DriverName, VmDriver>([
    ["qemu", qemuDriver({ cacheDirectory: imagesOf(config), ...sources, guestAccess: !config.isolateGuests })],
    ["process", processDriver({ user })],
    ["runner", runnerDriver({ runnersDirectory: join(config.dataDir, "runners"), hasScopes: sources.confines })],
  ]);
}

export function openNetworks({ dataDir, isolateGuests }: DaemonConfig, confines: () => boolean): MachineNetworks {
  const resolvers = isolateGuests ? async () => [] : resolversHere;
  return new MachineNetworks(dataDir, { version: `${buildText(build)} ${process.execPath}`, resolvers, confines });
}

export { devicesOfMachine } from "../../vm/network/joined-network.ts";
export { Esp, newKey } from "../../vm/network/esp.ts";
export { bridgeAddresses } from "../../vm/network/bridge-addresses.ts";
export { endNetworks } from "../../vm/network/machine-networks.ts";
export { overlayObstacle } from "../../vm/network/overlay-support.ts";
export { missingFiles, surplusFiles } from "../../trace/archive/archive-plan.ts";
export { StoreError } from "../../trace/archive/held-store.ts";
export { HeldSurvey } from "../../trace/archive/held-survey.ts";
export { NoAnswer } from "../../transport/client.ts";
export { knock } from "../../transport/knock.ts";
export { lockDirectory } from "../../storage/disk/directory.ts";
export { machineObstacle as confinementObstacle } from "../../vm/confinement-support.ts";
export { connectOnBridge } from "../../vm/qemu/bridge-port.ts";
export { missingSoftware, pcObstacles } from "../../vm/qemu/missing-software.ts";
export { qemuDescriber } from "../../vm/qemu/qemu-driver.ts";

function imagesOf({ dataDir }: Pick<DaemonConfig, "dataDir">): string {
  return join(dataDir, "images");
}

export function openImageStore(config: DaemonConfig): ImageStore {
  return new ImageStore(imagesOf(config));
}

/** The image that this node builds itself. */
export interface BuiltInImage {
  readonly manifest: ImageManifest;
}

/**
 * Returns a function that describes the built-in image. The image is built and hashed at the first call; null if it
 * cannot be built.
 */
export function builtInOf(config: DaemonConfig): () => Promise<BuiltInImage | null> {
  let made: Promise<BuiltInImage | null> | null = null;
  const make = async (): Promise<BuiltInImage> => {
    const { kernel, initrd, leastMemoryMib: memoryMib } = await defaultGuestImage(imagesOf(config));
    const blob = async (path: string) => ({ sha256: await hashOf(path), bytes: (await stat(path)).size });
    return { manifest: { kernel: await blob(kernel), initrd: await blob(initrd), memoryMib } };
  };
  return () => (made ??= make().catch((error: unknown) => (made = fallBack(null, "UserError")(error))));
}

/** Directories of the VMs on this node. */
export interface RunDirectories {
  readonly dataDir: string;
  /** `storage` is the pool for new files. Default: that of the VM. */
  readonly of: (uuid: string, storage?: Name) => RunDir;
  /** Returns the VMs that have a link into the pool with this directory, also those that are being created. */
  readonly linkedTo: (pool: string) => Promise<readonly string[]>;
  readonly list: () => Promise<readonly RunDir[]>;
  readonly uuidOf: (dir: RunDir) => string;
  /** Returns true if the directory contains data that the VM has written. Throws if its pool is unavailable. */
  readonly findData: (dir: RunDir, spec: VmSpec) => Promise<boolean>;
  /** Returns true if the VM has a volume here, or ran here and therefore had one. */
  readonly hadVolume: (dir: RunDir) => Promise<boolean>;
  /** Path of the volume of a VM. */
  readonly volumeOf: (dir: RunDir) => string;
  /** Creates the directory for a new volume, and returns the path of the volume. */
  readonly newVolume: (dir: RunDir) => Promise<string>;
  /** The volume that comes with a live migration, until it is in its place. */
  readonly arriving: {
    /** Makes durable what has come so far. Returns the free space beside it. */
    readonly sync: (dir: RunDir) => Promise<number>;
    readonly place: (dir: RunDir) => Promise<void>;
    readonly remove: (dir: RunDir) => Promise<void>;
  };
  /** Receives the second copy of the volume of a VM that runs elsewhere. */
  readonly copyServer: (dir: RunDir) => CopyServer;
  readonly markEqual: typeof markEqual;
  readonly takeEqualMark: typeof takeEqualMark;
  /** Returns true if the guest of the latest process has reported that it is up. */
  readonly isUp: (dir: RunDir) => boolean;
  /** Returns true if the latest process has no deadline. */
  readonly isFree: (dir: RunDir) => Promise<boolean>;
  /** Returns why the guest reaches no other machine, or null. */
  readonly isolation: (dir: RunDir) => string | null;
  /** Returns why the running VM has the rights of the daemon, or null. */
  readonly unconfined: (dir: RunDir) => string | null;
  /** Deletes the volumes that clients sent to an earlier daemon for VMs that were not created. */
  readonly removeIncoming: () => Promise<void>;
  /** Ends the server of a second copy, and deletes all that describes earlier runs. The VM must have ended. */
  readonly forgetRuns: (dir: RunDir) => Promise<void>;
  /** Prepares the disks of a VM for its start. Throws if they are damaged. */
  readonly requireVolume: (dir: RunDir, spec: VmSpec) => Promise<void>;
}

export function openCeph(directory: string, access: CephAccess): CephRunner {
  return new CephRunner(directory, access);
}

export function watchCeph(ceph: CephRunner): CephWatch {
  return new CephWatch(ceph, monotonicClock);
}

export { findAddresses } from "../../vm/ceph/image-client.ts";
export { closedAddresses } from "../../vm/qemu/qemu-admission.ts";
export { hasServerHere } from "../../vm/ceph/ceph-servers.ts";
export { probeTimeoutMs, tryWrite } from "../../vm/ceph/ceph-probe.ts";
export { accessProblem, examineCeph } from "../../vm/ceph/ceph-trial.ts";

export function openMountOrder({ dataDir }: Pick<DaemonConfig, "dataDir">, pools: MachinePools, log: Log): MountOrder {
  const warn = (problem: string): void =>
    log.warn("at a shutdown, systemd may unmount a disk before its guests have ended", { problem });
  return new MountOrder({ dataDir, pools, clock: () => performance.now(), warn });
}

export function openPools({ dataDir }: Pick<DaemonConfig, "dataDir">, log: Log): Promise<MachinePools> {
  const recover = (pool: string): Promise<void> => removeRemains(join(dataDir, "vms"), pool);
  return MachinePools.open({ dataDir, recover }, (problem) =>
    log.error("the list of pools cannot be read; add them again with `blixard pool add`", { problem }),
  );
}

async function removeRemains(parent: string, pool: string | null): Promise<void> {
  await removeIncomingVolumes(parent, pool);
  await undoReplacements(parent, pool);
}

interface VolumePlaces {
  readonly pools: MachinePools;
  /** Returns the pool of this machine in which the files of a VM belong. */
  readonly poolOf: (uuid: string) => Name;
  /** Returns the volume of a VM if it is in Ceph. */
  readonly sharedVolume?: (uuid: string) => VolumeStore | null;
}

/** Without `storage`, no pool is checked, and none gets new files. */
export function openRunDirectories({ dataDir }: Pick<DaemonConfig, "dataDir">, storage?: VolumePlaces): RunDirectories {
  const parent = join(dataDir, "vms");
  return {
    dataDir,
    of: (uuid, chosen): VolumeHome => {
      const wanted = (): Name | null => {
        const pool = chosen ?? storage?.poolOf(uuid) ?? defaultPool;
        return pool === defaultPool ? null : pool;
      };
      const sharedVolume = (): VolumeStore | null => storage?.sharedVolume?.(uuid) ?? null;
      return { ...runDirectory(parent, uuid), pools: storage?.pools.access(wanted), sharedVolume };
    },
    linkedTo: async (pool) =>
      (await readdir(parent).catch(fallBack([], "absent"))).filter((name) =>
        linkedPools({ path: join(parent, name) }).includes(pool),
      ),
    list: () => listRunDirectories(parent),
    uuidOf,
    findData,
    hadVolume,
    volumeOf: volumePath,
    newVolume: async (dir) => {
      await makeRunDirectory(dir);
      return volumePath(dir);
    },
    arriving: { sync: syncArrivingVolume, place: placeArrivedVolume, remove: removeArrivingVolume },
    copyServer: (dir) => new CopyServer(dir),
    markEqual,
    takeEqualMark,
    isUp,
    isFree: hasNoDeadline,
    isolation: readIsolation,
    unconfined: readUnconfined,
    removeIncoming: () => removeRemains(parent, null),
    forgetRuns: (dir) => new CopyServer(dir).breakLink().then(() => clearRunDirectory(dir)),
    requireVolume,
  };
}

export function openServer({ open }: DaemonConfig, options: ServerOptions): Promise<RunningServer> {
  const security = { ...options.security, identify: identifyOwner(open) };
  return createServer({ ...options, security, handlers: filterSecrets(options.handlers) });
}

/** Without TLS, a daemon connects only to the users whose connections it would accept. */
export function serverCheck({ open }: DaemonConfig): Security["checkServer"] {
  const next = (): string => "If this is a member of the cluster, start both daemons as the same user, or with --open.";
  return open ? undefined : checkServerOwner({ next });
}

export function openTransport(options: PeerTransportOptions): RunningPeerTransport {
  return startPeerTransport(options);
}

/**
 * Connects to another daemon as a client. `node`: the node that must answer, if it is known. `client`: the client for
 * whom this node makes the calls.
 */
export function dial(
  address: string,
  timeoutMs: number,
  security: Security,
  node?: NodeId,
  client?: Caller,
): Connection {
  // A call for a client is as patient as the client itself.
  const silenceMs = client === undefined ? daemonSilenceMs : undefined;
  const options = { timeoutMs, security, silenceMs, acceptMs: machineSilenceMs, client };
  return connectClient(address, node === undefined ? options : { ...options, node });
}

/**
 * Connects to a member as a client. Returns null if its address is not known. `client`: the client for whom this node
 * makes the calls.
 */
export type DialNode = (node: NodeId, timeoutMs: number, client?: Caller) => Connection | null;

/** Reads the keys of a node. */
export function openKeys(dataDir: string, node: NodeId): Promise<NodeKeys> {
  return NodeKeys.load(node, join(dataDir, "tls"));
}

/** Returns the end of a VM's console: valid text of at most `characters`. */
export async function endOfConsole(dir: RunDir, characters: number): Promise<string> {
  const { text } = await readConsole(dir);
  return text.slice(-characters).replace(/^[\udc00-\udfff]/, "");
}

export { FileVolume } from "../../vm/file-volume.ts";
export { volumePath };
export { volumeOf } from "../../vm/volume-choice.ts";

/** Snapshots in the run directory of a VM. */
export const snapshotFiles = {
  list: listSnapshots,
  receive: receiveSnapshot,
  read: readSnapshot,
  setAside: setVolumeAside,
};

/** Volumes in Ceph. */
export const rbdVolumes = {
  pool: (...parts: ConstructorParameters<typeof PoolObject>): PoolObject => new PoolObject(...parts),
  image: (...parts: ConstructorParameters<typeof RbdImage>): RbdImage => new RbdImage(...parts),
  open: (...parts: ConstructorParameters<typeof RbdVolume>): VolumeStore => new RbdVolume(...parts),
  removeFormerServers,
};

/** The place of the files of a VM among the pools. */
export const poolFiles = {
  poolOf,
  hasOwnVolume,
  confirmHome,
  unlessStalled,
  relocate: relocateVolume,
  isRelocating,
  endRelocation,
  spaceAt,
  linkTarget,
  writeDescription,
  userOfDirectory,
  takeDisk,
  exists,
  readJson,
  writeJson,
};

export const draftMark = { isSet: hasDraftMark, set: setDraftMark, remove: removeDraftMark };

/** The file of a volume or of a copy in the run directory of a VM. */
export const volumeFiles = {
  inspect: inspectVolume,
  mayRecordBeOutdated,
  removeSizeRecord,
  hasSizeRecord,
  noteSize,
  truncation,
  accept: acceptVolume,
  place: placeVolume,
  keep: keepVolume,
  giveUp: giveUpVolume,
  separate: separateVolume,
  isWrittenSinceMark,
  removeEqualMark,
};

/** The note beside that file, and the hashes with which a doubt about it is resolved. */
export const stampFiles = { read: readStamped, write: writeStampNote, renewEqualMark, digestOfData };

export { markReported, readUnreported } from "../../vm/last-sighting.ts";
export { noteScrubProgress, readScrubProgress } from "../../vm/scrub-progress.ts";
export { parseDescription, requireWholeSnapshot } from "../../vm/snapshot-description.ts";
export { local } from "../../transport/caller.ts";
export { vmViewBytes } from "../../transport/message-size.ts";
export { methodsByService } from "../../transport/methods-by-service.ts";
export { refusingHandlers } from "../../transport/refusing-handlers.ts";
export { temporaryKeys } from "../../transport/tls/node-keys.ts";
export { servePages } from "../../transport/pages.ts";
export { insecure } from "../../transport/credentials.ts";
export {
  certifyAuthority,
  certifySubject,
  createKeyPair,
  hashOfKey,
  isIssuedBy,
  nodeDays,
  uriOf,
} from "../../transport/tls/certificate.ts";
export { notedStopTimeout, noteStopTimeout } from "../../vm/noted-stop-timeout.ts";
import { isWrittenSinceMark, markEqual, removeEqualMark, renewEqualMark, takeEqualMark } from "../../vm/equal-mark.ts";
export { identify as identifyCertificate } from "../../transport/tls/identify.ts";
export { createSecret, formatToken, hashOfSecret } from "../../transport/tls/login-token.ts";
export { foreignCluster, foreignError, securityByPin } from "../../transport/tls/pin.ts";
export { certifyWebAuthority, certifyWebServer } from "../../transport/tls/web-certificate.ts";
export { createSealKey, seal, unseal } from "../../transport/tls/sealed-key.ts";
export { bridgeObstacle } from "../../vm/network/bridge-firewall.ts";
export { bridgeWarnings, readBridges } from "../../vm/network/bridge-warnings.ts";
export { findDamage, scrubChunks } from "../../vm/volume-scrub.ts";
export { isFileError, listDataAt, syncVolume, unwritable } from "../../vm/volume-transfer.ts";
export { freeDeletedRanges, hasDeletedData } from "../../vm/deleted-ranges.ts";
export { guidedByMarks, withoutDeletedDisks } from "../../vm/held-reading.ts";
export { presentBoot } from "../../vm/present-boot.ts";
export { isUuid } from "../../vm/vm-name.ts";
export { isSameSnapshot, type SnapshotSource, type VolumeSnapshot } from "../../vm/volume-snapshots.ts";
export type { VolumePiece, VolumeProgress } from "../../vm/volume-transfer.ts";
export {
  bridgesHere,
  builtInMemoryMib,
  canShare,
  connectBoth,
  endReason,
  FollowedConsole,
  manifestDigest,
  prepareSpare,
  maxMessageBytes,
  inspectRun,
  probeOf,
  dropRestingMarks,
  readChunk,
  readSection,
  receiveVolume,
  sectionOf,
  startedMs,
};
