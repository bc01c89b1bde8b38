/** The parts of the daemon, in the one order in which they start and close (`life-cycle.ts`). */

import type { GroupMember } from "../core/member/group-member.ts";
import type { FencedStorage } from "../log-store/storage.ts";
import { logUnexpected } from "../base/os/expected-errors.ts";
import type { EpochTrace } from "../trace/writing/epoch-trace.ts";
import type { NodeKeys } from "../transport/tls/node-keys.ts";
import type { DaemonConfig } from "./host/config.ts";
import { every } from "./host/every.ts";
import type { Log } from "./host/log.ts";
import type { Loop } from "../core/loops/loop.ts";
import type { OwnIdentity } from "./host/own-identity.ts";
import type { Reload } from "./host/reload.ts";
import type { Leases } from "./leases/leases.ts";
import type { StoredAddresses } from "./membership/addresses.ts";
import type { Certificates } from "./membership/certificates.ts";
import type { CheckDuty } from "./traces/check-duty.ts";
import type { WebDuty } from "./web/web-duty.ts";
import type { LevelWait } from "./membership/level-wait.ts";
import type { Levels } from "./membership/levels.ts";
import type { TraceKeeping } from "./traces/trace-keeping.ts";
import type { Maintenance } from "./maintenance.ts";
import type { Monitoring } from "./monitoring.ts";
import type { Network } from "./network.ts";
import type { Notifier } from "./notifier.ts";
import type { EventLogKeeper } from "./services/monitoring/event-log-keeper.ts";
import type { TraceReading } from "./services/traces/trace-reading.ts";
import type { BackupDuty } from "./worker/backups/backup-duty.ts";
import type { BroughtDisks } from "./worker/disks/brought-disks.ts";
import type { LocalExecutor } from "./worker/local-executor.ts";
import type { LocalImages } from "./worker/local-images.ts";
import type { GuestWall } from "./worker/networks/guest-wall.ts";
import type { LocalNetworks } from "./worker/networks/local-networks.ts";
import type { LocalOverlay } from "./worker/networks/local-overlay.ts";
import type { LocalQemu } from "./worker/local-qemu.ts";
import type { UsageKeeper } from "./worker/usage-keeper.ts";
import type { Shards } from "./shards/shards.ts";
import type { Ending, Part } from "./life-cycle.ts";
import type { DataNetwork } from "./membership/data-network.ts";
import type { MemberReports } from "./membership/member-reports.ts";

export interface RunningParts {
  readonly config: Pick<DaemonConfig, "dataDir">;
  readonly log: Log;
  readonly storage: FencedStorage;
  readonly trace: EpochTrace;
  readonly identity: OwnIdentity;
  readonly addresses: StoredAddresses;
  readonly groupMember: GroupMember;
  readonly loop: Loop;
  readonly shards: Shards;
  readonly levels: Levels;
  readonly levelWait: LevelWait;
  readonly keys: NodeKeys;
  readonly certificates: Certificates;
  readonly traceKeeping: TraceKeeping;
  readonly images: LocalImages;
  readonly brought: BroughtDisks;
  readonly qemu: LocalQemu;
  readonly networks: LocalNetworks;
  readonly overlay: LocalOverlay;
  readonly wall: GuestWall;
  readonly executor: LocalExecutor;
  readonly leases: Leases;
  readonly network: Network;
  readonly traceReading: TraceReading;
  readonly eventLogKeeper: EventLogKeeper;
  readonly checkDuty: CheckDuty;
  readonly webDuty: WebDuty;
  readonly backupDuty: BackupDuty;
  readonly maintenance: Maintenance;
  readonly notifier: Notifier;
  readonly reports: MemberReports;
  readonly dataNetwork: DataNetwork;
  readonly mountOrder: { maintain(): void };
  readonly usage: UsageKeeper;
  readonly monitoring: Monitoring;
  readonly reload: Reload;
}

/** What the parts need of the daemon that runs them. */
interface Runner {
  /** Maintains all parts. */
  maintain(): void;
  fail(error: unknown): void;
}

const maintainEveryMs = 100;
/** Time for open calls to end when the daemon stops. */
const openCallsMs = 300;

/**
 * Returns the parts in the order in which they start. They close in reverse order: the daemon transfers leadership,
 * stops accepting requests, waits for launches and writes, and closes its files.
 */
export function orderedParts(parts: RunningParts, runner: Runner): readonly Part[] {
  return allParts(parts, runner).map((part) => ("isAtAnyLevel" in part ? part : parts.levelWait.after(part)));
}

/** Marks what Raft and the raise of the level need. All other parts wait for `workingLevel`. */
function atAnyLevel(part: Part): Part & { readonly isAtAnyLevel: true } {
  return { ...part, isAtAnyLevel: true };
}

function allParts(parts: RunningParts, runner: Runner): readonly Part[] {
  const { storage, trace, identity, loop, shards, leases, network, monitoring } = parts;
  const { executor, images, networks, usage, brought, eventLogKeeper, backupDuty } = parts;
  const clients = clientParts(parts);
  const lastWrites = (): Promise<void> => new Promise((idle) => loop.stop(idle));
  return [
    {
      name: "the storage",
      // After a failed write, closing fails too, and must not replace the first error.
      close: ({ kind }) => (kind === "orderly" ? storage.close() : storage.close().catch(logUnexpected)),
    },
    { name: "the trace file", close: unlessFailed(() => trace.close()) },
    checkPart(parts),
    clients.afterTrace,
    { ...polled("the history of events", eventLogKeeper), close: () => eventLogKeeper.stop() },
    { ...polled("the samples for graphs", usage), close: unlessFailed(() => usage.stop()) },
    { ...polled("the networks of VMs", networks), close: unlessFailed(() => networks.stop()) },
    // Starts early, to protect the adopted image files before the image cleanup begins.
    { ...polled("the adopted disks", brought), start: () => brought.maintain() },
    atAnyLevel({
      name: "the last writes",
      start: () => loop.start(),
      halt: unlessOrderly(() => loop.stop()),
      close: unlessFailed(() => Promise.all([lastWrites(), executor.completeLaunches()])),
    }),
    { name: "the connections to peers", close: () => network.transport.close() },
    { name: "the links of replicas", close: unlessFailed(() => executor.shutdown.breakCopyLinks()) },
    clients.beforeTrace,
    { name: "the port for metrics", ...lastsThroughHandOver(() => monitoring.close()) },
    {
      name: "the leases",
      start: () => leases.worker.start(),
      maintain: () => leases.duties.passTime(),
      ...lastsThroughHandOver(() => leases.stop()),
    },
    atAnyLevel(timerPart(parts, runner)),
    atAnyLevel({ name: "the open requests", maintain: () => shards.groups.expire() }),
    atAnyLevel({
      ...polled("its leadership", shards),
      halt: unlessOrderly(() => shards.stop()),
      close: ifOrderly(() => shards.handOver()),
    }),
    { ...polled("the record of refused requests", network.refusals), close: ifOrderly(() => network.refusals.stop()) },
    polled("the membership", network.membership),
    atAnyLevel({ name: "its place in the cluster", maintain: () => network.membership.maintainOwnPlace() }),
    ...Object.values(network.checks).map((check) => atAnyLevel(polled("a check of its identity", check))),
    atAnyLevel(polled("the level", parts.levels)),
    atAnyLevel({ ...polled("the wait for the level", parts.levelWait), halt: () => parts.levelWait.halt() }),
    polled("the certificates", parts.certificates),
    polled("the retention of traces", parts.traceKeeping),
    polled("the maintenance", parts.maintenance),
    polled("the reports to the leader", parts.reports),
    polled("the notifications", parts.notifier),
    polled("the data network", parts.dataNetwork),
    { name: "the images", start: () => images.start(), halt: () => images.stop() },
    // If the machine shuts down, VMs end at the same time. They must not be reported as ended by themselves.
    { name: "the VMs", start: () => void executor.start().catch(runner.fail), halt: () => executor.stop() },
    polled("the snapshots", executor.snapshotDuty),
    polled("the pools", executor.poolDuty),
    polled("the deleted disks", executor.deletedDisks),
    polled("the tap devices", executor.taps),
    polled("the firewall rules", executor.firewalls),
    polled("the trace of the firewall rules", executor.firewallReadback),
    polled("the order of mounts", parts.mountOrder),
    polled("the record of QEMU", parts.qemu),
    polled("the record of tunnels", parts.overlay),
    polled("the record of its addresses", parts.wall),
    {
      ...polled("the backups", backupDuty),
      start: () => backupDuty.start(network.bound),
      halt: () => backupDuty.stop(),
    },
    {
      name: "its retirement",
      close: (ending) => (ending.kind === "retirement" ? identity.change({ retired: ending.retired }) : undefined),
    },
    { name: "the interrupted writes", close: unlessOrderly(lastWrites) },
  ];
}

function polled(name: string, part: { maintain(): void }): Part {
  return { name, maintain: () => part.maintain() };
}

function ifOrderly<T>(work: () => T): (ending: Ending) => T | undefined {
  return ({ kind }) => (kind === "orderly" ? work() : undefined);
}

function unlessOrderly<T>(work: () => T): (ending: Ending) => T | undefined {
  return ({ kind }) => (kind === "orderly" ? undefined : work());
}

function unlessFailed<T>(work: () => T): (ending: Ending) => T | undefined {
  return ({ kind }) => (kind === "failure" ? undefined : work());
}

/** In an orderly shutdown, the part keeps working until `close` is called. Otherwise it stops at once. */
function lastsThroughHandOver(stop: () => void): Pick<Part, "halt" | "close"> {
  return { halt: unlessOrderly(stop), close: ifOrderly(stop) };
}

function timerPart({ monitoring }: RunningParts, runner: Runner): Part {
  let cancel = (): void => {};
  return {
    name: "the periodic work",
    start() {
      cancel = every(maintainEveryMs, () => {
        monitoring.passTime(maintainEveryMs);
        runner.maintain();
      });
    },
    ...lastsThroughHandOver(() => cancel()),
  };
}

function checkPart({ checkDuty, traceReading, network }: RunningParts): Part {
  let ended: Promise<void> | undefined;
  return {
    ...polled("the check of traces", checkDuty),
    start: () => checkDuty.start(network.bound),
    halt: () => void (ended = checkDuty.stop()),
    close: () => Promise.all([traceReading.close(), ended]),
  };
}

/** The server appears twice in the list: a removed node answers until the voters have fetched its last trace line. */
function clientParts({ network, webDuty, checkDuty, identity }: RunningParts): { beforeTrace: Part; afterTrace: Part } {
  const { closing } = checkDuty.archive;
  let webEnded: Promise<void> | undefined;
  let closesTrace = false;
  const closeServer = (): Promise<unknown> => Promise.all([network.server.close(openCallsMs), webEnded]);
  return {
    beforeTrace: {
      ...polled("the connections of clients", webDuty),
      start: () => webDuty.start(network),
      halt() {
        webEnded = webDuty.stop();
        network.server.setServing(false);
      },
      close({ kind }) {
        if (kind !== "orderly") return network.server.close(0);
        closesTrace = identity.stored.removedAt !== undefined && closing.isPossible;
        return closesTrace ? undefined : closeServer();
      },
    },
    afterTrace: { name: "its trace", close: () => (closesTrace ? closing.close().then(closeServer) : undefined) },
  };
}
