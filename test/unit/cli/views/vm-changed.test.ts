/** The line that a change of a VM or a service prints. */

import { expect, test } from "vitest";
import { serviceChanged } from "../../../../src/cli/views/vms/service-view.ts";
import { vmChanged } from "../../../../src/cli/views/vms/vm-view.ts";
import type { VmResponse } from "../../../../src/transport/messages.generated.ts";

test.each([
  ["created", "running", "running", "web created on n1: running"],
  ["created", "pending", "running", "web created on n1: about to run"],
  ["restored", "pending", "stopped", "web restored on n1: stopped"],
  ["stopped", "stopped", "stopped", "web stopped on n1"],
  ["stopped", "failed", "stopped", "web stopped on n1: failed, but should be stopped"],
  ["will stop", "stopping", "stopped", "web will stop on n1"],
  ["will stop", "unreachable", "stopped", "web will stop on n1: unreachable, but should be stopped"],
  ["is running", "running", "running", "web is running on n1"],
])("%s, %s and wanted %s", (done, observed, desired, line) => {
  const vm = { ownerName: "n1", observed, desired, details: "", exit: "", placement: "" };
  const response = { index: 1, vm } as unknown as VmResponse;
  expect(vmChanged("web", done, response)).toMatchObject({ json: { vm: { observed, desired } } });
  expect([vmChanged, serviceChanged].map((view) => view("web", done, response).text(undefined as never))).toEqual([
    `VM ${line}`,
    `service ${line}`,
  ]);
});
