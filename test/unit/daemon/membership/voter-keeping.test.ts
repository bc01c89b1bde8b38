/**
 * The leader keeps the number of voters while some fail, and after an upgrade
 * (`src/daemon/membership/voter-keeping.ts`).
 */

import { expect, test } from "vitest";
import type { Envelope } from "../../../../src/core/state-machine/model/commands.ts";
import { voterSettingOf } from "../../../../src/core/state-machine/state/query.ts";
import { emptyState } from "../../../../src/core/state-machine/state/state.ts";
import { VoterKeeping } from "../../../../src/daemon/membership/voter-keeping.ts";
import { replacedAfterMs } from "../../../../src/core/loops/voter-plan.ts";
import type { Configuration, Member, ConfigurationChange } from "../../../../src/core/raft/configuration.ts";
import { nextConfiguration } from "../../../../src/core/raft/next-configuration.ts";
import { StateLog } from "../../core/state-machine/state-log.ts";

const member = (id: string): Member => ({ id, name: id, address: `${id}:1` });

/**
 * Lets a leader keep the voters of a cluster until nothing changes. `silent` has not been heard for long. All members
 * lack `lag` entries; one is allowed.
 */
async function settle(voters: string, learners: string, silent = "", { level = 4, lag = 0, role = "Leader" } = {}) {
  const log = new StateLog(emptyState());
  log.accept({ kind: "cluster-init", clusterId: "c", level });
  let configuration: Configuration = {
    voters: voters.split(" ").map(member),
    learners: learners.split(" ").filter(Boolean).map(member),
  };
  const raft = {
    role,
    commitIndex: 1,
    nowMs: replacedAfterMs,
    options: { maxPromoteLag: 1 },
    log: { lastIndex: 1 + lag },
    self: "a",
    progress: new Map(
      [..."bcdefghi"].map((id) => [id, { heardMs: id === silent ? 0 : Infinity, matchIndex: 1, delayMs: 0 }]),
    ),
    get configurations() {
      return [{ index: 1, configuration }];
    },
  };
  const steps: string[] = [];
  const requests = {
    clock: () => replacedAfterMs,
    execute: ({ command }: Envelope) => Promise.resolve(log.accept(command)),
    change(change: ConfigurationChange) {
      const next = nextConfiguration(configuration, change, () => 0, 0);
      if ("code" in next) throw new Error(next.message);
      configuration = next;
      steps.push(`${change.kind} ${"id" in change ? change.id : ""}`);
      return Promise.resolve(1);
    },
  };
  const keeping = new VoterKeeping({
    self: { id: "a" },
    groupMember: { raft, state: log.state },
    requests,
    log: { info() {}, debug() {} },
  } as unknown as ConstructorParameters<typeof VoterKeeping>[0]);
  for (let round = 0; round < 50; round++) {
    keeping.maintain();
    for (let wait = 0; wait < 10; wait++) await Promise.resolve();
  }
  return { steps, count: voterSettingOf(log.state)?.count ?? null };
}

test("a silent voter is replaced, and the number of voters stays the same", async () => {
  expect(await settle("a b c d e", "f", "c")).toEqual({ steps: ["promote f", "demote c"], count: 5 });
});

test("an upgraded cluster with more voters than the default keeps them", async () => {
  expect(await settle("a b c d e f g", "")).toEqual({ steps: [], count: 7 });
  expect(await settle("a b c d e f g", "h", "c")).toEqual({ steps: ["promote h", "demote c"], count: 7 });
});

test("a new cluster promotes learners without a setting", async () => {
  expect(await settle("a", "b c")).toEqual({ steps: ["promote b", "promote c"], count: null });
});

test("only a leader promotes, and only a learner that lacks no more entries than allowed", async () => {
  expect((await settle("a", "b", "", { lag: 1 })).steps).toEqual(["promote b"]);
  expect((await settle("a", "b", "", { lag: 2 })).steps).toEqual([]);
  expect((await settle("a", "b", "", { role: "Follower" })).steps).toEqual([]);
});
