import { getEventListeners, once } from "node:events";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { withSilenceLimit } from "../../../../src/base/os/silence-limit.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Sends two messages, and then nothing. When it is cancelled, it ends like a complete stream. */
async function* twoMessages(signal: AbortSignal): AsyncGenerator<number> {
  yield* [1, 2];
  await once(signal, "abort");
}

test("a silent stream fails and is cancelled, but a slow reader does no harm", async () => {
  const open = vi.fn<typeof twoMessages>(twoMessages);
  const stream = withSilenceLimit(open, 1_000);
  await stream.next();
  await vi.advanceTimersByTimeAsync(5_000);
  expect((await stream.next()).value).toBe(2);
  const failure = stream.next().catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await failure).toMatchObject({ code: "TIMEOUT" });
  expect(open.mock.lastCall?.[0].aborted).toBe(true);
});

test.each([
  ["ends", twoMessages],
  ["hangs", () => twoMessages(new AbortController().signal)],
])("an abort is an error if the stream then %s", async (_, open) => {
  const end = new AbortController();
  const stream = withSilenceLimit(open, 1_000, new AbortController().signal, end.signal);
  await stream.next();
  await stream.next();
  const third = stream.next();
  end.abort(new Error("stopped"));
  await expect(third).rejects.toThrow("stopped");
});

test("a reader that leaves ends the stream, and no timer or listener stays", async () => {
  const { signal } = new AbortController();
  const source = twoMessages(signal);
  for await (const _ of withSilenceLimit(() => source, 1_000, signal)) break;
  expect((await source.next()).done).toBe(true);
  expect(getEventListeners(signal, "abort")).toEqual([]);
  expect(vi.getTimerCount()).toBe(0);
});
