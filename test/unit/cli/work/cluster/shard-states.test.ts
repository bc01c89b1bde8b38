/** What commands conclude from the reports about a shard, in states that real daemons reach rarely or slowly. */

import { expect, onTestFinished, test, vi } from "vitest";
import { stopRefusal } from "../../../../../src/core/state-machine/model/cluster/stop-refusal.ts";
import { writeChanges, writeEvents } from "../../../../../src/cli/views/follow-view.ts";
import { shardHealth } from "../../../../../src/client/cluster/shard-health.ts";
import { keyWarnings } from "../../../../../src/client/kv/size-warnings.ts";
import { clusterHealth } from "../../../../../src/cli/work/cluster/cluster-health.ts";
import { checkGoals, type ClusterSurvey } from "../../../../../src/client/cluster/cluster-wait.ts";
import { redundancyWarnings } from "../../../../../src/client/cluster/redundancy-warnings.ts";
import { exitRefusal } from "../../../../../src/client/cluster/shard-exit.ts";
import { upgradeStatus } from "../../../../../src/cli/views/cluster/upgrade-view.ts";
import { UserError } from "../../../../../src/base/errors.ts";
import { textOf } from "../../../../../src/core/state-machine/texts/wording.ts";
import {
  type GroupStatus,
  readNodeStatusResponse,
  type ShardStatus,
  writeNodeStatusResponse,
} from "../../../../../src/transport/messages.generated.ts";
import { decode, encode, type Init } from "../../../../../src/transport/wire.ts";

interface Given {
  readonly off?: readonly string[];
  /** Those of `off` that neither answer nor refuse, each with the time since a leader has heard from it. */
  readonly late?: Readonly<Record<string, number>>;
  readonly learners?: readonly string[];
  readonly names?: readonly string[];
  /** What nodes report about the shard, besides the usual. */
  readonly reports?: Readonly<Record<string, Init<GroupStatus>>>;
  readonly shard?: Partial<ShardStatus>;
  readonly bytes?: number;
}

/** Five members of `meta`, which n1 leads. n3 leads shard-1, in which n4 and n5 vote, too. */
function surveyOf(given: Given = {}): ClusterSurvey {
  const { off = [], learners = [], names = ["n1", "n2", "n3", "n4", "n5"], reports = {}, bytes = 0 } = given;
  const voterIds = ["n3", "n4", "n5"];
  const shard = {
    group: "shard-1",
    id: "shard-1-9",
    state: "open",
    founderId: "",
    preferredId: "",
    voterIds,
    learnerIds: [],
    leavingIds: [],
    ...given.shard,
  };
  const roleOf = (id: string): string => (learners.includes(id) ? "learner" : "voter");
  const groupOf = (self: string, leaderId: string, ids: readonly string[]): Init<GroupStatus> => ({
    leaderId,
    role: self === leaderId ? "leader" : "follower",
    term: 2,
    appliedIndex: 50,
    commitIndex: 50,
    members: ids.map((id) => ({
      id,
      name: id,
      role: roleOf(id),
      heardMs: self === leaderId ? (given.late?.[id] ?? 0) : null,
    })),
    electionTimeoutMs: 1_000,
  });
  const nodes = names.map((id) => {
    const ofShard = { group: "shard-1", id: "shard-1-9", ...groupOf(id, "n3", voterIds), ...reports[id] };
    const groups = [{ group: "meta", ...groupOf(id, "n1", names) }, ...(voterIds.includes(id) ? [ofShard] : [])];
    const sent = { nodeId: id, clusterId: "c", version: id === "n4" ? "1.0" : "1.1", groups, tree: { bytes } };
    const status = off.includes(id) ? null : decode(readNodeStatusResponse, encode(writeNodeStatusResponse, sent));
    return {
      id,
      name: id,
      address: id,
      memberRole: roleOf(id),
      status,
      failure: status ? null : "refused",
      isLate: id in (given.late ?? {}),
    };
  });
  return { nodes, wantedVoters: 3, sharding: { count: 1, depth: 1, voters: 3, shards: [shard] } };
}

const leaderless = { leaderId: "", role: "follower" };
const lost = { id: "shard-1-2" };

test.each<[string, Given, number, string]>([
  ["all answer", {}, 0, "group shard-1 is healthy: 3 of 3 voters answer, leader n3"],
  ["a voter is off", { off: ["n5"] }, 1, "start n5"],
  ["the leader has died", { off: ["n3"], reports: { n4: leaderless } }, 4, "group shard-1 has no leader"],
  ["they cannot elect", { reports: { n3: leaderless, n4: leaderless, n5: leaderless } }, 4, "has no leader"],
  ["two are off", { off: ["n4", "n5"] }, 5, "start n4 or n5; if they are lost for good, see `blixard cluster recover"],
  ["two are silent", { off: ["n4", "n5"], late: { n4: 9_000, n5: 9_000 } }, 5, "cannot be written"],
  ["two run a group that was given up", { reports: { n4: lost, n5: lost } }, 5, "1 of 3 voters answer"],
  ["it is being founded", { shard: { state: "founding", founderId: "n3" } }, 4, "shard-1 is being founded by n3"],
  [
    "its founder is off",
    { off: ["n3"], shard: { state: "recovering", founderId: "n3" } },
    4,
    "repeat `blixard cluster",
  ],
])("health, if %s", (_name, given, exit, text) => {
  const health = clusterHealth(surveyOf(given));
  expect([health.exit, health.answer.notes?.join("\n")]).toEqual([exit, expect.stringContaining(text)]);
});

test.each<[string, readonly string[], Given["reports"]]>([
  ["two followers", ["n4", "n5"], {}],
  ["all voters of the shard", ["n3", "n4", "n5"], {}],
  ["both leaders", ["n1", "n3"], { n4: { lagMs: 80 } }],
])("busy members are not down, and no reason to recover: %s", (_name, off, reports = {}) => {
  const late = Object.fromEntries(off.map((id) => [id, 50]));
  const { exit, answer } = clusterHealth(surveyOf({ off, late, reports }));
  const notes = answer.notes?.join("\n");
  expect([exit, notes]).toEqual([1, expect.stringContaining("group shard-1 is degraded")]);
  expect(notes).toContain("give more time with --timeout");
  expect(notes).not.toMatch(/recover|cannot be written|start n/);
});

test("a wait names the shard that is not formed, not founded or behind", () => {
  const stateOf = (survey: ClusterSurvey): string => {
    const result = checkGoals(survey, { formed: 5, leader: true, caughtUp: true }, new Map([["shard-1", 50]]));
    return result.done ? "done" : result.state;
  };
  const well = surveyOf();
  expect(stateOf(well)).toBe("done");
  expect(stateOf({ ...well, sharding: { ...well.sharding!, count: 2 } })).toBe("group shard-2 is not founded yet");
  expect(stateOf(surveyOf({ reports: { n4: { appliedIndex: 7 } } }))).toBe(
    "n4 is not ready in group shard-1: it has applied 7 of 50",
  );
  expect(stateOf(surveyOf({ shard: { learnerIds: ["n2"] } }))).toBe(
    "n2 is not ready in group shard-1: it is not in the group yet",
  );
});

test("a node may not stop, nor be upgraded next, if only its shard needs it", () => {
  const { nodes } = surveyOf({ off: ["n5"] });
  expect(stopRefusal(nodes, "n2", new Map())).toBeNull();
  expect(stopRefusal(nodes, "n4", new Map())?.message).toContain("without n4 shard-1 would have no quorum");
  expect(JSON.stringify(upgradeStatus(nodes).json)).toContain("next, but not yet: without n4 shard-1");
  const behind = surveyOf({ reports: { n5: { appliedIndex: 7 } } }).nodes;
  expect(stopRefusal(behind, "n4", new Map([["shard-1", 50]]))?.message).toContain("has not caught up in shard-1");
});

test("a node may leave only if its shard has a majority before and after", () => {
  const refusalOf = (given: Given): string | undefined => {
    const { nodes, sharding } = surveyOf(given);
    return exitRefusal(shardHealth(sharding!.shards[0]!, nodes), nodes, ["n4"])?.message;
  };
  const alone = ["n3", "n4", "n5"];
  for (const given of [{}, { off: ["n5"] }, { off: ["n4"] }, { names: alone }, { names: alone, off: ["n4"] }])
    expect(refusalOf(given), JSON.stringify(given)).toBeUndefined();
  expect(refusalOf({ off: ["n4", "n5"] })).toContain("shard-1 has no quorum");
  expect(refusalOf({ names: alone, off: ["n5"] })).toContain("without n4, shard-1 would have no quorum");
});

test("health warns of a full shard, and suggests the first one if learners hold more than 100 MB", () => {
  const tree = { keys: 1, bytes: 90, limitBytes: 100 };
  expect(keyWarnings(surveyOf({ reports: { n3: { tree } } }))).toEqual([
    expect.stringContaining("the keys of shard-1 take"),
  ]);
  const without = (given: Given) => keyWarnings({ ...surveyOf(given), sharding: null });
  expect(without({ learners: ["n2"], bytes: 101e6 })).toEqual([expect.stringContaining("`blixard cluster shards 1`")]);
  expect(without({ learners: ["n2"], bytes: 99e6 })).toEqual([]);
  expect(without({ bytes: 101e6 })).toEqual([]);
  expect(keyWarnings(surveyOf({ learners: ["n2"], bytes: 101e6 }))).toEqual([]);
});

test("health warns of groups with two voters, and of missing replicas", () => {
  expect(redundancyWarnings(surveyOf())).toEqual([]);
  expect(redundancyWarnings(surveyOf({ names: ["n3", "n4"] }))).toEqual([expect.stringMatching(/two voters.*third/)]);
  expect(redundancyWarnings(surveyOf({ shard: { voterIds: ["n3", "n4"] } }))).toEqual([
    expect.stringContaining("shard-1 has two voters"),
  ]);
  const missingCopies = { count: 3, first: [{ vm: "db", reason: "the copy on n2 is behind", reasonPhrase: "" }] };
  expect(redundancyWarnings({ ...surveyOf(), missingCopies }).map((said) => textOf(said))).toEqual([
    "VM db cannot fail over to a replica: the copy on n2 is behind",
    expect.stringContaining("2 more"),
  ]);
});

/** Returns what has been written to stdout and stderr so far. */
function output(): () => string {
  let text = "";
  for (const stream of [process.stdout, process.stderr]) {
    const spy = vi.spyOn(stream, "write").mockImplementation((data: unknown, ...rest: unknown[]) => {
      text += String(data);
      (rest.find((value) => typeof value === "function") as (() => void) | undefined)?.();
      return true;
    });
    onTestFinished(() => spy.mockRestore());
  }
  return () => text;
}

test("a watch that breaks says at which position to continue", async () => {
  output();
  async function* breaking() {
    yield { index: 9, position: "1:9,2:4", epoch: 1, nodeId: "n1", changes: [] };
    throw new UserError("UNREACHABLE", "the daemon is gone");
  }
  const next = "Continue at any member with --position 1:9,2:4 --epoch 1.";
  await expect(writeChanges(breaking(), false)).rejects.toMatchObject({ place: { next } });
});

test("a watch whose changes a shard does not keep advises a position, because an index would be refused", async () => {
  async function* late() {
    yield* [];
    throw new UserError("COMPACTED", "the changes are not known", { group: "shard-2", next: "Begin with --since 9." });
  }
  const next = expect.stringContaining("--position");
  await expect(writeChanges(late(), false)).rejects.toMatchObject({ code: "COMPACTED", place: { next } });
});

test("events that are not kept are reported, and a reader that continues fails", async () => {
  const written = output();
  async function* withGap() {
    yield { index: 9, position: "0:9", epoch: 1, group: "shard-1", missingUpTo: 70, events: [] };
  }
  await writeEvents(withGap(), true);
  expect(written()).toContain('"missingUpTo":70,"epoch":1,"progress":false');
  expect(written()).toContain("shard-1 does not keep all events up to its index 70");
  await expect(writeEvents(withGap(), false, true)).rejects.toMatchObject({ code: "COMPACTED" });
});
