/** An interface keeps its MAC address and its place on the bus when others come or go. */

import { expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { nicSlotLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import type { Nic, SpecPatch } from "../../../../../../src/core/state-machine/model/records.ts";
import { guestNics } from "../../../../../../src/core/state-machine/model/vms/guest-identity.ts";
import { withNextSettings } from "../../../../../../src/core/state-machine/model/vms/vm-size.ts";
import { qemuArguments } from "../../../../../../src/drivers/qemu/qemu-arguments.ts";
import { create, StateLog, name, report, worker } from "../../state-log.ts";

const uuid = "00000000-0000-4000-8000-000000abcdef";
const on = (bridges: string): Nic[] => [...bridges].map((bridge) => ({ bridge }));

function vmOn(nics: readonly Nic[], start = false, level = nicSlotLevel) {
  const log = StateLog.started(level);
  log.accept({ ...worker("n1", { drivers: ["qemu"] }), bridges: [..."abcd"] } as Command);
  log.accept(create("web", { driver: "qemu", nics, uuid, start }));
  if (start) log.accept(report("web", "running", 1, { uuid }));
  const vm = () => log.state.vms.get("web")!;
  /** Returns the digit of each MAC address that depends on the interface. */
  const digits = (spec = withNextSettings(vm()).spec) =>
    guestNics(spec, uuid)
      .map(({ mac }) => mac[7])
      .join("");
  const set = (settings: SpecPatch) => (log.accept({ kind: "vm-set", name: name("web"), settings }), digits());
  return { vm, set, digits };
}

test.each([
  ["abc", "bc", "12"],
  ["abc", "ac", "02"],
  ["ab", "ba", "10"],
  ["ab", "cab", "201"],
  ["ab", "bc", "12"],
  ["ab", "cb", "01"],
  ["a", "b", "0"],
])("from the bridges %s to %s, the slots are %s", (from, to, slots) => {
  expect(vmOn(on(from)).set({ nics: on(to) })).toBe(slots);
});

test("two interfaces on one bridge differ by their addresses, and other changes keep the slots", () => {
  const [first, second] = ["10.0.0.5/24", "10.0.0.6/24"].map((address) => ({ bridge: "a", addresses: [address] }));
  const { set } = vmOn([first!, second!]);
  expect(set({ nics: [{ ...second, gateways: ["10.0.0.1"] }] })).toBe("1");
  expect(set({ nics: null, network: { bridge: "a" } })).toBe("1");
  expect(set({ priority: 2 })).toBe("1");
});

test("a running process keeps its slots, and a removal can be taken back", () => {
  const { vm, set, digits } = vmOn(on("ab"), true);
  expect([set({ nics: on("b") }), digits(vm().spec)]).toEqual(["1", "01"]);
  expect([set({ nics: on("ab") }), vm().next]).toEqual(["01", undefined]);
});

test("below its level, the position counts", () => {
  expect(vmOn(on("ab"), false, nicSlotLevel - 1).set({ nics: on("b") })).toBe("0");
});

test("the devices of QEMU keep their order and their number before an interface", () => {
  const devices = (nics: readonly { mac: string; slot?: number }[]) => {
    const kernel = { kernel: "/k", initrd: "/i", kernelArguments: [] };
    const words = qemuArguments({ name: "web", uuid, accel: "tcg", cpus: 1, memoryMib: 128, ...kernel, nics });
    return words.filter((_, at) => words[at - 1] === "-device").findIndex((word) => word.includes("mac=52:54:01"));
  };
  const [first, second] = ["52:54:00:00:00:01", "52:54:01:00:00:01"].map((mac, slot) => ({ mac, slot }));
  const place = devices([{ mac: first!.mac }, { mac: second!.mac }]);
  expect([place > 0, devices([second!]), devices([second!, first!])]).toEqual([true, place, place]);
});
