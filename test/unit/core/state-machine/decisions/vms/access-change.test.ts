/** Which changes of its access a running guest gets at once, and when they count as in force (row V1). */

import { expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import type { SpecPatch, VmSpec } from "../../../../../../src/core/state-machine/model/records.ts";
import { verdictOn } from "../../../../../../src/core/state-machine/model/vms/not-in-force.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { notInForceIn } from "../../../../../../src/daemon/services/views.ts";
import { awaitAccess } from "../../../../../../src/daemon/services/vms/access-wait.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

const port = (number: number) => ({ protocol: "tcp", address: "127.0.0.1", port: number, guestPort: 80 }) as const;
const on = (...bridges: string[]) => ({ nics: bridges.map((bridge) => ({ bridge })) });

function running(spec: Partial<VmSpec>, level = newestLevel) {
  const log = StateLog.started(level);
  log.accept({ ...worker("n1", { drivers: ["qemu"] }), bridges: ["a", "b", "c"] } as Command);
  log.accept(create("web", { node: "n1", driver: "qemu", ...spec }));
  log.accept(report("web", "running", 1));
  const vm = () => getVm(log.state, "web")!;
  const set = (settings: SpecPatch) => (log.accept({ kind: "vm-set", name: name("web"), settings }), vm());
  const confirm = (index = vm().unconfirmed!.index) =>
    log.accept({ kind: "access-report", name: name("web"), uuid: uuidFor("web"), node: "n1", index });
  const open = () => notInForceIn(vm()).map(({ setting, why }) => `${setting} ${why}`);
  return { log, vm, set, confirm, open };
}

test("ports change at once, and are in force when the worker has confirmed the latest change", () => {
  const { log, vm, set, confirm, open } = running({ publish: [port(8080)] });
  const first = set({ publish: [port(8081)] }).unconfirmed!.index;
  expect([vm().spec.publish, vm().next, open()]).toEqual([[port(8081)], undefined, ["publish unconfirmed"]]);
  expect(verdictOn("web", notInForceIn(vm())).error).toMatchObject({ code: "NOT_IN_FORCE", exit: 5 });
  set({ publish: null });
  confirm(first);
  expect(notInForceIn(getVm(StateLog.restarted(log).state, "web")!)).toHaveLength(1);
  confirm();
  expect(open()).toEqual([]);
});

test("a port that the process cannot open waits, and the removal beside it does not", () => {
  const { set, confirm, open } = running({ publish: [port(8080)] });
  expect(set({ publish: [port(80)] }).spec.publish).toBeUndefined();
  confirm();
  expect(open()).toEqual(["publish next-start"]);
});

test("a health check ends with its port", () => {
  const health = { probe: { kind: "tcp", port: 80 }, intervalMs: 1_000, timeoutMs: 1_000, threshold: 1 } as const;
  const { set } = running({ publish: [port(8080)], health });
  expect(set({ publish: [port(80)] })).toMatchObject({ next: { settings: { health } } });
  expect(set({ description: "shop" }).spec.health).toBeUndefined();
});

test.each([
  ["the first of two is removed", on("b"), [0]],
  ["the last is removed", on("a"), [1]],
  ["one is replaced", on("c", "b"), undefined],
  ["one is added", on("a", "b", "c"), undefined],
  ["the VM is offline", { nics: null, offline: true }, [0, 1]],
] as const)("if %s, these links go down: %j", (_, patch, unplugged) => {
  const { set, open } = running(on("a", "b"));
  expect(set(patch as SpecPatch).next?.unplugged).toEqual(unplugged);
  expect(open().some((item) => item.endsWith("unconfirmed"))).toBe(unplugged !== undefined);
});

test("a link returns with its interface, but not with a replacement", () => {
  const { set, confirm, open } = running(on("a"));
  set({ nics: null, offline: true });
  expect(set({ ...on("c"), offline: null }).next?.unplugged).toEqual([0]);
  confirm();
  expect([set(on("a")).next, open()]).toEqual([undefined, ["network unconfirmed"]]);
});

test("a stopped VM has each change at once", () => {
  const { log, set, open } = running({ publish: [port(8080)] });
  set({ publish: null });
  log.accept({ kind: "vm-stop", name: name("web"), force: true });
  log.accept(report("web", "stopped", 2));
  expect(open()).toEqual([]);
});

test("at level 9, a removal is no success; it goes on waiting after the raise", async () => {
  const { log, vm, set, open } = running({ publish: [port(8080)] }, 9);
  const before = vm();
  const parts = { groupMember: { state: log.state } } as Parameters<typeof awaitAccess>[0];
  const listed = await awaitAccess(parts, before, set({ publish: null }), false, 0);
  expect(verdictOn("web", listed).error?.message).toContain("publish; below level 10");
  log.accept({ kind: "cluster-level", level: 10 });
  expect([set({ description: "shop" }).spec.publish, open()]).toEqual([[port(8080)], ["publish next-start"]]);
});
