/** Keeps what the pages show. It follows the events, and polls the rest once for all tabs. */

import { requireUserError, userErrorOf } from "../../client/session/user-error.ts";
import { holdersOf } from "../../client/cluster/shard-health.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import type { ClusterEvent, NodeStatusResponse, ShardStatus, WorkerView } from "../../transport/messages.generated.ts";
import { type ClusterState, membersOf, projectsOf, votes } from "../views/cluster-state.ts";
import { CpuLoads } from "../views/cpu-loads.ts";
import { BackupMirror } from "./backup-mirror.ts";
import type { DaemonLink } from "./daemon-link.ts";
import { HealthMirror } from "./health-mirror.ts";
import { Repeater } from "./repeater.ts";
import { WorkloadMirror } from "./workload-mirror.ts";
import { matchPhrase, received } from "../../core/state-machine/texts/phrase-match.ts";

/** Poll interval of the status. A page lags behind the leader by at most twice this time. */
const statusMs = 1_000;
const surveyMs = 2_000;
/** The pause while no page is open. */
const idleMs = 15_000;
const memberMs = 5_000;
/** An election is usually over before this time. */
const electionMs = 2_000;
const keptEvents = 4_096;
/** Number of members that each round asks in addition to the voters and the members of shards. */
const othersInRound = 8;

export class ClusterMirror implements ClusterState {
  readonly statuses = new Map<string, NodeStatusResponse | null>();
  readonly silentSinceMs = new Map<string, number>();
  readonly loads = new CpuLoads();
  readonly workloadMirror: WorkloadMirror;
  readonly healthMirror: HealthMirror;
  readonly backupMirror: BackupMirror;
  workers: readonly WorkerView[] = [];
  events: ClusterEvent[] = [];
  isCheckOn = false;
  wantedVoters = 0;
  shards: readonly ShardStatus[] = [];
  lacksLeader = false;
  lost: ClusterState["lost"] = null;
  readonly #link: DaemonLink;
  readonly #listeners = new Set<() => void>();
  readonly #status = new Repeater();
  readonly #survey = new Repeater();
  #answeredMs = Date.now();
  #polledMs = 0;
  #leaderSeenMs = Date.now();
  #useSeenMs = 0;
  /** When the page of a member was last shown, by id. */
  readonly #memberSeenMs = new Map<string, number>();
  #rounds = 0;
  #eventPosition = { since: 0, epoch: 0 };

  constructor(link: DaemonLink, signal: AbortSignal) {
    this.#link = link;
    this.workloadMirror = new WorkloadMirror(link, this.changed, signal);
    this.healthMirror = new HealthMirror(link, this, this.changed, signal);
    this.backupMirror = new BackupMirror(link, this.changed, signal);
    const pause = (ms: number) => (): number => (this.#listeners.size === 0 ? idleMs : ms);
    this.#status.start(() => this.#pollStatus(), pause(statusMs), signal);
    this.#survey.start(() => this.#askMembers(), pause(surveyMs), signal);
    new Repeater().start(
      () => this.#followEvents(),
      () => statusMs / 4,
      signal,
    );
  }

  get own(): NodeStatusResponse {
    return this.#link.status;
  }

  get workloads(): ClusterState["workloads"] {
    return this.workloadMirror.lists;
  }

  get warnings(): HealthMirror["warnings"] {
    return this.healthMirror.warnings;
  }

  get backups(): BackupMirror["backups"] {
    return this.backupMirror.backups;
  }

  get schedules(): BackupMirror["schedules"] {
    return this.backupMirror.schedules;
  }

  get hasFailoverCapacity(): boolean {
    return this.healthMirror.hasFailoverCapacity;
  }

  get isRead(): boolean {
    return this.workloadMirror.isRead && this.#polledMs > 0;
  }

  /** Whether the last poll is as recent as it would be with an open page. */
  get isFresh(): boolean {
    return Date.now() - this.#polledMs < 2 * statusMs;
  }

  readonly changed = (): void => {
    for (const listener of this.#listeners) listener();
  };

  /** Calls `listener` after each change, and after each poll. Returns the function that ends this. */
  listen(listener: () => void): () => void {
    if (this.#listeners.size === 0) for (const repeater of [this.#status, this.#survey]) repeater.wake();
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Starts a poll while a browser loads the page, so that the page's first request need not wait for one. */
  prepare(): void {
    if (!this.isFresh) this.#status.wake();
  }

  /** Records that an open page shows the resource usage of machines or workloads. */
  seeUse(): void {
    this.#useSeenMs = Date.now();
  }

  /** Records that the page of a member is open, so that each round asks that member. */
  seeMember(id: string): void {
    this.seeUse();
    this.#memberSeenMs.set(id, Date.now());
  }

  async #pollStatus(): Promise<void> {
    try {
      await this.#link.refresh();
      await this.#lookForLeader();
      const { workers } = await this.#link.session.once((daemon, options) => daemon.worker.list({}, options));
      if (this.lost !== null) this.workloadMirror.readAll();
      // Poll the list for a user limited to projects, because no event reports that a VM has left those projects.
      if (projectsOf(this).length > 0) this.workloadMirror.seeList("vm");
      this.#setWorkers(workers);
      this.lost = null;
      this.#answeredMs = Date.now();
    } catch (thrown) {
      const error = requireUserError(thrown);
      const isPlain = error.code === "UNREACHABLE" || error.code === "TIMEOUT";
      this.lost = { sinceMs: this.#answeredMs, reason: isPlain ? "" : error.message };
    } finally {
      this.#polledMs = Date.now();
      this.changed();
    }
  }

  /** Switches to a member that knows a leader, because the current daemon may be cut off from a working majority. */
  async #lookForLeader(): Promise<void> {
    const hasLeader = ({ groups }: NodeStatusResponse): boolean => (groups[0]?.leaderId ?? "") !== "";
    const isLate = Date.now() - this.#leaderSeenMs > electionMs;
    const isFound = hasLeader(this.own) || (isLate && (await this.#link.change(hasLeader)));
    if (isFound) this.#leaderSeenMs = Date.now();
    this.lacksLeader = !isFound && isLate;
  }

  #setWorkers(workers: readonly WorkerView[]): void {
    const healths = (all: readonly WorkerView[]): string => all.map(({ health }) => health).join();
    const before = healths(this.workers);
    this.workers = workers.toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
    if (before !== "" && before !== healths(this.workers)) this.workloadMirror.readAll();
    // Without a leader the health is unknown. Then a worker stays silent only if it does not answer the daemon either.
    const isSilent = ({ nodeId, health }: WorkerView): boolean =>
      health === "unknown" ? !this.statuses.get(nodeId) : health !== "healthy";
    for (const node of this.silentSinceMs.keys())
      if (!workers.some((worker) => worker.nodeId === node && isSilent(worker))) this.silentSinceMs.delete(node);
    for (const { nodeId, health, silentMs } of workers) {
      if ((health !== "degraded" && health !== "failed") || this.silentSinceMs.has(nodeId)) continue;
      this.silentSinceMs.set(nodeId, Date.now() - silentMs);
    }
  }

  async #askMembers(): Promise<void> {
    const members = membersOf(this);
    for (const node of this.statuses.keys()) if (!members.some(({ id }) => id === node)) this.statuses.delete(node);
    for (const [id, seenMs] of this.#memberSeenMs) if (Date.now() - seenMs > memberMs) this.#memberSeenMs.delete(id);
    const batches = Math.ceil(members.length / othersInRound);
    const batch = this.#rounds++ % batches;
    const { session, signal } = this.#link;
    const { checkOn, sharding, wantedVoters } = await session.once((daemon, options) =>
      daemon.cluster.clusterStatus({}, options),
    );
    this.isCheckOn = checkOn;
    this.shards = sharding?.shards ?? [];
    this.wantedVoters = wantedVoters;
    const holders = new Set(this.shards.flatMap(holdersOf));
    const due = members.filter(
      (member, at) =>
        votes(member) ||
        this.#memberSeenMs.has(member.id) ||
        holders.has(member.id) ||
        at % batches === batch ||
        this.statuses.get(member.id)?.traceCheck,
    );
    const withUse = Date.now() - this.#useSeenMs < 2 * surveyMs;
    const ask = async (nodeId: string): Promise<void> => {
      const status = await session
        .once((daemon, options) => daemon.cluster.nodeStatus({ nodeId, withUse }, options), memberMs)
        .catch(fallBack(null, "UserError"));
      // Throw if the connected daemon is what has failed, so that the member is not wrongly shown as silent.
      if (status === null) await session.once((daemon, options) => daemon.cluster.identify({}, options), memberMs);
      if (signal.aborted || (status !== null && status.nodeId !== nodeId)) return;
      this.statuses.set(nodeId, status);
      this.loads.note(nodeId, status?.use ?? null, performance.now());
    };
    await Promise.all(due.map(({ id }) => ask(id)));
    this.changed();
  }

  async #followEvents(): Promise<void> {
    const { session, signal } = this.#link;
    const request = { ...this.#eventPosition, follow: true };
    try {
      for await (const { index, epoch, events } of session.stream((daemon) =>
        daemon.cluster.events(request, { signal }),
      )) {
        this.#eventPosition = { since: index, epoch };
        this.events.push(...events);
        if (this.events.length > keptEvents) this.events.splice(0, this.events.length - keptEvents);
        for (const event of events) this.workloadMirror.hear(event);
        if (events.length > 0) this.changed();
      }
    } catch (thrown) {
      const { code = "", message = "", phrase } = userErrorOf(thrown) ?? {};
      if (code !== "COMPACTED" && code !== "WRONG_EPOCH") throw thrown;
      const [, , , first = 0] = matchPhrase(received(message, phrase), "compacted") ?? [];
      this.#eventPosition = { since: code === "COMPACTED" ? Number(first) : 0, epoch: 0 };
      if (code === "WRONG_EPOCH") this.#forgetEpoch();
      this.workloadMirror.readAll();
    }
  }

  /** After a recovery, the same indices stand for other entries. */
  #forgetEpoch(): void {
    this.events = [];
    for (const list of Object.values(this.workloads)) for (const { view } of list.all) list.delete(view.name);
  }
}
