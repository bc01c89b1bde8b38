import { expect, test, vi } from "vitest";
import { logUnexpectedErrors } from "../../../src/base/os/expected-errors.ts";
import { GuestAgent } from "../../../src/drivers/guests/guest-agent.ts";
import { VmCounters } from "../../../src/drivers/guests/vm-counters.ts";

test.for(["has ended", "has no agent"])("reading the traffic of a VM that %s causes no warning", async (state) => {
  const logged: string[] = [];
  logUnexpectedErrors((text) => logged.push(text));
  const agent = new GuestAgent("web", { path: import.meta.dirname });
  if (state === "has ended") agent.close();
  const traffic = vi.spyOn(agent, "traffic");
  const identity = { name: "web", uuid: "", pid: process.pid, startTime: "0", generation: 1 };
  expect(await new VmCounters(identity, {} as never, agent).read(["52:54:00:00:00:01"])).toBeNull();
  await expect(traffic.mock.results[0]!.value).rejects.toThrow("VM web");
  expect(logged).toEqual([]);
});
