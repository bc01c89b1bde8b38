/** Runs the parts of the daemon: starts them, carries out the outputs of the replica, and stops everything in order. */

import { InvariantViolation } from "../base/assert.ts";
import { UserError, exitStatus } from "../base/errors.ts";
import type { NodeId } from "../machine/model/records.ts";
import { committedEntryStays } from "../raft/append-entries.ts";
import type { GroupId } from "../raft/message.ts";
import type { Output, Replica } from "../replica/replica.ts";
import type { FencedStorage, Retirement } from "../storage/storage.ts";
import { logUnexpected } from "../system/expected-errors.ts";
import type { EpochTrace } from "../trace/epoch-trace.ts";
import type { NodeKeys } from "../transport/tls/node-keys.ts";
import { endNetworks } from "./host/concrete.ts";
import type { DaemonConfig } from "./host/config.ts";
import { endFreeVms } from "./host/end-vms.ts";
import { every } from "./host/every.ts";
import type { Log } from "./host/log.ts";
import type { Loop } from "../shell/loop.ts";
import type { OwnIdentity } from "./host/own-identity.ts";
import type { Reload } from "./host/reload.ts";
import { stackOf } from "./host/stack.ts";
import type { Leases } from "./leases/leases.ts";
import type { StoredAddresses } from "./membership/addresses.ts";
import type { Certificates } from "./membership/certificates.ts";
import type { CheckDuty } from "./membership/check-duty.ts";
import type { WebDuty } from "./membership/web-duty.ts";
import type { Levels } from "./membership/levels.ts";
import { memberName } from "./membership/past-parts.ts";
import type { TraceKeeping } from "./membership/trace-keeping.ts";
import type { Maintenance } from "./maintenance.ts";
import type { Monitoring } from "./monitoring.ts";
import type { Network } from "./network.ts";
import type { Notifier } from "./notifier.ts";
import { fetchSnapshot } from "./peers.ts";
import type { HistoryKeeper } from "./services/monitoring/history-keeper.ts";
import type { TraceReading } from "./services/traces/trace-reading.ts";
import type { BackupDuty } from "./worker/backup-duty.ts";
import type { BroughtDisks } from "./worker/brought-disks.ts";
import type { LocalExecutor } from "./worker/local-executor.ts";
import type { LocalImages } from "./worker/local-images.ts";
import type { LocalNetworks } from "./worker/local-networks.ts";
import type { LocalOverlay } from "./worker/local-overlay.ts";
import type { LocalQemu } from "./worker/local-qemu.ts";
import type { UsageKeeper } from "./worker/usage-keeper.ts";
import { groupName } from "../machine/model/shard-layout.ts";
import type { Shards } from "./shards/shards.ts";

/** Why a daemon ended, and the exit status for its process. */
export interface Ended {
  readonly reason: string;
  readonly exit: number;
  /** The process goes on with another daemon: that of the retired node, or that of a new one with its disks. */
  readonly next?: "retire" | "renew";
}

export interface Daemon {
  readonly address: string;
  readonly nodeId: NodeId;
  readonly stopped: Promise<Ended>;
  /** Transfers leadership and closes everything. VMs continue to run, unless the machine stops, too. */
  stop(isMachineStopping?: boolean, isRestarting?: boolean): Promise<void>;
  /** Reads the configuration file and the certificates again. Logs an error, after which nothing has changed. */
  reload(): Promise<void>;
}

export interface RunningParts {
  readonly config: Pick<DaemonConfig, "dataDir">;
  readonly log: Log;
  readonly storage: FencedStorage;
  readonly trace: EpochTrace;
  readonly identity: OwnIdentity;
  readonly addresses: StoredAddresses;
  readonly replica: Replica;
  readonly loop: Loop;
  readonly shards: Shards;
  readonly levels: Levels;
  readonly keys: NodeKeys;
  readonly certificates: Certificates;
  readonly traceKeeping: TraceKeeping;
  readonly images: LocalImages;
  readonly brought: BroughtDisks;
  readonly qemu: LocalQemu;
  readonly networks: LocalNetworks;
  readonly overlay: LocalOverlay;
  readonly executor: LocalExecutor;
  readonly leases: Leases;
  readonly network: Network;
  readonly traceReading: TraceReading;
  readonly historyKeeper: HistoryKeeper;
  readonly checkDuty: CheckDuty;
  readonly webDuty: WebDuty;
  readonly backupDuty: BackupDuty;
  readonly maintenance: Maintenance;
  readonly notifier: Notifier;
  readonly mountOrder: { maintain(): void };
  readonly usage: UsageKeeper;
  readonly monitoring: Monitoring;
  readonly reload: Reload;
}

const housekeepingEveryMs = 100;
/** Time to send the latest responses before the daemon stops. */
const lastResponseMs = 200;
/** Time for open calls to end when the daemon stops. */
const openCallsMs = 300;
/** A daemon that has not closed everything by then ends as in a crash, which loses no data. */
const longestStopMs = 60_000;

export class RunningDaemon implements Daemon {
  readonly #parts: RunningParts;
  #isLeaving = false;
  #endHousekeeping = (): void => {};
  #ending: Promise<void> | null = null;
  /** What the end of the daemon is waiting for. */
  #closing = "";
  #resolveStopped: (ended: Ended) => void = () => undefined;
  readonly stopped = new Promise<Ended>((resolve) => (this.#resolveStopped = resolve));

  constructor(parts: RunningParts) {
    this.#parts = parts;
  }

  get address(): string {
    return this.#parts.network.address;
  }

  get nodeId(): NodeId {
    return this.#parts.identity.stored.nodeId;
  }

  /** True from the moment when the daemon begins to stop. */
  get isEnding(): boolean {
    return this.#ending !== null;
  }

  start(): void {
    const { log, identity, loop, shards, levels, certificates, traceKeeping } = this.#parts;
    const { images, qemu, overlay, networks, executor, leases, network, checkDuty, monitoring } = this.#parts;
    // This protects the files of images before their cleanup begins.
    this.#parts.brought.maintain();
    loop.start();
    leases.worker.start();
    images.start();
    executor.start().catch((error: unknown) => void this.fail(error));
    checkDuty.start(network.bound);
    this.#parts.webDuty.start(network);
    this.#parts.backupDuty.start(network.bound);
    this.#endHousekeeping = every(housekeepingEveryMs, () => {
      monitoring.passTime(housekeepingEveryMs);
      shards.groups.expire();
      shards.maintain();
      network.membership.maintain();
      network.refusals.maintain();
      for (const check of Object.values(network.checks)) check.maintain();
      this.#parts.brought.maintain();
      levels.maintain();
      certificates.maintain();
      traceKeeping.maintain();
      checkDuty.maintain();
      this.#parts.webDuty.maintain();
      this.#parts.backupDuty.maintain();
      this.#parts.maintenance.maintain();
      this.#parts.notifier.maintain();
      executor.snapshotDuty.maintain();
      executor.poolDuty.maintain();
      executor.deletedDisks.maintain();
      this.#parts.mountOrder.maintain();
      this.#parts.usage.maintain();
      this.#parts.historyKeeper.maintain();
      qemu.maintain();
      overlay.maintain();
      networks.maintain();
      leases.duties.passTime();
    });
    const { incarnation } = identity.stored;
    log.info("listening", { address: this.address, id: this.nodeId, incarnation, pid: process.pid });
  }

  /** Carries out an output of the replica that is neither a message nor a reply. */
  carryOut(group: GroupId, output: Output): void {
    const { log, storage, trace, loop, shards, levels, executor, network } = this.#parts;
    const { requests, replica } = shards.groups.get(group) ?? {};
    // Peers, this node and its VMs follow only `meta`.
    const isMeta = group === shards.groups.meta.id;
    switch (output.kind) {
      case "role":
        if (replica !== undefined) this.#parts.monitoring.noteRole(replica, output);
        log.info("role", { group: groupName(group), role: output.role, term: output.term, leader: output.leader });
        return requests?.notifyWaiters();
      case "applied":
        requests?.notifyWaiters();
        if (!isMeta) return;
        if (output.vmsChanged) for (const part of [this.#parts.networks, executor]) part.wake();
        if (output.usersChanged) network.server.closeRevoked();
        return;
      case "configuration":
        return isMeta ? network.transport.setMembers(this.#parts.addresses.members(output.configuration)) : undefined;
      case "fetch-snapshot": {
        const { from, atLeastIndex } = output;
        const fence = (level: number): Promise<void> => levels.fence(level);
        return void fetchSnapshot(network.transport, storage, loop, trace, log, group, from, atLeastIndex, fence);
      }
      case "removed":
        return isMeta ? this.leave(output.configurationIndex) : undefined;
    }
  }

  /** Stops this node because the cluster has removed it. */
  leave(configurationIndex: number): void {
    const { log, identity, keys, network } = this.#parts;
    network.membership.changes.noteOwnRemoval(configurationIndex);
    if (identity.stored.removedAt !== undefined || this.#isLeaving) return;
    this.#isLeaving = true;
    log.warn("this node was removed from the cluster", { configurationIndex });
    this.#endFreeVms()
      .then(() => Promise.all([keys.forgetSealKey(), identity.markRemoved(configurationIndex)]))
      .then(
        () => this.stopSoon("removed from the cluster", exitStatus.conflict),
        (error: unknown) => void this.fail(error),
      );
  }

  /** Nothing else would end them: a node that knows of its removal does not start again. */
  async #endFreeVms(): Promise<void> {
    const { config, log, leases, networks } = this.#parts;
    leases.stop();
    for (const { name: vm, uuid } of await endFreeVms(config.dataDir))
      log.error("a VM ran here although this node was removed; it was ended, and its disk stays", { vm, uuid });
    await networks.stop();
    await endNetworks(config.dataDir);
  }

  /** Ends the part of this node in its cluster, at once and for good. */
  retire(retired: Retirement): void {
    void this.#abort({ reason: retired.cause, exit: exitStatus.conflict, next: "retire" }, retired);
  }

  /** Stops the daemon after the latest responses have been sent. */
  stopSoon(reason: string, exit: number = exitStatus.ok, next?: "renew"): void {
    setTimeout(() => void this.#end({ reason, exit, ...(next && { next }) }), lastResponseMs);
  }

  async reload(): Promise<void> {
    const { reload, log } = this.#parts;
    await reload
      .run()
      .catch((error: unknown) => log.error("nothing was changed by the reload", { error: stackOf(error) }));
  }

  async stop(isMachineStopping = false, isRestarting = false): Promise<void> {
    const { maintenance, leases, log } = this.#parts;
    if (!this.isEnding && isRestarting && !maintenance.mustLeave(isMachineStopping)) await leases.prepareRestart();
    if (!this.isEnding && (isMachineStopping || maintenance.mustLeave(false)))
      await maintenance
        .prepareShutdown()
        .catch((error: unknown) => log.error("the machine could not wait for other guests", { error: stackOf(error) }));
    return this.#end({ reason: "stopped", exit: exitStatus.ok });
  }

  #end(ended: Ended): Promise<void> {
    this.#ending ??= this.#shutDown(ended).catch((error: unknown) => this.#resolveStopped(this.#report(error)));
    return this.#ending;
  }

  /**
   * In this order: another node leads, no requests arrive, no launch and no write is in progress, everything is closed.
   * A removed node answers calls until the voters have fetched its closing line.
   */
  async #shutDown(ended: Ended): Promise<void> {
    const { log, storage, trace, loop, shards, executor, leases, network } = this.#parts;
    const { checkDuty, traceReading, monitoring } = this.#parts;
    log.info("stopping", { reason: ended.reason });
    this.#limitEnd(ended);
    // If the machine shuts down, VMs end at the same time. They must not be reported as ended by themselves.
    executor.stop();
    this.#parts.images.stop();
    this.#parts.backupDuty.stop();
    const checkEnded = checkDuty.stop();
    const webEnded = this.#parts.webDuty.stop();
    network.server.setServing(false);
    await this.#close("the record of refused requests", network.refusals.stop());
    await this.#close("its leadership", shards.handOver());
    leases.stop();
    this.#endHousekeeping();
    monitoring.close();
    const { closing } = checkDuty.archive;
    const closesTrace = this.#parts.identity.stored.removedAt !== undefined && closing.isPossible;
    const closeServer = (): Promise<void> =>
      this.#close("the connections of clients", network.server.close(openCallsMs), webEnded);
    if (!closesTrace) await closeServer();
    await this.#close("the links of second copies", executor.shutdown.breakCopyLinks());
    await this.#close("the connections to peers", network.transport.close());
    await this.#close("the last writes", new Promise<void>((idle) => loop.stop(idle)), executor.completeLaunches());
    await this.#close("the networks of VMs", this.#parts.networks.stop());
    await this.#close("the samples for graphs", this.#parts.usage.stop());
    await this.#close("the history of events", this.#parts.historyKeeper.stop());
    if (closesTrace) await this.#close("its trace", closing.close()).then(closeServer);
    await this.#close("the check of traces", traceReading.close(), checkEnded);
    trace.close();
    await this.#close("the storage", storage.close());
    this.#resolveStopped(ended);
  }

  async #close(what: string, ...closed: readonly unknown[]): Promise<void> {
    this.#closing = what;
    await Promise.all(closed);
  }

  #limitEnd({ reason, exit }: Ended): void {
    const timer = setTimeout(() => {
      const cause = `closing ${this.#closing} took more than ${longestStopMs / 1000} s`;
      this.#parts.log.error(`${cause}; the daemon ends without it`);
      this.#resolveStopped({ reason: `${reason}; ${cause}`, exit: exit === exitStatus.ok ? exitStatus.failed : exit });
    }, longestStopMs);
    void this.stopped.then(() => clearTimeout(timer));
  }

  /** Ends the daemon after an error with which it cannot continue. */
  async fail(error: unknown): Promise<void> {
    if (!(error instanceof InvariantViolation) || error.message !== committedEntryStays)
      return this.#abort(this.#report(error));
    // After a restart, this node might not know that these entries are committed, and would remove them.
    const { leader, commitIndex: index } = this.#parts.replica.raft;
    this.#parts.log.error("the leader lacks committed entries", { error: stackOf(error) });
    this.retire({ cause: "contradicted", member: memberName(this.#parts, leader ?? "unknown"), index });
  }

  /** First of all, this stops writing and sending. */
  async #abort(ended: Ended, retired?: Retirement): Promise<void> {
    const { storage, loop, leases, network, checkDuty, traceReading, monitoring } = this.#parts;
    this.#parts.backupDuty.stop();
    this.#parts.shards.stop();
    void this.#parts.webDuty.stop();
    const checkEnded = checkDuty.stop();
    monitoring.close();
    if (this.#ending !== null) return;
    this.#ending = Promise.resolve();
    this.#limitEnd(ended);
    this.#endHousekeeping();
    leases.stop();
    if (retired !== undefined) this.#parts.executor.stop();
    await this.#close("the last writes", new Promise<void>((idle) => loop.stop(idle)));
    const failed = retired && (await this.#storeRetirement(retired).catch((error: unknown) => this.#report(error)));
    await this.#close("the connections to peers", network.transport.close());
    await this.#close("the connections of clients", network.server.close(0));
    await this.#close("the check of traces", traceReading.close(), checkEnded);
    await this.#close("the history of events", this.#parts.historyKeeper.stop());
    await this.#close("the storage", storage.close()).catch(logUnexpected);
    this.#resolveStopped(failed ?? ended);
  }

  /** The process goes on, so all work of this daemon must end. */
  async #storeRetirement(retired: Retirement): Promise<undefined> {
    const { identity, executor, images, networks, usage, trace } = this.#parts;
    await this.#close("its retirement", identity.change({ retired }));
    images.stop();
    await this.#close("the links of second copies", executor.shutdown.breakCopyLinks(), executor.completeLaunches());
    await this.#close("the networks of VMs", networks.stop(), usage.stop());
    trace.close();
  }

  /** Logs the error that ends the daemon. */
  #report(error: unknown): Ended {
    const isKnown = error instanceof UserError;
    const reason = isKnown
      ? `${error.code}: ${error.message}`
      : "an internal invariant was violated: this is a bug in blixard";
    this.#parts.log.error(reason, { error: stackOf(error) });
    return { reason, exit: isKnown ? error.exit : exitStatus.failed };
  }
}
