/** The default time limits of `--wait`. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { realClock } from "../../../src/client/session/clock.ts";
import { handlersOf, startServer } from "../transport/loopback.ts";
import { blixard } from "./captured.ts";

let passedMs = 0;
beforeEach(() => {
  passedMs = 0;
  vi.spyOn(realClock, "now").mockImplementation(() => passedMs);
  vi.spyOn(realClock, "sleep").mockImplementation(async () => void (passedMs += 100_000));
});
afterEach(() => void vi.restoreAllMocks());

/** Returns the output on stderr of a command whose VM or task stays in the state `starting`. */
async function waited(...argv: readonly string[]): Promise<string> {
  const vm = { name: "web", observed: "starting", desired: "running", details: JSON.stringify({ state: "running" }) };
  const seen = async () => ({ index: 5, vm });
  const cluster = { nodeStatus: async () => ({}) };
  const { address } = await startServer(
    handlersOf({
      vm: { get: seen, create: seen, start: seen, restart: seen },
      task: { get: seen, submit: seen },
      cluster,
    }),
  );
  const { exit, stderr } = await blixard(...argv.slice(0, 2), "--addr", address, "--wait", ...argv.slice(2));
  expect(exit).toBe(5);
  return stderr;
}

test.each([
  ["vm create web", "waited 5 min for VM web to be running"],
  ["vm create web --boot-deadline 9m", "waited 10 min for VM web"],
  ["vm create web --timeout 2m", "waited 2 min for VM web"],
  ["vm start web", "waited 5 min for VM web"],
  ["vm restart web", "waited 5 min for VM web"],
  ["task submit --name web --attempts 2 --time-limit 10m -- make all", "waited 25 min for task web to end"],
  ["task submit --name web --timeout 2m -- make all", "waited 2 min for task web to end"],
])("%s: %s", async (command, text) => {
  expect(await waited(...command.split(" "))).toContain(text);
});
