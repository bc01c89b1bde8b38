import { describe, expect, test } from "vitest";
import { type RequestKind, withRetries } from "../../../../src/client/session/retry.ts";
import { type ErrorCode, UserError } from "../../../../src/base/errors.ts";
import { timeoutOf } from "../../../../src/daemon/services/service-parts.ts";
import { FakeClock } from "../fake-clock.ts";

/** Fails with these codes in order, then succeeds. With `forever`, it repeats the last code. */
function scripted(codes: readonly ErrorCode[], forever = false) {
  const clock = new FakeClock();
  const timeouts: number[] = [];
  const waits: string[] = [];
  const attempt = async (timeoutMs: number): Promise<string> => {
    timeouts.push(timeoutMs);
    const code = codes[timeouts.length - 1] ?? (forever ? codes.at(-1) : undefined);
    if (code === undefined) return "done";
    throw new UserError(code, `it is ${code}`, { group: "meta" });
  };
  const run = (kind: RequestKind, timeoutMs = 10_000) =>
    withRetries(attempt, { kind, timeoutMs, clock, onWait: ({ code }) => waits.push(code) });
  return { clock, timeouts, waits, run };
}

describe("a request", () => {
  test("that is answered is sent once", async () => {
    const { run, timeouts } = scripted([]);
    expect(await run("write")).toBe("done");
    expect(timeouts).toEqual([10_000]);
  });

  test("waits for a leader with growing pauses, and reports each reason once", async () => {
    const { run, clock, waits, timeouts } = scripted(["NO_LEADER", "NO_LEADER", "NOT_LEADER", "NOT_LEADER"]);
    expect(await run("write")).toBe("done");
    expect(clock.sleeps).toEqual([50, 100, 200, 400]);
    expect(waits).toEqual(["NO_LEADER", "NOT_LEADER"]);
    expect(timeouts.at(-1)).toBe(10_000 - 750);
  });

  test.each(["read", "write", "once"] as const)(
    "fails with NO_LEADER if no leader is found in time (%s)",
    async (kind) => {
      const { run, clock } = scripted(["NO_LEADER"], true);
      await expect(run(kind)).rejects.toMatchObject({ code: "NO_LEADER", exit: 4 });
      expect(clock.timeMs).toBeLessThanOrEqual(10_000);
      expect(clock.timeMs).toBeGreaterThan(8000);
    },
  );

  test("keeps the reason of a daemon that has given up just before the deadline", async () => {
    const clock = new FakeClock();
    const timeouts: number[] = [];
    const attempt = async (timeoutMs: number): Promise<never> => {
      timeouts.push(timeoutMs);
      await clock.sleep(timeoutOf({ deadlineMs: timeoutMs }));
      throw new UserError("NO_QUORUM", "no majority has answered");
    };
    const result = withRetries(attempt, { kind: "write", timeoutMs: 10_000, clock });
    await expect(result).rejects.toMatchObject({ code: "NO_QUORUM" });
    expect([timeouts, clock.timeMs]).toEqual([[10_000], 9_500]);
  });

  test("fails at once if nothing listens at the address", async () => {
    const { run, timeouts } = scripted(["UNREACHABLE"], true);
    await expect(run("write")).rejects.toMatchObject({ code: "UNREACHABLE", exit: 7 });
    expect(timeouts).toHaveLength(1);
  });

  test("is sent again if its answer was lost, also after a restart of the daemon", async () => {
    const { run } = scripted(["OUTCOME_UNKNOWN", "UNREACHABLE", "UNREACHABLE", "NO_LEADER"]);
    expect(await run("write")).toBe("done");
  });

  test("has an unknown outcome if its answer was lost, whatever error came last", async () => {
    const { run } = scripted(["OUTCOME_UNKNOWN", "UNREACHABLE"], true);
    await expect(run("write")).rejects.toMatchObject({
      code: "OUTCOME_UNKNOWN",
      exit: 5,
      message: expect.stringContaining("may or may not"),
    });
  });

  test("has an unknown outcome if its answer was lost and its session has expired", async () => {
    const { run } = scripted(["TIMEOUT", "SESSION_EXPIRED"]);
    await expect(run("write")).rejects.toMatchObject({ code: "OUTCOME_UNKNOWN", place: { group: "meta" } });
  });

  test("takes a definite answer that follows a lost one", async () => {
    const { run } = scripted(["OUTCOME_UNKNOWN", "ALREADY_EXISTS"]);
    await expect(run("write")).rejects.toMatchObject({ code: "ALREADY_EXISTS", exit: 6 });
  });

  test("fails with NO_QUORUM if that was the answer", async () => {
    const { run } = scripted(["NO_QUORUM"], true);
    await expect(run("write")).rejects.toMatchObject({ code: "NO_QUORUM", exit: 5 });
  });

  test("without an id is not sent again if it may have been applied", async () => {
    const { run, timeouts } = scripted(["NOT_LEADER", "OUTCOME_UNKNOWN"]);
    await expect(run("once")).rejects.toMatchObject({ code: "OUTCOME_UNKNOWN" });
    expect(timeouts).toHaveLength(2);
  });

  test("a read that timed out is a timeout, not an unknown outcome", async () => {
    const { run } = scripted(["TIMEOUT"], true);
    await expect(run("read")).rejects.toMatchObject({ code: "TIMEOUT", exit: 5, message: "it is TIMEOUT" });
  });

  test.each(["NOT_FOUND", "CONFLICT", "NO_CAPACITY", "INVALID_ARGUMENT", "NOT_INITIALIZED", "REMOVED"] as const)(
    "%s is reported at once",
    async (code) => {
      const { run, timeouts } = scripted([code], true);
      await expect(run("write")).rejects.toMatchObject({ code });
      expect(timeouts).toHaveLength(1);
    },
  );

  test("does not hide bugs", async () => {
    const broken = async (): Promise<never> => {
      throw new TypeError("x is undefined");
    };
    await expect(
      withRetries(broken, { kind: "write", timeoutMs: 1000, clock: new FakeClock() }),
    ).rejects.toBeInstanceOf(TypeError);
  });
});
