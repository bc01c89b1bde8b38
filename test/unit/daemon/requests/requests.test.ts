/** Requests that the daemon repeats by itself (rows P6, R4, R6). */

import { expect, test, vi } from "vitest";
import { decodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";
import type { Envelope } from "../../../../src/core/state-machine/model/commands.ts";
import type { Attempt, Attempts } from "../../../../src/core/loops/attempts.ts";
import { Requests } from "../../../../src/daemon/requests/requests.ts";
import type { GroupMember } from "../../../../src/core/member/group-member.ts";

/** In these tests, the level is never raised. */
const levelRaise = () => ({
  refusalOfChange: null,
  answer: () => expect.unreachable("no level is raised here"),
});

const envelope: Envelope = {
  client: "c",
  sequence: 1,
  acknowledged: 1,
  command: { kind: "kv-put", key: "/a", value: "1" },
};

/** Makes a leader that has applied 33 entries. Its attempts have these outcomes. */
function requests(outcomes: Attempt[]) {
  const proposed: Envelope[] = [];
  const attempts = {
    propose(_kind: string, payload: Uint8Array, _timeoutMs: number, done: (attempt: Attempt) => void) {
      proposed.push(decodeEnvelope(payload) as Envelope);
      done(outcomes.shift() as Attempt);
    },
  } as unknown as Attempts;
  const groupMember = { appliedIndex: 33, raft: { role: "Leader", leader: "a" } } as unknown as GroupMember;
  const neighbours = {
    self: "a",
    ask: () => Promise.reject(new Error("nobody is asked")),
    addressOf: () => null,
    renew: () => Promise.reject(new Error("no renewal here")),
    assertOff: () => Promise.reject(new Error("no renewal here")),
    levelRaise,
  };
  return { proposed, requests: new Requests("meta", groupMember, attempts, () => performance.now(), neighbours) };
}

const replied: Attempt = { kind: "replied", reply: { ok: true, index: 30, value: { version: 1 } } };

test("a request that may be in a log is repeated with its earlier index, so that an expired session is noticed", async () => {
  const { proposed, requests: asked } = requests([
    { kind: "lost", replaced: true },
    { kind: "lost", replaced: false },
    replied,
  ]);
  await asked.submit(envelope, 10_000);
  expect(proposed.map(({ opened }) => opened)).toEqual([undefined, undefined, 33]);
});

test("an index from the client is older, and is kept", async () => {
  const { proposed, requests: asked } = requests([{ kind: "lost", replaced: false }, replied]);
  await asked.submit({ ...envelope, opened: 7 }, 10_000);
  expect(proposed.map(({ opened }) => opened)).toEqual([7, 7]);
});

test("a refusal of the repetition does not say that a request which may be in a log was not carried out", async () => {
  const overloaded: Attempt = { kind: "refused", refusal: { code: "OVERLOADED", message: "too many", leader: null } };
  const submitted = (first: Attempt) => requests([first, overloaded]).requests.submit(envelope, 10_000);
  await expect(submitted({ kind: "lost", replaced: false })).rejects.toMatchObject({ code: "OUTCOME_UNKNOWN" });
  await expect(submitted({ kind: "lost", replaced: true })).rejects.toMatchObject({ code: "OVERLOADED" });
});

/** Makes a node with this role. `ask` answers its requests to other nodes. */
function asking(raft: { role: string; leader: string | null }, ask: (leader: string) => Attempt) {
  const asked: string[] = [];
  const attempts = {
    propose: (_kind: string, _payload: Uint8Array, _timeoutMs: number, done: (attempt: Attempt) => void) =>
      done(replied),
  } as unknown as Attempts;
  const neighbours = {
    self: "a",
    addressOf: () => null,
    renew: () => Promise.reject(new Error("no renewal here")),
    assertOff: () => Promise.reject(new Error("no renewal here")),
    levelRaise,
    ask: (leader: string) => {
      asked.push(leader);
      return Promise.resolve(ask(leader));
    },
  };
  const groupMember = { appliedIndex: 33, raft } as unknown as GroupMember;
  return { asked, requests: new Requests("meta", groupMember, attempts, () => performance.now(), neighbours) };
}

const refusedBy = (leader: string): Attempt => ({
  kind: "refused",
  refusal: { code: "NOT_LEADER", message: "", leader },
});

test("a leader that transfers leadership names its successor, and the request goes there at once", async () => {
  const { asked, requests: node } = asking({ role: "Follower", leader: "b" }, (leader) =>
    leader === "b" ? refusedBy("c") : replied,
  );
  const answer = node.submit(envelope, 10_000);
  // The requests must follow each other without a timer.
  for (let turn = 0; turn < 10; turn++) await Promise.resolve();
  expect(asked).toEqual(["b", "c"]);
  await answer;
});

test("a request pauses between two nodes that name each other as the leader", async () => {
  vi.useFakeTimers();
  try {
    const { asked, requests: node } = asking({ role: "Follower", leader: "b" }, (leader) =>
      refusedBy(leader === "b" ? "c" : "b"),
    );
    const refused = expect(node.submit(envelope, 50)).rejects.toMatchObject({ code: "NO_LEADER" });
    await vi.advanceTimersByTimeAsync(60);
    await refused;
    expect(asked).toEqual(["b", "c", "b", "c", "b", "c"]);
  } finally {
    vi.useRealTimers();
  }
});

test("a candidate answers a request after the election", async () => {
  const raft = { role: "Candidate", leader: null as string | null };
  const { requests: node } = asking(raft, () => replied);
  let answer: Attempt | null = null;
  void node.attemptHere({ kind: "submit", envelope }, 10_000).then((attempt) => (answer = attempt));
  await Promise.resolve();
  expect(answer).toBeNull();
  raft.role = "Leader";
  node.notifyWaiters();
  await expect.poll(() => answer).toEqual(replied);
});
