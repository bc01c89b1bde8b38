/** A text says what a workload does, and names the desired state only if the workload is not on its way there. */

import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import { failureOf } from "../../../../../src/cli/session/failure.ts";
import { checkGoal } from "../../../../../src/client/vms/vm-wait.ts";
import { standardDetails } from "../../../../../src/client/vms/vm-words.ts";
import { phrase, textOf } from "../../../../../src/core/state-machine/texts/wording.ts";
import type { VmResponse } from "../../../../../src/transport/messages.generated.ts";

test.each([
  ["pending", "running", "VM web is about to run on n1"],
  ["starting", "running", "VM web is starting on n1"],
  ["stopping", "stopped", "VM web is stopping on n1"],
  ["pausing", "paused", "VM web is being paused on n1"],
  ["deleting", "deleted", "VM web is being deleted on n1"],
  ["failed", "running", "VM web has failed on n1, but should be running"],
  ["unreachable", "deleted", "VM web is unreachable on n1, but should be deleted"],
  ["unknown", "stopped", "VM web is in an unknown state on n1, but should be stopped"],
] as const)("a wait for a VM that is %s and should be %s says: %s", (observed, desired, state) => {
  const seen = { vm: { ownerName: "n1", observed, desired, details: "", doing: "", changedIndex: 1 } } as VmResponse;
  expect(checkGoal(seen, desired === "deleted" ? "gone" : desired, seen, "web")).toEqual({ done: false, state });
});

test.each([
  ["running", "running", "VM web is running"],
  ["running", "stopped", "VM web is running, but should be stopped"],
  ["pending", "stopped", "VM web is not stopped yet after its latest change"],
])("the refusal to rename a VM that is %s and should be %s says: %s", (observed, desired, state) => {
  expect(textOf(phrase("vm-not-stopped", "web", observed, desired))).toBe(`${state}; only a stopped VM can be renamed`);
});

test("a refusal that level 1 stores keeps its text on the wire, and users read plain words", () => {
  const said = phrase("vm-keeps-owner", "web", "starting", "running");
  const sent = "VM web is starting, wanted running, and does not change its owner now";
  const { text, json } = failureOf(new UserError("WRONG_STATE", textOf(said), {}, said), "blixard vm migrate");
  expect(json?.error.message).toBe(sent);
  expect(text).toContain("error: VM web is starting; it cannot move to another worker now\n");
});

test.each([
  ["placed by most-available, wanted running", "its worker was chosen for its free memory; it should run"],
  ["host-stop, code 0", "it was asked to stop"],
  ["crash, signal SIGSEGV, no luck", "crash, signal SIGSEGV, no luck"],
])("`events` shows %j as: %s", (text, shown) => {
  expect(standardDetails({ kind: "vm", text, phrase: "" })).toBe(shown);
});
