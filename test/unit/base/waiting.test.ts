import { expect, test, vi } from "vitest";
import { backoffMs, nextBackoffMs } from "../../../src/base/backoff.ts";
import { SerialQueue, SerialQueues } from "../../../src/base/serial-queue.ts";
import { settlesWithin, within } from "../../../src/base/time-limits.ts";

function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { opened, open };
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("a queue runs its work in order, and a failure reaches only its own caller", async () => {
  const queue = new SerialQueue();
  const first = gate();
  const begun: string[] = [];
  const failed = queue.run(async () => {
    begun.push("first");
    await first.opened;
    throw new Error("first failed");
  });
  const second = queue.run(() => begun.push("second"));
  await nextTurn();
  expect(begun).toEqual(["first"]);
  first.open();
  await queue.settled();
  expect(begun).toEqual(["first", "second"]);
  await expect(failed).rejects.toThrow("first failed");
  expect(await second).toBe(2);
});

test("work waits only for that of its own key, and an idle key is forgotten", async () => {
  const queues = new SerialQueues<string>();
  const first = gate();
  const second = gate();
  const begun: string[] = [];
  void queues.run("a", () => first.opened);
  void queues.run("a", () => second.opened);
  await queues.run("b", () => begun.push("b"));
  first.open();
  await nextTurn();
  const third = queues.run("a", () => begun.push("a"));
  await nextTurn();
  expect(begun).toEqual(["b"]);
  expect(queues.size).toBe(1);
  second.open();
  await third;
  await nextTurn();
  expect(queues.size).toBe(0);
});

test("a backoff doubles up to its limit", () => {
  const backoff = { firstMs: 50, lastMs: 300 };
  expect([0, 1, 2, 3, 5_000].map((pauses) => backoffMs(backoff, pauses))).toEqual([50, 100, 200, 300, 300]);
  expect([50, 200, 300].map((ms) => nextBackoffMs(backoff, ms))).toEqual([100, 300, 300]);
});

test("a time limit distinguishes a result, a failure and no answer, and leaves no timer", async ({
  onTestFinished,
}) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  expect(await within(10, Promise.resolve("result"), "late")).toBe("result");
  await expect(within(10, Promise.reject(new Error("failed")), "late")).rejects.toThrow("failed");
  expect(await settlesWithin(10, Promise.reject(new Error("failed")))).toBe(true);
  expect(vi.getTimerCount()).toBe(0);
  const { opened } = gate();
  const late = Promise.all([within(10, opened, "late"), settlesWithin(10, opened)]);
  await vi.advanceTimersByTimeAsync(10);
  expect(await late).toEqual(["late", false]);
});
