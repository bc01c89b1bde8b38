import { describe, expect, test } from "vitest";
import { contactProblem } from "../../../../../src/client/cluster/member-contact.ts";
import { clusterHealth } from "../../../../../src/cli/work/cluster/cluster-health.ts";
import { checkGoals } from "../../../../../src/client/cluster/cluster-wait.ts";
import type { ReachedNode } from "../../../../../src/client/cluster/node-survey.ts";
import { checkGoal } from "../../../../../src/client/vms/vm-wait.ts";
import type {
  GroupStatus,
  NodeStatusResponse,
  VmResponse,
  VmView,
} from "../../../../../src/transport/messages.generated.ts";

const vm = (part: Partial<VmView>): VmResponse => ({
  index: 10,
  freshness: null,
  dataNote: "",
  warnings: [],
  notes: [],
  vm: {
    name: "web",
    uuid: "u1",
    observed: "pending",
    desired: "running",
    changedIndex: 10,
    exit: "",
    failure: "",
    ownerName: "n1",
    ...part,
  } as VmView,
});
const started = vm({});

describe("waiting until a VM runs", () => {
  test.each([
    ["pending", 10, false],
    ["starting", 11, false],
    ["running", 12, true],
  ])("with the state %s is over: %s", (observed, changedIndex, done) => {
    expect(checkGoal(vm({ observed, changedIndex }), "running", started, "web").done).toBe(done);
  });

  test("ignores states that were reported before the command", () => {
    const restarted = vm({ observed: "failed", failure: "no kernel" });
    expect(checkGoal(restarted, "running", restarted, "web").done).toBe(false);
    expect(() =>
      checkGoal(vm({ observed: "failed", failure: "no kernel", changedIndex: 11 }), "running", restarted, "web"),
    ).toThrow("no kernel");
  });

  test("fails if the VM ended by itself", () => {
    const exit = JSON.stringify({ how: "guest-shutdown", code: 0, signal: null });
    expect(() => checkGoal(vm({ observed: "stopped", changedIndex: 11, exit }), "running", started, "web")).toThrow(
      "ended on n1: guest-shutdown, code 0",
    );
  });

  test("fails if the VM got another command", () => {
    expect(() => checkGoal(vm({ desired: "stopped", changedIndex: 11 }), "running", started, "web")).toThrow(
      "another command requested",
    );
  });

  test("fails if another VM has the same name", () => {
    expect(() => checkGoal(vm({ uuid: "u2" }), "running", started, "web")).toThrow("another of that name");
  });
});

test("a failed VM counts as stopped", () => {
  const asked = vm({ desired: "stopped", observed: "running" });
  expect(checkGoal(asked, "stopped", asked, "web").done).toBe(false);
  expect(
    checkGoal(vm({ desired: "stopped", observed: "failed", changedIndex: 11 }), "stopped", asked, "web").done,
  ).toBe(true);
});

const ids = ["n1", "n2", "n3"];
const group = (part: Partial<GroupStatus> = {}, voters: readonly string[] = ids): GroupStatus =>
  ({
    group: "meta",
    leaderId: "n1",
    appliedIndex: 10,
    commitIndex: 10,
    members: ids.map((id) => ({
      id,
      name: id,
      address: `127.0.0.1:710${id.slice(1)}`,
      role: voters.includes(id) ? "voter" : "learner",
      matchIndex: null,
      heardMs: null,
    })),
    ...part,
  }) as GroupStatus;
const node = (id: string, own: GroupStatus | null, memberRole = "voter"): ReachedNode => ({
  id,
  name: id,
  address: `127.0.0.1:710${id.slice(1)}`,
  memberRole,
  status: own === null ? null : ({ nodeId: id, groups: [own], secondCopies: [] } as unknown as NodeStatusResponse),
  failure: own === null ? "the connection was refused" : null,
});
const goals = { formed: 3, leader: true, caughtUp: true };
const state = (nodes: readonly ReachedNode[], wantedVoters = 5, formed = 3): string => {
  const look = checkGoals({ nodes, wantedVoters }, { ...goals, formed }, new Map([["meta", 10]]));
  return look.done ? "done" : look.state;
};

describe("waiting for a cluster", () => {
  test("ends when all members have the same configuration and have caught up", () => {
    expect(state(ids.map((id) => node(id, group())))).toBe("done");
  });

  test("reports a member that does not answer (row M10)", () => {
    expect(state([node("n1", group()), node("n2", group()), node("n3", null)])).toBe(
      "n3 at 127.0.0.1:7103 has failed: the connection was refused",
    );
  });

  test("reports a learner", () => {
    const two = group({}, ["n1", "n2"]);
    const seen = [node("n1", two), node("n2", two), node("n3", two, "learner")];
    expect(state(seen)).toBe("the cluster has 2 of 3 voters; n3 at 127.0.0.1:7103 is not ready: it is a learner");
  });

  test("counts a learner as formed if enough members vote", () => {
    const two = group({}, ["n1", "n2"]);
    const seen = [node("n1", two), node("n2", two), node("n3", two, "learner")];
    expect(state(seen, 2)).toBe("done");
    expect(state(seen, 2, 4)).toBe("the cluster has 3 of 4 members");
    expect(state(seen, 0)).toContain("it is a learner");
    expect(state([...seen.slice(0, 2), node("n3", { ...two, appliedIndex: 7 }, "learner")], 2)).toContain("7 of 10");
  });

  test("reports a member with another configuration", () => {
    expect(state([node("n1", group()), node("n2", group({}, ["n1", "n2"])), node("n3", group())])).toContain(
      "n2 at 127.0.0.1:7102 is not ready: it knows other voters",
    );
  });

  test("reports a member that lags", () => {
    expect(state(ids.map((id) => node(id, group({ appliedIndex: id === "n2" ? 7 : 10 }))))).toContain(
      "it has applied 7 of 10",
    );
  });

  test("reports a missing leader", () => {
    expect(state(ids.map((id) => node(id, group({ leaderId: "" }))))).toContain("the cluster has no leader");
  });

  test("reports a daemon without a cluster", () => {
    expect(checkGoals({ nodes: [node("n1", null)], wantedVoters: 5 }, goals, new Map())).toEqual({
      done: false,
      state: "the daemon is not in a cluster",
    });
  });
});

describe("the health of a cluster", () => {
  const led = { term: 4, leaderId: "n1" };
  const up = (id: string, part: Partial<GroupStatus> = {}): ReachedNode => {
    const reached = node(id, group({ ...led, ...part }));
    return { ...reached, status: { ...reached.status, clusterId: "c" } as NodeStatusResponse };
  };
  const down = (id: string): ReachedNode => node(id, null);
  const health = (nodes: readonly ReachedNode[], wantedVoters = 5) => {
    const { answer, exit } = clusterHealth({ nodes, wantedVoters });
    return [(answer.json as { health: string }).health, exit];
  };

  test.each([
    [{ down: 0, unknown: 0, failedBackups: 0, others: 0 }, 0, "no troubles"],
    [{ down: 0, unknown: 0, failedBackups: 0, others: 2 }, 0, "2 troubles"],
    [{ down: 1, unknown: 0, failedBackups: 0, others: 0 }, 1, "1 trouble: 1 VM or service is down"],
    [{ down: 0, unknown: 1, failedBackups: 0, others: 0 }, 1, "1 trouble: 1 VM or service may be down"],
    [{ down: 0, unknown: 0, failedBackups: 2, others: 1 }, 1, "3 troubles: 2 scheduled backups have failed"],
  ])("with healthy members and %j has the exit status %i", (troubles, status, line) => {
    const { answer, exit } = clusterHealth({ nodes: [up("n1"), up("n2"), up("n3")], wantedVoters: 5 }, [], troubles);
    expect([exit, answer.notes?.at(-1)]).toEqual([status, line]);
    expect(answer.json).toMatchObject({ health: "healthy", troubles });
    expect(answer.notes?.join().includes("healthy")).toBe(status === 0);
  });

  describe("whose members differ", () => {
    const timed = { electionTimeoutMs: 300, commitIndex: 10, lagMs: 0 };
    const leader = (silentMs: number): ReachedNode => {
      const members = group().members.map((one) => ({ ...one, heardMs: one.id === "n1" ? silentMs : 0 }));
      return up("n2", { ...timed, leaderId: "n2", role: "leader", members });
    };
    const report = (first: Partial<GroupStatus>, silentMs = 0) => {
      const follower = (id: string, part = {}): ReachedNode => up(id, { ...timed, leaderId: "n2", ...part });
      const nodes = [follower("n1", first), leader(silentMs), follower("n3")];
      const { answer, exit } = clusterHealth({ nodes, wantedVoters: 5 });
      const { peers } = answer.json as { peers: readonly { lastError: string | null }[] };
      expect(answer.notes?.[0]).toMatch(/leader n2/);
      return [exit, ...peers.flatMap(({ lastError }) => lastError ?? [])];
    };

    test("names the leader, the member without one, and the link", () => {
      const link = "the link between n1 and the leader n2 fails; n2 has heard nothing for 16 s";
      expect(report({ leaderId: "" }, 16_000)).toEqual([1, `it has no leader: ${link}`]);
      expect(report({ leaderId: "" })).toEqual([1, "it has no leader, although n2 leads the others"]);
      // A learner keeps its leader, and so does a voter whose answers are lost.
      expect(report({}, 16_000)).toEqual([1, link]);
    });

    test("says what to do about a member that does not know the leader", () => {
      const members = group().members.filter(({ id }) => id !== "n2");
      const n1 = up("n1", { leaderId: "", members });
      const stranded = { ...n1, status: { ...n1.status!, uptimeSeconds: 60 } };
      expect(contactProblem(stranded, group({ ...timed, leaderId: "n2" }), [stranded, up("n2")])).toMatch(
        /does not follow n2, which joined while it was off.*start a member that it knows.*--keep-disks/,
      );
    });

    test("names a member that does not catch up, but not one that is a moment behind", () => {
      expect(report({ appliedIndex: 4, lagMs: 9_000 })).toEqual([
        1,
        expect.stringMatching(/does not catch up.* 4 of 10/),
      ]);
      expect(report({ appliedIndex: 4, lagMs: 900 }, 900)).toEqual([0]);
    });
  });

  test.each<[string, number, readonly ReachedNode[]]>([
    ["healthy", 0, [up("n1"), up("n2"), up("n3")]],
    ["degraded", 1, [up("n1"), up("n2"), down("n3")]],
    ["degraded", 1, [up("n1"), up("n2"), up("n3", { members: group({}, ["n1", "n2"]).members })]],
    ["no quorum", 5, [up("n1"), down("n2"), down("n3")]],
    ["no leader", 4, [up("n1", { leaderId: "" }), up("n2", { leaderId: "" }), up("n3", { leaderId: "" })]],
    ["no leader", 4, [up("n1", { term: 5, leaderId: "" }), up("n2", { term: 5, leaderId: "n2" }), up("n3")]],
  ])("is %s, exit %i", (wanted, exit, nodes) => {
    expect(health(nodes)).toEqual([wanted, exit]);
    const { notes } = clusterHealth({ nodes, wantedVoters: 5 }).answer;
    expect(notes?.[0]).toMatch(/^the cluster (is healthy|is degraded|has no leader|has no quorum): /);
  });

  test("does not suffer from a learner that is not needed as a voter, unless it fails", () => {
    const { members } = group({}, ["n1", "n2"]);
    const voters = [up("n1", { members }), up("n2", { members })];
    const learner = { ...up("n3", { members }), memberRole: "learner" };
    expect(health([...voters, learner], 2)).toEqual(["healthy", 0]);
    expect(health([...voters, learner], 3)).toEqual(["degraded", 1]);
    expect(health([...voters, { ...down("n3"), memberRole: "learner" }], 2)).toEqual(["degraded", 1]);
  });

  test("shows the state of each member and group, with the last error", () => {
    const { json } = clusterHealth({ nodes: [up("n1"), up("n2"), down("n3")], wantedVoters: 5 }).answer;
    expect(json).toMatchObject({
      groups: [{ group: "meta", health: "degraded", leaderId: "n1", voters: 3, answering: 2 }],
      peers: [
        { name: "n1", state: "formed", lastError: null },
        { state: "formed" },
        { name: "n3", group: "meta", state: "failed", lastError: "the connection was refused" },
      ],
    });
  });

  test("names no group in a cluster without shards, and shows plain words for the states", () => {
    const learner = { ...up("n2"), memberRole: "learner" };
    const { text, notes } = clusterHealth({ nodes: [up("n1"), learner, down("n3")], wantedVoters: 5 }).answer;
    expect(notes?.[0]).toBe("the cluster is degraded: 2 of 3 voters answer, leader n1 at 127.0.0.1:7101");
    const rows = (text((_, words) => words) ?? "").split("\n");
    expect(rows.map((row) => row.split(/ {2,}/))).toEqual([
      ["MEMBER", "ADDRESS", "STATE", "APPLIED", "WHY"],
      ["n1", "127.0.0.1:7101", "ready", "10", "-"],
      ["n2", "127.0.0.1:7102", "not ready", "10", "it is a learner"],
      ["n3", "127.0.0.1:7103", "failed", "-", "the connection was refused"],
    ]);
  });

  test("is refused by a daemon that is in no cluster", () => {
    const alone = node("n1", group());
    const empty = { ...alone, status: { ...alone.status, clusterId: "" } as NodeStatusResponse };
    expect(() => clusterHealth({ nodes: [empty], wantedVoters: 5 })).toThrow("not in a cluster");
  });
});
