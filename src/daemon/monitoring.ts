/** Everything with which a daemon is monitored: what it counts, its pages, and the port for them. */

import { groupName } from "../core/state-machine/model/kv/shard-layout.ts";
import { type Histogram, type Registry } from "../monitoring/metrics/registry.ts";
import type { GroupId } from "../core/raft/message.ts";
import { committedConfiguration } from "../core/raft/state.ts";
import type { GroupMember } from "../core/member/group-member.ts";
import type { CallObserver } from "../transport/serving/call-observer.ts";
import { type Page, type PageServer, servePages } from "../transport/serving/pages.ts";
import type { Ports } from "./host/daemon-ports.ts";
import type { Log } from "./host/log.ts";
import type { InForce } from "./host/reload.ts";
import type { Loop } from "../core/loops/loop.ts";
import type { Clock } from "../core/loops/ports.ts";
import { stackOf } from "./host/stack.ts";
import { observeCalls } from "./metrics/call-count.ts";
import { FailoverCount } from "./metrics/failover-count.ts";
import { reportProcess } from "./metrics/process-report.ts";
import { RaftCount, type RoleChange } from "./metrics/raft-count.ts";
import { reportUsage } from "./metrics/usage-report.ts";
import { VmCount } from "./metrics/vm-count.ts";
import { monitoringPages } from "./services/monitoring/monitoring-pages.ts";
import { type ReportParts, reportState } from "./services/monitoring/state-report.ts";
import { WaitingVms } from "./services/vms/waiting-vms.ts";
import { BlockedFailoverSurveys } from "./services/workers/blocked-failovers.ts";
import type { UsageKeeper } from "./worker/usage-keeper.ts";

interface StartParts extends Omit<ReportParts, "waiting" | "failovers"> {
  readonly inForce: InForce;
  readonly usage: UsageKeeper;
}

interface Options extends Ports<"groupMember" | "requests" | "clock"> {
  readonly registry: Registry;
  readonly group: GroupId;
  readonly loop: Loop;
}

export class Monitoring {
  readonly vmCount: VmCount;
  readonly failoverCount: FailoverCount;
  readonly raftCount: RaftCount;
  readonly observer: CallObserver;
  readonly pages: readonly Page[];
  readonly #registry: Registry;
  readonly #groupMember: GroupMember;
  readonly #clock: Clock;
  readonly #delays: Histogram;
  readonly #raftCounts = new WeakMap<GroupMember, RaftCount>();
  #dueMs: number | null = null;
  #isEnding: (() => boolean) | null = null;
  #server: PageServer | null = null;

  constructor(options: Options) {
    const { registry, group, groupMember, clock, loop, requests } = options;
    this.#registry = registry;
    this.#groupMember = groupMember;
    this.#clock = clock;
    this.vmCount = new VmCount(registry);
    this.failoverCount = new FailoverCount(registry);
    this.raftCount = new RaftCount(registry, group, committedConfiguration(groupMember.raft).configuration);
    this.#raftCounts.set(groupMember, this.raftCount);
    this.observer = observeCalls(registry);
    this.#delays = registry.histogram("blixard_event_loop_late_seconds", {});
    this.pages = monitoringPages({
      registry,
      clock,
      writingMs: () => loop.writingMs,
      isRunning: () => this.#isEnding?.() === false,
      linearize: (timeoutMs) => requests.linearize(timeoutMs),
    });
  }

  /** Opens the port for metrics, if the configuration has one. */
  async open(address: string | null, log: Log): Promise<void> {
    if (address === null) return;
    const report = (path: string, error: unknown): void => log.error("a page failed", { path, error: stackOf(error) });
    this.#server = await servePages(address, this.pages, report);
    log.info("metrics are served", { address: this.#server.address });
  }

  /** Must be called when the daemon runs. From then on, the metrics include its state. */
  start(parts: StartParts, isEnding: () => boolean): void {
    const all = { ...parts, waiting: new WaitingVms(this.#clock), failovers: new BlockedFailoverSurveys(this.#clock) };
    this.#registry.addSource((report) => reportState(all, report));
    this.#registry.addSource(reportProcess);
    this.#registry.addSource((report) => {
      if (parts.inForce.config.usageMetrics) reportUsage(parts.usage.sampler, report);
    });
    this.#isEnding = isEnding;
  }

  /** Must be called for every change of the role, the term or the leader in a group. */
  noteRole(groupMember: GroupMember, change: RoleChange): void {
    const { raft } = groupMember;
    const count =
      this.#raftCounts.get(groupMember) ??
      new RaftCount(this.#registry, groupName(raft.group), committedConfiguration(raft).configuration);
    this.#raftCounts.set(groupMember, count);
    count.noteRole(change);
  }

  /** Must be called every `intervalMs`. */
  passTime(intervalMs: number): void {
    const nowMs = this.#clock();
    if (this.#dueMs !== null) this.#delays.observe(Math.max(0, nowMs - this.#dueMs) / 1000);
    this.#dueMs = nowMs + intervalMs;
    this.raftCount.noteMembers(committedConfiguration(this.#groupMember.raft).configuration);
  }

  /** Closes the port for metrics. */
  close(): void {
    this.#server?.close();
  }
}
