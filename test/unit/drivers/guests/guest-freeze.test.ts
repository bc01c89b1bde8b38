/** A backup is taken whether or not the guest can freeze its file systems, and says which (row D6). */

import { expect, test, vi } from "vitest";
import { type RunInGuest, whileFrozen } from "../../../../src/drivers/guests/guest-freeze.ts";
import type { GuestInput, GuestOutput } from "../../../../src/drivers/driver.ts";

const said = (kind: "stdout" | "stderr", text: string): GuestOutput => ({ kind, data: Buffer.from(`${text}\n`) });

/** A guest that prints `state`, waits for its input, and ends with `code`. */
function guest(state: string, code: number, events: string[]): RunInGuest {
  return async function* (_argv: readonly string[], signal: AbortSignal, input: GuestInput) {
    events.push(state);
    yield said("stdout", state);
    expect((await input.next())?.toString()).toBe("thaw\n");
    expect(await input.next()).toBeNull();
    expect(signal.aborted).toBe(false);
    events.push("thawed");
    yield { kind: "exit", code };
  };
}

test("the backup begins after the guest has frozen its file systems and before it thaws them", async () => {
  const events: string[] = [];
  const freeze = await whileFrozen(guest("frozen", 0, events), async () => void events.push("held"));
  expect(freeze).toEqual({ frozen: true, warning: "" });
  expect(events).toEqual(["frozen", "held", "thawed"]);
});

test("the guest thaws its file systems if the backup cannot begin", async () => {
  const events: string[] = [];
  const fail = (): Promise<void> => Promise.reject(new Error("no room"));
  await expect(whileFrozen(guest("frozen", 0, events), fail)).rejects.toThrow("no room");
  await vi.waitFor(() => expect(events).toEqual(["frozen", "thawed"]));
});

test("a guest that thawed too early does not count as frozen", async () => {
  const { frozen, warning } = await whileFrozen(guest("frozen", 1, []), async () => undefined);
  expect(frozen).toBe(false);
  expect(warning).toContain("thawed too early");
});

test("a guest without file systems is not frozen, and causes no warning", async () => {
  expect(await whileFrozen(guest("none", 0, []), async () => undefined)).toEqual({ frozen: false, warning: "" });
});

test("a guest that cannot freeze its file systems is backed up with a warning", async () => {
  const take = vi.fn<() => Promise<void>>(async () => undefined);
  const run: RunInGuest = async function* () {
    yield said("stderr", "sh: fsfreeze: not found");
    yield { kind: "exit", code: 3 };
  };
  const { frozen, warning } = await whileFrozen(run, take);
  expect(frozen).toBe(false);
  expect(warning).toContain("fsfreeze: not found");
  expect(take).toHaveBeenCalledOnce();
});
