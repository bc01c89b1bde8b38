/** Starts the parts of the daemon, carries out the outputs of its group member, and stops everything in order. */

import { InvariantViolation } from "../base/assert.ts";
import { UserError, exitStatus } from "../base/errors.ts";
import type { NodeId } from "../core/state-machine/model/records.ts";
import { committedEntryStays } from "../core/raft/append-entries.ts";
import type { GroupId } from "../core/raft/message.ts";
import type { Output } from "../core/member/group-member.ts";
import type { Retirement } from "../log-store/storage.ts";
import { endNetworks } from "../drivers/network/machine-networks.ts";
import { shutdownGraceMs } from "./maintenance.ts";
import { endLocalVms, endPinnedVms, endOutdatedVms } from "./host/end-vms.ts";
import { stackOf } from "./host/stack.ts";
import { memberName } from "./membership/past-parts.ts";
import { fetchSnapshot } from "./peers.ts";
import { groupName } from "../core/state-machine/model/kv/shard-layout.ts";
import { orderedParts, type RunningParts } from "./daemon-parts.ts";
import { type Ending, LifeCycle } from "./life-cycle.ts";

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

/** Time to send the latest responses before the daemon stops. */
const lastResponseMs = 200;
/** A daemon that has not closed everything by then ends as in a crash, which loses no data. */
const longestStopMs = 60_000;

export class RunningDaemon implements Daemon {
  readonly #parts: RunningParts;
  #isLeaving = false;
  #life = new LifeCycle([]);
  #ending: Promise<void> | null = null;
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
    const { log, identity } = this.#parts;
    const runner = { maintain: () => this.#life.maintain(), fail: (error: unknown) => void this.fail(error) };
    this.#life = new LifeCycle(orderedParts(this.#parts, runner));
    this.#life.start();
    const { incarnation } = identity.stored;
    log.info("listening", { address: this.address, id: this.nodeId, incarnation, pid: process.pid });
  }

  /** Carries out an output of its group member that is neither a message nor a reply. */
  carryOut(group: GroupId, output: Output): void {
    const { log, storage, trace, loop, shards, levels, executor, network } = this.#parts;
    const { requests, groupMember } = shards.groups.get(group) ?? {};
    // Peers, this node and its VMs follow only `meta`.
    const isMeta = group === shards.groups.meta.id;
    switch (output.kind) {
      case "role":
        if (groupMember !== undefined) this.#parts.monitoring.noteRole(groupMember, output);
        log.info("role", { group: groupName(group), role: output.role, term: output.term, leader: output.leader });
        return requests?.notifyWaiters();
      case "applied":
        requests?.notifyWaiters();
        if (!isMeta) return;
        if (output.vmsChanged && this.#parts.levelWait.isOver)
          for (const part of [this.#parts.networks, executor]) part.wake();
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
    this.#endPinnedVms()
      .then(() => Promise.all([keys.forgetSealKey(), identity.markRemoved(configurationIndex)]))
      .then(
        () => this.stopSoon("removed from the cluster", exitStatus.conflict),
        (error: unknown) => void this.fail(error),
      );
  }

  /** Kills the pinned and the frozen VMs, because a node that knows of its removal does not start again. */
  async #endPinnedVms(): Promise<void> {
    const { config, log, leases, networks } = this.#parts;
    leases.stop();
    for (const { name: vm, uuid } of await endPinnedVms(config.dataDir))
      log.error("a VM ran here although this node was removed; it was ended, and its disk stays", { vm, uuid });
    await endOutdatedVms(config.dataDir);
    await networks.stop();
    await endNetworks(config.dataDir);
  }

  /** Quarantines this node, immediately and permanently. */
  retire(retired: Retirement): void {
    void this.#abort(
      { reason: retired.cause, exit: exitStatus.conflict, next: "retire" },
      { kind: "retirement", retired },
    );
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
    const { maintenance, leases, levelWait, log } = this.#parts;
    if (!levelWait.isOver) return this.#stopWaiting(maintenance.mustLeave(isMachineStopping));
    if (!this.isEnding && isRestarting && !maintenance.mustLeave(isMachineStopping)) await leases.prepareRestart();
    if (!this.isEnding && (isMachineStopping || maintenance.mustLeave(false)))
      await maintenance
        .prepareShutdown()
        .catch((error: unknown) => log.error("the machine could not wait for other guests", { error: stackOf(error) }));
    return this.#end({ reason: "stopped", exit: exitStatus.ok });
  }

  /** A worker that waits has adopted no guest, so it shuts them down as `node end-vms` does. */
  async #stopWaiting(endsGuests: boolean): Promise<void> {
    const { config, executor, levelWait, log } = this.#parts;
    levelWait.halt();
    executor.stop();
    if (endsGuests && !this.isEnding)
      await endLocalVms(config.dataDir, { graceMs: shutdownGraceMs, force: false }).catch((error: unknown) =>
        log.error("the VMs did not end in order", { error: stackOf(error) }),
      );
    return this.#end({ reason: "stopped", exit: exitStatus.ok });
  }

  #end(ended: Ended): Promise<void> {
    this.#ending ??= this.#shutDown(ended).catch((error: unknown) => this.#resolveStopped(this.#report(error)));
    return this.#ending;
  }

  async #shutDown(ended: Ended): Promise<void> {
    this.#parts.log.info("stopping", { reason: ended.reason });
    this.#limitEnd(ended);
    await this.#life.end({ kind: "orderly" }, (error) => {
      throw error;
    });
    this.#resolveStopped(ended);
  }

  #limitEnd({ reason, exit }: Ended): void {
    const timer = setTimeout(() => {
      const cause = `closing ${this.#life.closing} took more than ${longestStopMs / 1000} s`;
      this.#parts.log.error(`${cause}; the daemon ends without it`);
      this.#resolveStopped({ reason: `${reason}; ${cause}`, exit: exit === exitStatus.ok ? exitStatus.failed : exit });
    }, longestStopMs);
    void this.stopped.then(() => clearTimeout(timer));
  }

  /** Ends the daemon after an error with which it cannot continue. */
  async fail(error: unknown): Promise<void> {
    if (!(error instanceof InvariantViolation) || error.message !== committedEntryStays)
      return this.#abort(this.#report(error), { kind: "failure" });
    // After a restart, this node might not know that these entries are committed, and would remove them.
    const { leader, commitIndex: index } = this.#parts.groupMember.raft;
    this.#parts.log.error("the leader lacks committed entries", { error: stackOf(error) });
    this.retire({ cause: "contradicted", member: memberName(this.#parts, leader ?? "unknown"), index });
  }

  /** Ends the daemon without a hand-over. Writing and sending stop before anything else. */
  async #abort(ended: Ended, ending: Ending): Promise<void> {
    if (this.#ending !== null) return;
    this.#ending = Promise.resolve();
    this.#limitEnd(ended);
    const failures: Ended[] = [];
    await this.#life.end(ending, (error) => failures.push(this.#report(error)));
    this.#resolveStopped(ending.kind === "failure" ? ended : (failures[0] ?? ended));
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
