/** How the facts that only a member knows reach the leader, the lists and the incidents. */

import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { newestLevel } from "../../../../src/core/state-machine/model/level.ts";
import { changesAfter } from "../../../../src/core/state-machine/state/incidents.ts";
import { surveyTroubles, type TroubleParts } from "../../../../src/daemon/services/troubles/cluster-troubles.ts";
import { MemberReports, type ReportParts } from "../../../../src/daemon/membership/member-reports.ts";
import { messageOf } from "../../../../src/monitoring/notify/message.ts";
import { IncidentWatch } from "../../../../src/core/worker/duties/incident-watch.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../core/state-machine/state-log.ts";

const ids = ["n1", "n2", "n3"];
const hourMs = 3_600_000;
const db = uuidFor("db");

/** Three members in virtual time. `db` runs on n3. */
class Members {
  readonly log: StateLog;
  readonly aheadMs = new Map<string, number>();
  readonly down = new Set<string>();
  guest: { blocked?: string; cutOff?: string } = {};
  /** Answers take this long. */
  delayMs = 0;
  requests = 0;
  #nowMs = 0;
  #leader = "n1";
  #term = 1;
  #watch = new IncidentWatch();
  #sentIndex = 0;
  readonly #reports = new Map(ids.map((id) => [id, this.#newReports(id)]));

  constructor(level = newestLevel) {
    this.log = StateLog.started(level);
    for (const id of ids) this.log.accept(worker(id));
    this.log.accept({ kind: "notify-set", name: name("ops"), settings: { webhook: "http://a/", everyMs: 1_000 } });
    this.log.accept(create("db", { node: "n3" }));
    this.log.accept(report("db", "running", 1, { node: "n3" }));
  }

  of(id: string): MemberReports {
    return this.#reports.get(id)!;
  }

  elect(leader: string): void {
    this.#leader = leader;
    this.#term += 1;
    this.#watch = new IncidentWatch();
  }

  /** Returns the notices of this time. */
  async pass(seconds: number): Promise<readonly string[]> {
    for (let second = 0; second < seconds; second++) {
      this.#nowMs += 1_000;
      const parts = { groupMember: this.#groupMember(this.#leader), reports: this.of(this.#leader) };
      const troubles = surveyTroubles({ ...parts, health: () => ({ health: "healthy" }) } as unknown as TroubleParts);
      const seen = { state: this.log.state, nowMs: this.#nowMs, dateMs: 0, certificates: [], troubles };
      const command = this.#watch.report(seen);
      if (command !== null) this.log.accept(command);
      for (const id of ids) if (!this.down.has(id)) this.of(id).maintain();
      await setImmediate();
    }
    const changes = changesAfter(this.log.state, this.#sentIndex);
    this.#sentIndex = this.log.index;
    return changes.map((change) => messageOf("c", 1, [change]).text);
  }

  #groupMember(self: string) {
    const voters = ids.map((id) => ({ id, name: id }));
    const role = self === this.#leader ? "Leader" : "Follower";
    const progress = new Map(ids.filter((id) => id !== self).map((id) => [id, {}]));
    const configurations = [{ index: 0, configuration: { voters, learners: [] } }];
    const raft = {
      self,
      role,
      leader: this.#leader,
      currentTerm: this.#term,
      commitIndex: 0,
      progress,
      configurations,
    };
    return { state: this.log.state, raft };
  }

  #newReports(self: string): MemberReports {
    const groupMember = () => this.#groupMember(self);
    const ask: ReportParts["ask"] = async (leader, question) => {
      this.requests += 1;
      const answer = this.down.has(leader) ? {} : this.of(leader).answer(self, question);
      this.#nowMs += this.delayMs;
      return JSON.parse(JSON.stringify(answer));
    };
    return new MemberReports({
      self,
      get groupMember() {
        return groupMember();
      },
      ask,
      clock: () => this.#nowMs,
      wallClock: () => this.#nowMs + (this.aheadMs.get(self) ?? 0),
      executor: {
        handles: () => new Map(self === "n3" ? [[db, this.guest]] : []),
        cutOffOf: async () => this.guest.cutOff,
      },
    } as unknown as ReportParts);
  }
}

test("a third node learns of a pause and of its end within a second, and only from the guest's worker", async () => {
  const members = new Members();
  await members.pass(3);
  const seen = async (owner = "n3") => (await members.of("n2").guests(1_000))(owner, db).blocked;
  members.guest = { blocked: "full" };
  await members.pass(1);
  expect([await seen(), await seen("n1")]).toEqual(["full", undefined]);
  members.guest = {};
  await members.pass(1);
  expect(await seen()).toBeUndefined();
});

test("without an answer of the leader, a worker still knows its own guests", async () => {
  const members = new Members();
  members.guest = { blocked: "full" };
  members.down.add("n1");
  expect((await members.of("n3").guests(1_000))("n3", db).blocked).toBe("full");
});

test("a member at rest sends one request in 10 s", async () => {
  const members = new Members();
  await members.pass(5);
  members.requests = 0;
  await members.pass(100);
  expect(members.requests).toBe(2 * 10);
});

test("the same member has the wrong clock whoever leads, and slow answers make no clock wrong", async () => {
  const members = new Members();
  members.aheadMs.set("n2", 3 * hourMs);
  for (const leader of ids) {
    members.elect(leader);
    await members.pass(15);
    expect(
      ids.map((id) => members.of(id).ownOffsetMs),
      leader,
    ).toEqual([0, 3 * hourMs, 0]);
  }
  members.delayMs = 30_000;
  await members.pass(15);
  expect(members.of("n1").ownOffsetMs).toBe(0);
  expect(members.of("n3").knownOffsets().get("n1") ?? 0).toBe(0);
});

test("a general incident begins after a minute, outlasts elections and silence, and ends with its trouble", async () => {
  const members = new Members();
  members.aheadMs.set("n3", -hourMs);
  members.guest = { cutOff: "no VLAN" };
  expect(await members.pass(55)).toEqual([]);
  expect((await members.pass(20)).toSorted()).toEqual([
    "blixard: VM db reaches no other machine",
    "blixard: node n3 has a wrong clock",
  ]);
  members.elect("n2");
  expect(await members.pass(20)).toEqual([]);
  members.down.add("n3");
  expect(await members.pass(100)).toEqual([]);
  members.down.clear();
  await members.pass(15);
  members.aheadMs.clear();
  members.guest = {};
  expect((await members.pass(25)).toSorted()).toEqual([
    "blixard: the problem of VM db is over: cut off",
    "blixard: the problem of node n3 is over: wrong clock",
  ]);
});

test("below level 9, the log gets no general incident", async () => {
  const members = new Members(8);
  members.aheadMs.set("n3", hourMs);
  expect(await members.pass(100)).toEqual([]);
});
