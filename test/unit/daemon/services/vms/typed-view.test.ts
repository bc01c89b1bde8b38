/** The typed fields of a VM, as a client decodes them. `vm-settings.test.ts` has those of each setting. */

import { expect, test } from "vitest";
import { hidden, withoutSecrets } from "../../../../../src/core/state-machine/model/access/hidden-secret.ts";
import { vmJson } from "../../../../../src/cli/views/vms/vm-view.ts";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { vmView } from "../../../../../src/daemon/services/views.ts";
import { readVmView, type VmView, writeVmView } from "../../../../../src/transport/messages.generated.ts";
import { decode, encode, type Init } from "../../../../../src/transport/wire.ts";
import { create, StateLog, name, report, worker } from "../../../core/state-machine/state-log.ts";

function cluster(): StateLog {
  const log = StateLog.started(newestLevel);
  for (const [node, memoryMib] of Object.entries({ n1: 4_096, n2: 2_048, n3: 16 }))
    log.accept({ ...worker(node, { memoryMib, drivers: ["process", "qemu"] }), bridges: ["br0"] } as never);
  return log;
}

const sent = (view: Init<VmView>): VmView => decode(readVmView, encode(writeVmView, view));
const viewOf = ({ state }: StateLog, vm: string, isTyped = true) =>
  vmView(state, getVm(state, vm)!, "n1", { pid: 0 }, isTyped);

test("the placement and the end say the same as their JSON texts", () => {
  const log = cluster();
  log.accept(create("web"));
  expect(sent(viewOf(log, "web"))).toMatchObject({ ended: null, status: { start: true, move: null } });
  log.accept(report("web", "stopped", 1, { exit: { how: "exited", code: 0, signal: null } }));
  const { placed, placement, ended, status } = sent(viewOf(log, "web"));
  const [third, second] = (JSON.parse(placement) as { rejected: { reason: string }[] }).rejected;
  expect(placed).toEqual({
    strategy: "most-available",
    nodeId: "n1",
    freeMemoryMib: 3_840,
    preempts: [],
    rejected: [
      { nodeId: "n3", reason: third?.reason, reasonPhrase: "", freeMemoryMib: null },
      { nodeId: "n2", reason: second?.reason, reasonPhrase: "", freeMemoryMib: 1_792 },
    ],
  });
  expect(ended).toEqual({ how: "exited", code: 0, signal: "" });
  expect(status).toMatchObject({ start: null, observedGeneration: 1, createdIndex: log.index - 1 });
});

test("an interface in a network has only the fields that a request may have", () => {
  const log = cluster();
  const pool = { first: "10.0.0.100", last: "10.0.0.199" };
  const settings = { range: "10.0.0.0/24", bridge: "br0", pool, gateway: "10.0.0.1" };
  log.accept({ kind: "network-create", name: name("office"), ...settings } as never);
  log.accept(create("web", { driver: "qemu", nics: [{ network: "office" }] }));
  const { settings: asked, status } = sent(viewOf(log, "web"));
  expect(asked?.nics).toEqual([
    { network: "office", addresses: ["10.0.0.100/24"], bridge: "", vlan: 0, mac: "", gateways: [], dns: [] },
  ]);
  expect(status?.addresses).toEqual(["10.0.0.100"]);
});

test("viewers read no value of a variable, neither of this start nor of the next", () => {
  const log = cluster();
  log.accept(create("service/api", { run: { argv: ["serve"], env: ["TOKEN=first-secret"] }, cpus: 0 }));
  log.accept(report("service/api", "running", 1));
  const run = { argv: ["serve"], env: ["TOKEN=second-secret"] };
  log.accept({ kind: "vm-set", name: name("service/api"), settings: { run } });
  const view = viewOf(log, "service/api");
  expect(sent(view)).toMatchObject({ nextSettings: { run }, pendingSettings: ["program"] });
  const filtered = withoutSecrets(view);
  expect(sent(filtered).settings?.run?.env).toEqual([`TOKEN=${hidden}`]);
  expect(encode(writeVmView, filtered).toString("latin1")).not.toContain("secret");
});

test("the JSON of commands is the same with and without the typed fields", () => {
  const log = cluster();
  log.accept(create("web", { labels: ["app=web"] }));
  const json = vmJson(sent(viewOf(log, "web")));
  expect(json).toEqual(vmJson(sent(viewOf(log, "web", false))));
  expect(Object.keys(json).join(" ")).toBe(
    "name uuid driver cpus memoryMib diskMib image ownerId ownerName desired observed generation changedIndex doing movingTo advice labels start createdIndex observedGeneration troubles notInForce pid failure exit placement",
  );
});
