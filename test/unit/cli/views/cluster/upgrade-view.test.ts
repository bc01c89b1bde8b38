/** The output of `cluster upgrade` for the answers of the members. */

import { expect, test } from "vitest";
import type { ReachedNode } from "../../../../../src/client/cluster/node-survey.ts";
import { upgradeStatus } from "../../../../../src/cli/views/cluster/upgrade-view.ts";
import {
  type NodeStatusResponse,
  readNodeStatusResponse,
  writeNodeStatusResponse,
} from "../../../../../src/transport/messages.generated.ts";
import { type Init, decode, encode } from "../../../../../src/transport/wire.ts";

const members = ["n1", "n2", "n3", "n4"].map((name, at) => ({
  id: name,
  name,
  address: `127.0.0.1:${at + 1}`,
  role: at < 3 ? "voter" : "standby",
}));
const program = { least: 1, most: 2, version: "0.3.0 (8c1f2ab)", level: 1 };

function reached(
  name: string,
  status: Init<NodeStatusResponse> | null,
  known: Readonly<Record<string, object>> = {},
): ReachedNode {
  const { id, address, role: memberRole } = members.find((member) => member.name === name)!;
  const group = {
    group: "meta",
    role: name === "n2" ? "leader" : "follower",
    leaderId: "n2",
    term: 3,
    appliedIndex: 9,
    members: members.map((member) => ({ ...member, ...known[member.name] })),
  };
  const whole =
    status === null
      ? null
      : decode(
          readNodeStatusResponse,
          encode(writeNodeStatusResponse, { nodeId: id, clusterId: "c", groups: [group], ...status }),
        );
  return { id, name, address, memberRole, status: whole, failure: status === null ? "connection refused" : null };
}

const upgraded = { version: "0.3.0", commit: "8c1f2ab", program, nextLevel: "better texts" };
const former = { version: "0.1.0" };
const plain = (_tone: unknown, text: string): string => text;

test("during an upgrade the view names the next member, and shows the last known version of those that are off", () => {
  const known = { n4: { lostMs: 3 * 86_400_000 } };
  const answer = upgradeStatus([
    reached("n1", upgraded, known),
    reached("n2", upgraded),
    reached("n3", former),
    reached("n4", null),
  ]);
  expect(answer.text(plain)).toBe(
    [
      "NODE  VERSION          KNOWS  HEARD    STATE",
      "n1    0.3.0 (8c1f2ab)  1–2    now      ready",
      "n2    0.3.0 (8c1f2ab)  1–2    now      ready, leader",
      "n3    0.1.0            1      now      next: stop it, install, start it. n1 and n2 keep the quorum",
      "n4    not known        1      3 d ago  offline; delays new features, nothing else",
      "The cluster is at level 1. You can still go back to the first release on every node.",
      "Level 2 adds: better texts. It starts one day after n3 and n4 are upgraded, or with --finish.",
      "To continue without n4, use --finish --without n4.",
    ].join("\n"),
  );
  expect(answer.json).toMatchObject({
    level: 1,
    complete: false,
    missing: ["n3", "n4"],
    members: [
      { name: "n1", most: 2 },
      { leader: true },
      { state: "old", most: 1 },
      { state: "offline", heardMs: 259_200_000 },
    ],
  });
});

test("followers are upgraded before the leader, and the latest information about a member counts", () => {
  const early = { n4: { lostMs: 9_000, program: { ...program, version: "0.2.0" } } };
  const late = { n4: { lostMs: 4_000, program } };
  const { json } = upgradeStatus([
    reached("n1", upgraded, early),
    reached("n2", former, late),
    reached("n3", former),
    reached("n4", null),
  ]);
  expect(json).toMatchObject({
    members: [
      {},
      { advice: "old version, leader; after n3" },
      { advice: expect.stringMatching(/^next: /) },
      { version: "0.3.0 (8c1f2ab)", heardMs: 4_000 },
    ],
  });
});

test("a member that no node has heard of is unknown, and no node is proposed that the quorum needs", () => {
  const { json } = upgradeStatus([
    reached("n1", upgraded),
    reached("n2", former),
    reached("n3", null),
    reached("n4", null),
  ]);
  expect(json).toMatchObject({
    members: [
      {},
      { advice: expect.stringMatching(/^next, but not yet: without n2 .*n3 does not answer/) },
      { version: null, most: null, heardMs: null },
      {},
    ],
  });
});

test("the upgrade is complete when all members have the same program, also if none of them sends levels", () => {
  const all = (status: Init<NodeStatusResponse>) =>
    upgradeStatus(members.map(({ name }) => reached(name, status))).json;
  expect(all(upgraded)).toMatchObject({ complete: true, missing: [] });
  expect(all(former)).toMatchObject({ complete: true, level: 1, missing: [] });
});
