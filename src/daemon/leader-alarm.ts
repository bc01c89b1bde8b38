/**
 * A voter that has had no leader for a minute notifies the targets itself, and again when a leader is back. Without a
 * leader, the log cannot record an incident, so a local file records which targets were notified.
 */

import { readFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { GrowingPauses } from "../base/backoff.ts";
import { SerialQueue } from "../base/serial-queue.ts";
import type { TargetRecord } from "../core/state-machine/model/cluster/incident-record.ts";
import { isShutDown } from "../core/state-machine/state/shutdown.ts";
import type { Delivery } from "../monitoring/notify/delivery.ts";
import { type Message, noLeaderMessage } from "../monitoring/notify/message.ts";
import { longestDeferralMs, type Outcome, outcomeFor, recipientsOf } from "../monitoring/notify/outcome.ts";
import { isVoter } from "../core/raft/configuration.ts";
import { configurationInForce } from "../core/raft/state.ts";
import type { Loop } from "../core/loops/loop.ts";
import { fallBack, tryOr } from "../base/os/expected-errors.ts";
import type { DaemonConfig } from "./host/config.ts";
import type { Ports } from "./host/daemon-ports.ts";
import { deliverBy } from "./host/notify-process.ts";

export interface LeaderAlarmParts extends Ports<"groupMember" | "clock" | "wallClock" | "log"> {
  readonly config: Pick<DaemonConfig, "notifyCommand" | "dataDir" | "name">;
  readonly identity: { readonly clusterId: string; readonly epoch: number };
  readonly loop: Pick<Loop, "writeRowsNow">;
}

interface Deferred {
  readonly message: Message;
  readonly only: readonly string[];
  readonly sinceIndex: number;
  readonly untilMs: number;
}

const leaderlessMs = 60_000;

export class LeaderAlarm {
  readonly #parts: LeaderAlarmParts;
  readonly #file: string;
  readonly #writes = new SerialQueue();
  readonly #retries = new GrowingPauses(2_000, 300_000);
  readonly #sending = new Set<string>();
  /** The id of the alarm that each target has got, by its name. */
  readonly #told: Map<string, string>;
  /** The last message of each target, if the mail server has accepted it only for some recipients so far. */
  readonly #deferred = new Map<string, Deferred>();
  #outage: { readonly id: string; readonly sinceMs: number } | null = null;
  #wasShutDown = false;

  constructor(parts: LeaderAlarmParts) {
    this.#parts = parts;
    this.#file = join(parts.config.dataDir, "no-leader.json");
    this.#told = readTold(this.#file);
  }

  /** Must be called periodically. */
  maintain(): void {
    const { groupMember, clock } = this.#parts;
    const { state, raft } = groupMember;
    const told = this.#told;
    if (state.targets.size === 0) return;
    this.#watch();
    const isDue = this.#outage !== null && clock() - this.#outage.sinceMs >= leaderlessMs;
    if (!isDue && told.size === 0 && this.#deferred.size === 0) return;
    for (const name of state.targets.keys()) {
      const id = told.get(name);
      if (id === undefined && isDue && this.#outage !== null) void this.#send(name, this.#outage.id, false);
      if (id !== undefined && raft.leader !== null) void this.#send(name, id, true);
      void this.#sendDeferred(name);
    }
  }

  #watch(): void {
    const { groupMember, loop, config, identity, clock, wallClock } = this.#parts;
    const { state, raft } = groupMember;
    // Write the shutdown flag to disk now: the first machine to boot has no leader, and knows only its stored rows.
    if (isShutDown(state) !== this.#wasShutDown) loop.writeRowsNow(raft.group);
    this.#wasShutDown = isShutDown(state);
    const lacksLeader = raft.leader === null && isVoter(configurationInForce(raft).configuration, raft.self);
    if (!lacksLeader || this.#wasShutDown) this.#outage = null;
    else this.#outage ??= { id: `${identity.epoch}-${config.name}-${Math.round(wallClock())}`, sinceMs: clock() };
  }

  async #send(name: string, id: string, isOver: boolean): Promise<void> {
    const { groupMember, config, identity, clock, wallClock, log } = this.#parts;
    const told = this.#told;
    const { settings, sinceIndex } = groupMember.state.targets.get(name) as TargetRecord;
    const message = noLeaderMessage(identity.clusterId, config.name, id, isOver, wallClock());
    const outcome = await this.#attempt(name, { settings, message });
    const all = recipientsOf(settings);
    if (outcome === null || !all.some((address) => outcomeFor(address, outcome) === "delivered")) return;
    this.#defer(name, { message, only: all, sinceIndex, untilMs: clock() + longestDeferralMs }, outcome);
    if (isOver) told.delete(name);
    else told.set(name, id);
    await this.#writes
      .run(() => (told.size === 0 ? rm(this.#file, { force: true }) : writeFile(this.#file, JSON.stringify([...told]))))
      .catch((error: unknown) => log.warn("a restart may repeat a notification", { error: String(error) }));
  }

  async #sendDeferred(name: string): Promise<void> {
    const { groupMember, clock } = this.#parts;
    const deferred = this.#deferred.get(name);
    if (deferred === undefined) return;
    const { settings, sinceIndex } = groupMember.state.targets.get(name) as TargetRecord;
    if (sinceIndex !== deferred.sinceIndex || clock() >= deferred.untilMs) return void this.#deferred.delete(name);
    const outcome = await this.#attempt(name, { settings, message: deferred.message, only: deferred.only });
    if (outcome !== null) this.#defer(name, deferred, outcome);
  }

  #defer(name: string, attempted: Deferred, outcome: Outcome): void {
    const only = attempted.only.filter((address) => outcomeFor(address, outcome) === "failed");
    if (only.length === 0) this.#deferred.delete(name);
    else this.#deferred.set(name, { ...attempted, only });
  }

  /** Returns null while another delivery to this target is in progress, or during the backoff after a failure. */
  async #attempt(name: string, delivery: Delivery): Promise<Outcome | null> {
    const { config, clock, log } = this.#parts;
    const attempt = [name, ...delivery.message.notices.flatMap(({ id, state }) => [id, state])].join(" ");
    if (this.#sending.has(name) || this.#retries.isPaused(attempt, clock())) return null;
    this.#sending.add(name);
    const outcome = await deliverBy(config.notifyCommand, delivery).catch((error) => ({ failure: String(error) }));
    this.#sending.delete(name);
    if (outcome.failure !== null) {
      this.#retries.begin(attempt, clock());
      log.warn("a notification was not delivered", { target: name, reason: outcome.failure });
    }
    return outcome;
  }
}

/** Without a readable file, an alarm is sent once more at worst. */
function readTold(file: string): Map<string, string> {
  return tryOr(
    () => new Map(JSON.parse(readFileSync(file, "utf8")) as [string, string][]),
    fallBack(new Map(), "absent", "SyntaxError"),
  );
}
