import { expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { MemberFailures } from "../../../../src/cli/checks/cluster-failures.ts";
import type { DaemonSession } from "../../../../src/client/session/daemon-session.ts";

/** Returns a function that plays a round at a time, and returns the members that have failed. */
function rounds() {
  let nowMs = 0;
  const failures = new MemberFailures(() => nowMs);
  return async (atMs: number, silent: readonly string[], health: Readonly<Record<string, string>> | null) => {
    nowMs = atMs;
    const read = async () => {
      if (health === null) throw new UserError("UNREACHABLE", "no answer");
      return { workers: Object.entries(health).map(([nodeId, one]) => ({ nodeId, health: one })) };
    };
    const members = ["a", "b"].map(
      (node) => ({ node, name: node, state: silent.includes(node) ? "silent" : "complete" }) as const,
    );
    const marked = await failures.marked(members, { read } as Pick<DaemonSession, "read">);
    return marked.filter(({ hasFailed }) => hasFailed).map(({ node }) => node);
  };
}

test("a worker has failed when it is silent and the leader says so, until it answers", async () => {
  const round = rounds();
  expect(await round(0, ["a"], { a: "degraded", b: "failed" })).toEqual([]);
  expect(await round(60_000, ["a"], { a: "unknown" })).toEqual([]);
  expect(await round(62_000, ["a"], { a: "failed" })).toEqual(["a"]);
  expect(await round(64_000, ["a", "b"], null)).toEqual(["a"]);
  expect(await round(66_000, [], { a: "failed" })).toEqual([]);
});

test("a member that is no worker has failed after 30 s of silence in a row", async () => {
  const round = rounds();
  expect(await round(0, ["a", "b"], {})).toEqual([]);
  expect(await round(10_000, ["a"], {})).toEqual([]);
  expect(await round(29_000, ["a", "b"], {})).toEqual([]);
  expect(await round(30_000, ["a", "b"], {})).toEqual(["a"]);
});
