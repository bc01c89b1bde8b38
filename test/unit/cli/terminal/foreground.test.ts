import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { runForeground } from "../../../../src/cli/terminal/foreground.ts";

const signals = ["SIGHUP", "SIGINT", "SIGTERM"] as const;
let before: readonly (readonly [(typeof signals)[number], readonly unknown[]])[];

beforeEach(() => {
  before = signals.map((signal) => [signal, process.listeners(signal)]);
  for (const signal of signals) process.removeAllListeners(signal);
  for (const stream of ["stdout", "stderr"] as const) {
    vi.spyOn(process[stream], "write").mockImplementation((_data: unknown, ...rest: unknown[]) => {
      for (const done of rest) if (typeof done === "function") (done as () => void)();
      return true;
    });
  }
});
afterEach(() => {
  vi.restoreAllMocks();
  for (const [signal, listeners] of before) {
    process.removeAllListeners(signal);
    for (const listener of listeners) process.on(signal, listener as () => void);
  }
});

/** A daemon that reports the signal by which it was asked to stop. */
function started(hasTerminal: boolean) {
  const asked: string[] = [];
  let end = (_how: { reason: string; exit: number }): void => undefined;
  const stopped = new Promise<{ reason: string; exit: number }>((resolve) => (end = resolve));
  let signal = "";
  const daemon = {
    address: "127.0.0.1:1",
    nodeId: "n1",
    stopped,
    reload: async () => void asked.push("reload"),
    stop: async () => (asked.push(signal), end({ reason: "asked", exit: 0 })),
  };
  const exit = runForeground(async () => daemon, false, hasTerminal);
  return { asked, exit, send: (name: (typeof signals)[number]) => process.emit((signal = name), name) };
}

test("a daemon without a terminal reads its configuration again after SIGHUP, and continues", async () => {
  const { asked, exit, send } = started(false);
  await vi.waitFor(() => expect(send("SIGHUP")).toBe(true));
  expect(asked).toEqual(["reload"]);
  send("SIGTERM");
  expect([await exit, asked]).toEqual([0, ["reload", "SIGTERM"]]);
});

test("a daemon stops cleanly when its terminal is closed", async () => {
  const { asked, exit, send } = started(true);
  await vi.waitFor(() => expect(send("SIGHUP")).toBe(true));
  expect([await exit, asked]).toEqual([0, ["SIGHUP"]]);
});
