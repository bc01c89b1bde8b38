/**
 * Requests that the daemon refuses before it proposes a command. Its errors contain more advice than those of the
 * replicated state.
 */

import { expect, test } from "vitest";
import { refuseOccupied } from "../../../../../src/daemon/membership/occupied-worker.ts";
import { vmService } from "../../../../../src/daemon/services/vms/vm-service.ts";
import type { VmServiceParts } from "../../../../../src/daemon/services/vms/vm-service-parts.ts";
import type { CallContext } from "../../../../../src/transport/service.ts";
import type { VmCreateRequest } from "../../../../../src/transport/messages.generated.ts";
import { create, StateLog, worker } from "../../../core/state-machine/state-log.ts";

const context = { deadlineMs: 1_000 } as CallContext;

test("a VM of the built-in image needs enough memory to boot", async () => {
  const parts = {
    resolveNode: (node: string) => node,
    clusterId: () => "cluster",
    groupMember: { state: StateLog.started().state },
  } as unknown as VmServiceParts;
  const request = {
    request: null,
    name: "small",
    driver: "qemu",
    memoryMib: 10,
    image: "",
    imageDigest: "",
    publish: [],
    nics: [],
    disks: [],
    folders: [],
    devices: [],
    labels: [],
    restart: "",
    health: null,
    place: null,
    network: null,
    cloudInit: null,
    node: "",
  } as unknown as VmCreateRequest;
  const refusal = {
    code: "INVALID_ARGUMENT",
    message: "VM small: 10 MiB of memory are too little for the image default",
    place: { next: "Give it 96 MiB or more." },
  };
  await expect((async () => vmService(parts).create(request, context))()).rejects.toMatchObject(refusal);
  await expect((async () => vmService(parts).create({ ...request, memoryMib: 96 }, context))()).rejects.not.toThrow(
    "too little",
  );
});

test("the refusal to remove a worker with VMs says how to move them, also if the machine is dead", () => {
  const log = StateLog.started();
  log.accept(worker("n1"));
  log.accept(create("web", { node: "n1" }));
  const next = expect.stringMatching(/`blixard worker drain n1`.*`blixard worker drain n1 --dead --assert/);
  expect(() => refuseOccupied(log.state, { id: "n1", name: "n1" })).toThrow(
    expect.objectContaining({ code: "WRONG_STATE", message: "n1 holds 1 VM", place: { node: "n1", next } }),
  );
  refuseOccupied(log.state, { id: "n2", name: "n2" });
});
