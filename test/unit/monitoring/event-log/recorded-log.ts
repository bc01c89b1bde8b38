/** A real state machine whose events go into a real history, in a temporary directory. */

import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { EventLog } from "../../../../src/monitoring/event-log/event-log.ts";
import type { Gap } from "../../../../src/monitoring/event-log/gaps.ts";
import {
  type EventLogQuery,
  EventLogReader,
  type ReaderPorts,
} from "../../../../src/monitoring/event-log/event-log-reader.ts";
import type { Retention } from "../../../../src/monitoring/event-log/retention.ts";
import type { Command } from "../../../../src/core/state-machine/model/commands.ts";
import { eventsAfter, type ShownEvent } from "../../../../src/core/state-machine/state/events.ts";
import { getVmByUuid } from "../../../../src/core/state-machine/state/query.ts";
import { StateLog, worker } from "../../core/state-machine/state-log.ts";

export const keepAll: Retention = { sinceMs: 0, budgetBytes: 2 ** 40 };

export class RecordedLog {
  readonly log: StateLog;
  readonly path = join(mkdtempSync(join(tmpdir(), "blixard-history-")), "files");
  /** Every event that the state ever had. */
  readonly all: ShownEvent[] = [];
  eventLog!: EventLog;
  epoch = 1;
  isRecording = true;

  static async start(level = 7): Promise<RecordedLog> {
    const recorded = new RecordedLog(StateLog.started(level));
    await recorded.restart();
    recorded.run(worker("n1"));
    return recorded;
  }

  constructor(log: StateLog) {
    this.log = log;
    onTestFinished(() => rmSync(join(this.path, ".."), { recursive: true, force: true }));
  }

  get files(): readonly string[] {
    return readdirSync(this.path).filter((file) => file.endsWith(".gz"));
  }

  /** As after a power cut: only the files and the state are left. */
  async restart(): Promise<void> {
    this.eventLog = await EventLog.open({ path: this.path, epoch: () => this.epoch, onDamage() {} }, this.log.state);
    this.collect();
  }

  /** Applies a command, one second after the previous one. */
  run(command: Command): void {
    this.log.timeMs += 1_000;
    this.log.accept(command);
    this.collect();
  }

  collect(): void {
    this.all.push(...eventsAfter(this.log.state, this.all.at(-1)?.index ?? 0, Infinity).events);
    if (this.isRecording) this.eventLog.record(this.log.state, this.log.index);
  }

  /** Adds so many events. */
  fill(count: number): void {
    for (let at = 0; at < count; at++) this.run({ kind: "access", what: "node-reload", subject: `s${at}`, node: "n1" });
  }

  reader(ports: Partial<ReaderPorts> = {}): EventLogReader {
    const { signal } = new AbortController();
    const usual = { repair: async () => {}, isCopying: () => false, isConfirmed: true, nowMs: this.log.timeMs, signal };
    return new EventLogReader(this.eventLog, { ...usual, ...ports });
  }

  async read(query: Partial<EventLogQuery> = {}, ports: Partial<ReaderPorts> = {}) {
    const open = { fromMs: 0, toMs: Infinity, beforeIndex: Infinity, latest: Infinity };
    const events: ShownEvent[] = [];
    const gaps: Gap[] = [];
    const epochs = new Set<number>();
    for await (const item of this.reader(ports).read({ ...open, kinds: new Set(), by: "", life: null, ...query })) {
      if ("gap" in item) gaps.push(item.gap);
      else {
        events.push(...item.events);
        epochs.add(item.epoch);
      }
    }
    return { events, gaps, epochs: [...epochs] };
  }

  lives(id: string) {
    return this.reader().lives(id, (one) => {
      const vm = this.log.state.vms.get(one) ?? getVmByUuid(this.log.state, one);
      return vm && { uuid: vm.uuid, name: vm.spec.name };
    });
  }
}
