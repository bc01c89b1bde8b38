import { describe, expect, test } from "vitest";
import { type CheckResult, pollUntil } from "../../../../src/client/session/poll.ts";
import { UserError } from "../../../../src/base/errors.ts";
import { FakeClock } from "../fake-clock.ts";

function poll(looks: readonly (CheckResult<string> | Error)[], timeoutMs = 1000) {
  const clock = new FakeClock();
  const states: string[] = [];
  let count = 0;
  const check = async (): Promise<CheckResult<string>> => {
    const seen = looks[Math.min(count, looks.length - 1)];
    count += 1;
    if (seen === undefined || seen instanceof Error) throw seen ?? new Error("no check");
    return seen;
  };
  const result = pollUntil(check, {
    goal: "VM web to run",
    next: "Wait.",
    timeoutMs,
    clock,
    onState: (state) => states.push(state),
  });
  return { result, clock, states };
}

const standing = (state: string): CheckResult<string> => ({ done: false, state });

describe("waiting for a state", () => {
  test("ends when the state is reached, and reports each state once", async () => {
    const { result, states } = poll([
      standing("pending"),
      standing("pending"),
      standing("starting"),
      { done: true, value: "running" },
    ]);
    expect(await result).toBe("running");
    expect(states).toEqual(["pending", "starting"]);
  });

  test("times out with the last known state", async () => {
    const { result, clock } = poll([standing("pending"), standing("starting")]);
    await expect(result).rejects.toMatchObject({
      code: "TIMEOUT",
      exit: 5,
      message: "waited 1 s for VM web to run; the last known state: starting",
    });
    expect(clock.timeMs).toBe(1000);
  });

  test("keeps the last state if the end of the wait cuts a check short", async () => {
    const { result } = poll([
      standing("starting"),
      new UserError("TIMEOUT", "the daemon did not answer within 258 ms"),
    ]);
    await expect(result).rejects.toThrow("the last known state: starting");
  });

  test("continues after a temporary error", async () => {
    const { result, states } = poll([new UserError("NO_LEADER", "no leader"), { done: true, value: "running" }]);
    expect(await result).toBe("running");
    expect(states).toEqual(["no leader"]);
  });

  test("ends with a permanent error", async () => {
    await expect(poll([new UserError("NOT_FOUND", "there is no VM web")]).result).rejects.toMatchObject({
      code: "NOT_FOUND",
    });
  });
});

test.each([
  [true, "moved"],
  [false, "TIMEOUT"],
])("progress renews the time limit only if the user has not given it (renewed: %s)", async (isRenewed, outcome) => {
  let left = 50;
  const check = async (): Promise<CheckResult<string>> =>
    --left === 0 ? { done: true, value: "moved" } : { done: false, state: `${left} MiB left`, showsProgress: true };
  const options = {
    goal: "the move",
    next: "Wait.",
    timeoutMs: 1_000,
    clock: new FakeClock(),
    onState: () => undefined,
    isRenewed,
  };
  expect(await pollUntil(check, options).catch((error: UserError) => error.code)).toBe(outcome);
});
