/** `vm migrate --wait` fails if the VM stays, and says why, although its record does not contain the reason any more. */

import { expect, test } from "vitest";
import { handlersOf, startServer } from "../transport/loopback.ts";
import { blixard } from "./captured.ts";

const vm = { name: "db", ownerId: "id-of-n1", ownerName: "n1", changedIndex: 5 };
const history = [
  { index: 3, what: "pending", text: "it was to move to worker n9 and stays where its disk is: an older failure" },
  {
    index: 6,
    what: "pending",
    text: "host-stop, code 0, it was to move to worker n2 and stays where its disk is: no room",
  },
  { index: 7, what: "running", text: "" },
];

test.each([
  [
    "the reason is in its events",
    history,
    "VM db still runs on n1: it was to move to worker n2 and stays where its disk is: no room",
  ],
  ["its events have no reason", [], "VM db still runs on n1: its move was cancelled"],
])("%s", async (_, events, message) => {
  const { address } = await startServer(
    handlersOf({
      vm: {
        migrate: async () => ({ index: 5, vm: { ...vm, observed: "stopping", desired: "stopped" } }),
        get: async () => ({ index: 7, vm: { ...vm, observed: "running", desired: "running" } }),
        inspect: async () => ({ history: JSON.stringify(events) }),
      },
      cluster: { nodeStatus: async () => ({}) },
    }),
  );
  const { exit, stdout } = await blixard("vm", "migrate", "db", "--wait", "--json", "--addr", address);
  expect([exit, JSON.parse(stdout).error.message]).toEqual([1, message]);
});

test.each([
  ["id-of-n2", 0],
  ["id-of-n1", 1],
])("a stopped VM is awaited until its move is over: owner %s, exit %d", async (ownerId, expected) => {
  const stopped = { ...vm, observed: "stopped", desired: "stopped" };
  const moving = { ...stopped, details: '{"moving":true}' };
  const answers = [moving, { ...stopped, ownerId }];
  const { address } = await startServer(
    handlersOf({
      vm: {
        migrate: async () => ({ index: 5, vm: moving }),
        get: async () => ({ index: 7, vm: answers.shift() ?? null }),
        inspect: async () => ({ history: JSON.stringify(history) }),
      },
      cluster: { nodeStatus: async () => ({}) },
    }),
  );
  const { exit, stdout } = await blixard("vm", "migrate", "db", "--wait", "--json", "--addr", address);
  expect([exit, answers]).toEqual([expected, []]);
  if (exit !== 0) expect(JSON.parse(stdout).error.message).toMatch(/^VM db is still on n1: .*no room$/);
});

test.each([
  ["vm", "pending"],
  ["vm", "stopping"],
  ["service", "stopped"],
])("a %s that is %s and should not run is not awaited to run", async (kind, observed) => {
  const handlers = {
    migrate: async () => ({ index: 5, vm: { ...vm, observed, desired: "stopped", details: '{"moving":true}' } }),
    get: async () => ({ index: 7, vm: { ...vm, observed: "stopped", desired: "stopped", ownerId: "id-of-n2" } }),
  };
  const { address } = await startServer(handlersOf({ [kind]: handlers, cluster: { nodeStatus: async () => ({}) } }));
  const { exit, stderr } = await blixard(kind, "migrate", "db", "--wait", "--timeout", "20s", "--addr", address);
  expect(exit, stderr).toBe(0);
});
