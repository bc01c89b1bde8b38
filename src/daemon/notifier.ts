/**
 * The leader keeps the incidents up to date, and sends their changes to the targets. Each voter says when it has no
 * leader.
 */

import { ownCommitMs } from "../base/time-limits.ts";
import type { NotifyCommand, TargetRecord } from "../core/state-machine/model/cluster/incident-record.ts";
import { parseName } from "../core/state-machine/model/names.ts";
import { type IncidentChange, changesAfter } from "../core/state-machine/state/incidents.ts";
import { messageOf } from "../monitoring/notify/message.ts";
import { type CertificateEnd, IncidentWatch } from "../core/worker/duties/incident-watch.ts";
import { deliverBy } from "./host/notify-process.ts";
import { LeaderAlarm, type LeaderAlarmParts } from "./leader-alarm.ts";
import { oneTimeEnvelope } from "./requests/one-time-envelope.ts";
import type { Requests } from "./requests/requests.ts";
import { type SurveyParts, type SurveyedMember, surveyMembers } from "./services/cluster/member-survey.ts";
import { TargetProgress } from "./target-progress.ts";
import type { TroubleSurvey } from "../core/worker/duties/trouble-problems.ts";

export interface NotifierParts extends SurveyParts, LeaderAlarmParts {
  readonly requests: Requests;
  /** Is called only on the leader. */
  readonly surveyTroubles: () => TroubleSurvey;
}

const lookEveryMs = 1_000;
const surveyEveryMs = 600_000;

/** What a leader knows in one term. */
class Term {
  readonly watch = new IncidentWatch();
  /** By the `sinceIndex` of the target. */
  readonly progress = new Map<number, TargetProgress>();
  certificates: readonly CertificateEnd[] | null = null;
  surveyAtMs = 0;
  readonly number: number;

  constructor(number: number) {
    this.number = number;
  }
}

export class Notifier {
  readonly #parts: NotifierParts;
  /** The work in progress: a report, a survey, or the message for a target. */
  readonly #busy = new Set<string>();
  readonly #alarm: LeaderAlarm;
  #term = new Term(0);
  #lookAtMs = 0;

  constructor(parts: NotifierParts) {
    this.#parts = parts;
    this.#alarm = new LeaderAlarm(parts);
  }

  /** Must be called periodically. */
  maintain(): void {
    const { groupMember, clock } = this.#parts;
    const { state, raft } = groupMember;
    const nowMs = clock();
    this.#alarm.maintain();
    if (state.targets.size === 0 || nowMs < this.#lookAtMs) return;
    if (raft.role === "Leader") this.#lead(nowMs);
    // Scale the pause, so that this check takes at most 1% of the time, even with thousands of VMs.
    this.#lookAtMs = nowMs + Math.max(lookEveryMs, 100 * Math.min(100, clock() - nowMs));
  }

  #lead(nowMs: number): void {
    const { groupMember, wallClock } = this.#parts;
    const { state, raft } = groupMember;
    if (this.#term.number !== raft.currentTerm) this.#term = new Term(raft.currentTerm);
    const term = this.#term;
    if (nowMs >= term.surveyAtMs) this.#run("/survey", () => this.#survey(term));
    const { certificates } = term;
    const troubles = this.#parts.surveyTroubles();
    const report = term.watch.report({ state, nowMs, dateMs: wallClock(), certificates, troubles });
    if (report !== null) this.#run("/report", () => this.#submit(report));
    const changes = changesAfter(state, 0);
    for (const name of state.targets.keys()) this.#pace(term, name, state.targets.get(name) as TargetRecord, changes);
  }

  #pace(term: Term, name: string, target: TargetRecord, all: readonly IncidentChange[]): void {
    const { config, identity, clock, log } = this.#parts;
    const { settings, sinceIndex } = target;
    const progress = term.progress.get(sinceIndex) ?? new TargetProgress(target);
    term.progress.set(sinceIndex, progress);
    const batch = progress.due(target, all.at(-1)?.index ?? 0, clock());
    this.#run(name, async () => {
      if (batch !== null) {
        const changes = all.filter(({ index }) => index > batch.afterIndex);
        const message = messageOf(identity.clusterId, identity.epoch, changes);
        const outcome = await deliverBy(config.notifyCommand, { settings, message, only: batch.to });
        progress.note(batch, outcome, clock());
        const { failure: reason } = outcome;
        if (reason !== null) log.warn("a notification was not delivered", { target: name, reason });
      }
      for (const result of progress.resultsFor(target))
        await this.#submit({ kind: "notify-result", name: parseName(name), sinceIndex, ...result });
    });
  }

  async #survey(term: Term): Promise<void> {
    term.surveyAtMs = this.#parts.clock() + surveyEveryMs;
    term.certificates = certificateEnds(await surveyMembers(this.#parts));
  }

  #submit(command: NotifyCommand): Promise<unknown> {
    return this.#parts.requests.execute(oneTimeEnvelope(command), ownCommitMs);
  }

  /** Runs `work` unless it is already running. After a failure, a later `maintain` retries it. */
  #run(key: string, work: () => Promise<unknown>): void {
    if (this.#busy.has(key)) return;
    this.#busy.add(key);
    work()
      .catch((error: unknown) => this.#parts.log.debug("notifications are behind", { error: String(error) }))
      .finally(() => this.#busy.delete(key));
  }
}

/** Uses the latest expiry of each kind, because a replaced authority stays listed until `rotate-ca --finish`. */
function certificateEnds(members: readonly SurveyedMember[]): readonly CertificateEnd[] {
  const endOf = (wanted: string, among: readonly SurveyedMember[]): number | null => {
    const all = among.flatMap(({ status }) => status?.certificates ?? []).filter(({ kind }) => kind === wanted);
    return all.length === 0 ? null : Math.max(...all.map(({ expiresMs }) => expiresMs));
  };
  const nodes = members.map((member) => ({ of: member.name, expiresMs: endOf("node", [member]) }));
  // A member that answers without this certificate does not serve the console, which ends its incident.
  const consoles = members.flatMap((member) => {
    const expiresMs = endOf("console", [member]);
    return expiresMs === null && member.status !== null ? [] : [{ of: `the console on ${member.name}`, expiresMs }];
  });
  return [{ of: "authority", expiresMs: endOf("authority", members) }, ...nodes, ...consoles];
}
