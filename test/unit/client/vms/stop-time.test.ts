/** How long commands wait for a guest that shuts down, and how much time they give it. */

import { expect, test } from "vitest";
import { DaemonSession, type SessionOptions } from "../../../../src/client/session/daemon-session.ts";
import { awaitVm } from "../../../../src/client/vms/vm-wait.ts";
import { monitorDrain } from "../../../../src/client/workers/worker-drain.ts";
import type { Connection } from "../../../../src/transport/client.ts";
import type { WorkerResponse } from "../../../../src/transport/messages.generated.ts";
import type { ServiceHandlers } from "../../../../src/transport/service.ts";
import { handlersOf, startServer } from "../../transport/loopback.ts";
import { blixard } from "../../cli/captured.ts";
import { FakeClock } from "../fake-clock.ts";

const viewOf = (observed: string, details: object) => ({
  name: "db",
  uuid: "u",
  ownerId: "n1",
  ownerName: "n1",
  desired: "stopped",
  doing: "",
  observed,
  details: JSON.stringify(details),
});

/** A session with a cluster in which nothing ever changes. */
function stuck(observed: string, details: object, limits: Partial<SessionOptions> = {}) {
  const clock = new FakeClock();
  const vm = viewOf(observed, details);
  const connection = {
    vm: { get: async () => ({ vm }), list: async () => ({ vms: [vm] }) },
    worker: { list: async () => ({ workers: [{ nodeId: "n1", admin: "draining", staying: [] }] }) },
  } as unknown as Connection;
  const options = { address: "a:1", timeoutMs: null, notify: () => {}, clock, connect: () => connection };
  return new DaemonSession({ ...options, ...limits });
}

const long = { stopTimeoutMs: 180_000 };

test("default waits grow by the stop timeout, and a limit of the user does not", async () => {
  await expect(awaitVm(stuck("stopping", {}), "db", "stopped")).rejects.toThrow("waited 1 min for");
  await expect(awaitVm(stuck("stopping", long), "db", "stopped")).rejects.toThrow("waited 4 min for");
  const forStart = { timeoutMs: 300_000, isDefaultLimit: true };
  await expect(awaitVm(stuck("pending", long, forStart), "db", "running")).rejects.toThrow("waited 8 min for");
  await expect(awaitVm(stuck("stopping", long, { timeoutMs: 30_000 }), "db", "stopped")).rejects.toThrow("waited 30 s");
  const begun = { index: 1, worker: { nodeId: "n1" } } as WorkerResponse;
  await expect(monitorDrain(stuck("running", long), "n1", begun)).rejects.toThrow("waited 4 min for");
});

/** Runs a command against a daemon whose guest is killed. Returns the grace period of the request. */
async function give(line: string, details: object) {
  const [verb = "", ...flags] = line.split(" ");
  const goal = verb === "stop" ? "stopped" : "running";
  const exit = JSON.stringify({ how: "host-kill", code: null, signal: null });
  let graceMs: number | undefined;
  const change: ServiceHandlers["vm"]["stop"] = async (request) => {
    ({ graceMs } = request);
    return { index: 5, vm: viewOf("stopping", details) };
  };
  const get = async () => ({ vm: { ...viewOf(goal, details), desired: goal, exit } });
  const cluster = { nodeStatus: async () => ({ program: { most: 10 } }) };
  const { address } = await startServer(handlersOf({ vm: { get, stop: change, restart: change }, cluster }));
  const { exit: status, stderr } = await blixard("vm", verb, "db", ...flags, "--addr", address);
  expect(status).toBe(0);
  return { graceMs, stderr };
}

test.each([
  ["stop --wait --timeout 1m", long, 0],
  ["stop --wait --timeout 20s", long, 0],
  ["stop --wait --timeout 12s", long, 0],
  ["restart --wait --timeout 2m", long, 0],
  ["stop --wait --timeout 5m", long, 0],
  ["stop --wait", long, 0],
  ["stop --timeout 20s", long, 0],
  ["stop --wait --timeout 20s --grace 2m", long, 120_000],
  ["stop --wait --timeout 12s", {}, 0],
])("vm %s, with %o, asks for a grace period of %i ms", async (line, details, graceMs) => {
  expect((await give(line, details)).graceMs).toBe(graceMs);
});

test("a stop tells of a kill, and names the flag that caused it", async () => {
  const killed = { killed: { index: 6, afterMs: 20_000 } };
  expect((await give("stop --wait", killed)).stderr).toMatch(/killed.*--stop-timeout/);
  expect((await give("stop --wait --grace 20s", killed)).stderr).toContain("--grace has set this time");
  expect((await give("stop --wait --force", killed)).stderr).not.toContain("killed");
});
