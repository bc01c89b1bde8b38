/** `cluster validate` notices a member that does not answer (row O13). */

import { expect, onTestFinished, test, vi } from "vitest";
import { type ErrorCode, UserError } from "../../../../src/base/errors.ts";
import { realClock } from "../../../../src/client/session/clock.ts";
import { MemberWatch } from "../../../../src/client/validation/member-watch.ts";
import type { Connection } from "../../../../src/transport/client.ts";

/** `TIMEOUT` stands for a frozen member. Returns the members that have failed after 45 s. */
async function failuresWith(errorOf: (node: string, nowMs: number) => ErrorCode | false): Promise<readonly string[]> {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const startMs = realClock.now();
  const probeNode = async ({ nodeId }: { nodeId: string }, { timeoutMs }: { timeoutMs: number }) => {
    const code = errorOf(nodeId, realClock.now() - startMs);
    if (code === "TIMEOUT") await realClock.sleep(timeoutMs);
    if (code !== false) throw new UserError(code, "why");
  };
  const members = ["n1", "n2", "n3"].map((name) => ({ name, nodeId: name }));
  const failures: string[] = [];
  const watch = new MemberWatch({ cluster: { probeNode } } as unknown as Connection, members, "n1", (silent) =>
    failures.push(...silent.map(({ check, nodes, outcome }) => `${check} ${nodes.join()} ${outcome}`)),
  );
  await vi.advanceTimersByTimeAsync(45_000);
  watch.stop();
  return failures;
}

test.each(["TIMEOUT", "UNREACHABLE"] as const)("members that get %s during the run fail", async (code) => {
  const failures = await failuresWith((node, nowMs) => node !== "n1" && nowMs > 5_000 && code);
  expect(failures).toEqual(["member n2 failed", "member n3 failed"]);
});

test("if the daemon of the command dies, no other member is blamed", async () => {
  expect(await failuresWith(() => "UNREACHABLE")).toEqual(["member n1 failed"]);
});

test("a member that restarts or is removed is no failure", async () => {
  const errorOf = (node: string, nowMs: number) => (node === "n2" ? "NOT_FOUND" : nowMs < 20_000 && "UNREACHABLE");
  expect(await failuresWith(errorOf)).toEqual([]);
});

// The command closes its connection when it has stopped the watch.
test.each(["TIMEOUT", "UNREACHABLE"] as const)("a watch that gets %s asks nothing after its stop", async (code) => {
  let lateQuestions = 0;
  await failuresWith((node, nowMs) => {
    if (nowMs > 45_000) lateQuestions += 1;
    return node === "n2" && nowMs > 40_000 && code;
  });
  await vi.advanceTimersByTimeAsync(60_000);
  expect(lateQuestions).toBe(0);
});
