/** The conditions under which `node stop --safely` refuses. */

import { expect, test } from "vitest";
import { stopRefusal } from "../../../../src/core/state-machine/model/cluster/stop-refusal.ts";
import { checkGoals } from "../../../../src/client/cluster/cluster-wait.ts";
import type { ReachedNode } from "../../../../src/client/cluster/node-survey.ts";
import {
  readNodeStatusResponse,
  type SecondCopyStatus,
  writeNodeStatusResponse,
} from "../../../../src/transport/messages.generated.ts";
import { decode, encode } from "../../../../src/transport/wire.ts";

interface MemberStatus {
  readonly name: string;
  readonly role?: string;
  readonly off?: true;
  readonly applied?: number;
  readonly leaderId?: string;
  readonly term?: number;
  readonly stopping?: true;
  readonly secondCopies?: readonly SecondCopyStatus[];
}

/** Returns the members in the form in which a survey reports them. */
function reachedNodes(given: readonly MemberStatus[], joint = false): readonly ReachedNode[] {
  const members = given.map(({ name, role = "voter" }, at) => ({
    id: name,
    name,
    address: `127.0.0.1:${at + 1}`,
    role,
  }));
  return given.map(({ name, off, applied = 100, leaderId = "n1", term = 3, stopping = false, secondCopies }, at) => {
    const group = {
      group: "meta",
      members,
      joint,
      term,
      leaderId,
      appliedIndex: applied,
      commitIndex: 100,
      configurationIndex: 7,
    };
    const status = decode(
      readNodeStatusResponse,
      encode(writeNodeStatusResponse, { nodeId: name, clusterId: "c", groups: [group], stopping, secondCopies }),
    );
    const { id, address, role: memberRole } = members[at]!;
    return { id, name, address, memberRole, status: off ? null : status, failure: off ? "connection refused" : null };
  });
}

const refusal = (given: readonly MemberStatus[], joint = false) =>
  stopRefusal(reachedNodes(given, joint), "n1", new Map([["meta", 100]]));

test("one of three nodes may stop if the others are healthy", () => {
  expect(refusal([{ name: "n1" }, { name: "n2" }, { name: "n3" }])).toBeNull();
});

test("if the others have no quorum, the refusal names the missing member and what to do", () => {
  expect(refusal([{ name: "n1" }, { name: "n2" }, { name: "n3", off: true }])).toEqual({
    passing: false,
    message:
      "without n1 the cluster would have no quorum: 1 of 3 voters would be left, and it needs 2; n3 does not answer: connection refused",
    next: "Start n3 and wait until it has caught up, or remove it with `blixard cluster remove n3`.",
  });
});

test("a voter that is off does not matter if the others have a quorum", () => {
  const others = [{ name: "n2" }, { name: "n3" }, { name: "n4" }];
  expect(refusal([{ name: "n1" }, ...others, { name: "n5", off: true }])).toBeNull();
});

test("a voter without contact to the leader counts as missing, perhaps temporarily", () => {
  expect(refusal([{ name: "n1" }, { name: "n2" }, { name: "n3", leaderId: "" }])).toMatchObject({
    passing: true,
    message: expect.stringContaining("n3 has no contact with the leader"),
  });
});

test("a voter that is about to stop counts as missing; if two ask, the one with the smaller id waits", () => {
  const found = refusal([{ name: "n1" }, { name: "n2", stopping: true }, { name: "n3" }]);
  expect(found).toMatchObject({
    passing: true,
    message: expect.stringContaining("n2 is about to stop, too"),
    next: "Try again when n2 has stopped and is back.",
  });
  expect(refusal([{ name: "n1" }, { name: "n0", stopping: true }, { name: "n3" }])).toMatchObject({ passing: false });
});

test("the refusal names a voter that lags, and its progress", () => {
  const found = refusal([{ name: "n1" }, { name: "n2" }, { name: "n3", applied: 40 }]);
  expect(found).toMatchObject({
    passing: true,
    message: "n3 at 127.0.0.1:3 has not caught up: it has applied 40 of 100 entries",
  });
});

test("the only voter and one of two voters may not stop, nor any during a replacement", () => {
  expect(refusal([{ name: "n1" }])?.message).toContain("n1 is the only voter");
  expect(refusal([{ name: "n1" }, { name: "n2" }])?.message).toContain(
    "1 of 2 voters would be left, and it needs 2; all 2 voters are needed",
  );
  expect(refusal([{ name: "n1" }, { name: "n2" }, { name: "n3" }], true)).toMatchObject({ passing: true });
});

test("learners and nodes without a cluster may always stop", () => {
  expect(refusal([{ name: "n1", role: "standby" }, { name: "n2" }, { name: "n3", off: true }])).toBeNull();
  const alone = reachedNodes([{ name: "n1" }]).map((node) => ({
    ...node,
    status: { ...node.status!, groups: [{ ...node.status!.groups[0]!, members: [] }] },
  }));
  expect(stopRefusal(alone, "n1", new Map())).toBeNull();
});

/** Five voters. VM db has its disk on `ownerId`, and its replica on the other one of n1 and n2. */
function withCopy(
  ownerId: "n1" | "n2",
  inSync: boolean,
  second: Partial<MemberStatus>,
  lacks = "",
): readonly MemberStatus[] {
  const secondCopies = [{ vm: "db", ownerId, nodeId: ownerId === "n1" ? "n2" : "n1", inSync, lacks, lacksPhrase: "" }];
  return [
    { name: "n1", secondCopies },
    { name: "n2", secondCopies, ...second },
    { name: "n3" },
    { name: "n4" },
    { name: "n5" },
  ];
}

test.for([
  ["n1", true, {}, null],
  ["n1", false, {}, "n2 has no copy in sync yet"],
  ["n1", false, { off: true }, "n2 does not answer"],
  ["n1", true, { off: true }, "n2 does not answer"],
  ["n1", true, { stopping: true }, "n2 is about to stop, too"],
  ["n2", true, {}, null],
  ["n2", false, {}, null],
  ["n2", false, { off: true }, null],
  ["n2", true, { off: true }, "n2 does not answer"],
  ["n2", true, { stopping: true }, "n2 is about to stop, too"],
] as const)("n1 stops beside a VM on %s whose copy is in sync: %s; n2 is %j", ([owner, inSync, second, why]) => {
  expect(refusal(withCopy(owner, inSync, second))?.message ?? null).toBe(
    why && `without n1 no worker could run VM db with its data: ${why}`,
  );
});

test("`cluster wait --caught-up` waits for replicas, and other goals do not", () => {
  const check = (inSync: boolean, caughtUp: boolean) =>
    checkGoals(
      { nodes: reachedNodes(withCopy("n2", inSync, {})), wantedVoters: 0 },
      { formed: 5, leader: true, caughtUp },
      new Map(),
    );
  expect(check(false, true)).toEqual({ done: false, state: "the replica of VM db is not in sync" });
  expect([check(true, true).done, check(false, false).done]).toEqual([true, true]);
});

test("a copy in sync whose worker could not start the VM keeps the owner from stopping, and is waited for", () => {
  const lacking = (ownerId: "n1" | "n2") => withCopy(ownerId, true, {}, "has no bridge br0");
  expect([refusal(lacking("n1"))?.message, refusal(lacking("n2"))]).toEqual([
    "without n1 no worker could run VM db with its data: n2 has no bridge br0",
    null,
  ]);
  const survey = { nodes: reachedNodes(lacking("n1")), wantedVoters: 0 };
  expect(checkGoals(survey, { formed: 5, leader: true, caughtUp: true }, new Map())).toEqual({
    done: false,
    state: "the replica of VM db cannot take over: its worker has no bridge br0",
  });
});
