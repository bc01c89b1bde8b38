/** The processor that a guest gets, and the workers to which it can move with its memory. */

import { expect, test } from "vitest";
import { commonModel, getsHostModel } from "../../../../../../src/core/state-machine/decisions/vms/processor.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { mitigationLevel, processorLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import type { GuestMachine, WorkerQemu } from "../../../../../../src/core/state-machine/model/vms/qemu-record.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { digest } from "../../../../../../src/core/state-machine/state/state.ts";
import { modelOf } from "../../../../../../src/drivers/qemu/processor-model.ts";
import { qemuArguments } from "../../../../../../src/drivers/qemu/qemu-arguments.ts";
import { create, StateLog, name, report, spec, worker } from "../../state-log.ts";

const olderModels = ["x86-64-v3", "Westmere-v2", "qemu64-v1"];
const haswell: WorkerQemu = {
  version: "7.2.22",
  accelerator: "kvm",
  machines: ["microvm", "pc-q35-7.2"],
  uefiBytes: 2 ** 21,
  vendor: "GenuineIntel",
  processor: "Xeon E5-2680 v3",
  features: ["avx2", "lm"],
  models: ["Haswell-v4", ...olderModels],
};
const skylake: WorkerQemu = {
  ...haswell,
  processor: "Xeon Gold 6130",
  features: ["avx2", "avx512f", "lm"],
  models: ["Skylake-Server-v4", ...haswell.models],
};
const epyc: WorkerQemu = { ...haswell, vendor: "AuthenticAMD", processor: "EPYC", models: ["EPYC-v3", ...olderModels] };
const emulated: WorkerQemu = { ...haswell, accelerator: "tcg", models: ["qemu64-v1"] };

/** Returns a cluster with the workers n1, n2 … A later one has less memory, so it is a worse place. */
function clusterOf(...all: readonly (WorkerQemu | undefined)[]): StateLog {
  const log = StateLog.started(processorLevel);
  for (const [at, qemu] of all.entries()) {
    const register = worker(`n${at + 1}`, { drivers: ["qemu"], memoryMib: 2_000 - at });
    log.accept({ ...register, ...(qemu === undefined ? {} : { qemu }) } as Command);
  }
  return log;
}

function processorArgument(model: string, incoming: "none" | "memory" = "none"): string {
  const boot = { firmware: "bios", machine: "pc-q35-7.2" } as const;
  const uuid = "0b1c2d3e-4f50-4617-8293-a4b5c6d7e8f9";
  const argv = qemuArguments({ name: "db", uuid, accel: "kvm", cpus: 1, memoryMib: 64, boot, model, incoming });
  return argv[argv.indexOf("-cpu") + 1]!;
}

test("a VM of QEMU can ask for the processor of its worker", () => {
  const older = StateLog.started(processorLevel - 1);
  const log = StateLog.started(processorLevel);
  for (const it of [older, log]) it.accept(worker("n1", { drivers: ["qemu", "process"] }));
  expect(older.refuse(create("db", { driver: "qemu", cpu: "host" }))).toContain("cpu");
  expect(log.refuse(create("db", { cpu: "host" }))).toContain("cannot choose the processor");
  log.accept(create("db", { driver: "qemu", cpu: "host" }));
  expect(getVm(log.state, "db")?.spec.cpu).toBe("host");
});

test.each([
  ["alone", [], /^Skylake-Server-v4$/],
  ["beside an older processor", [skylake, haswell], /^Haswell-v4$/],
  ["beside one of another maker", [haswell, epyc], /^Haswell-v4$/],
  ["beside one that has only the generic model", [{ ...haswell, models: olderModels }], /^qemu64-v1,.*\+avx2,/],
  ["beside workers without KVM or without a record", [emulated, undefined], /^Skylake-Server-v4$/],
])("QEMU gets the best model that the workers have: %s", (_, others, argument) => {
  const { state } = clusterOf(skylake, ...others);
  expect(getsHostModel(state, spec("db"))).toBe(false);
  expect(processorArgument(commonModel(state, "n1", skylake))).toMatch(argument);
});

/** Zen 4 can run Intel's model with AVX-512, and QEMU 7.2 has none of AMD with it. */
const genoa: WorkerQemu = { ...epyc, models: ["Skylake-Server-v5", "EPYC-Milan-v1", ...olderModels] };

test.for<readonly [string, WorkerQemu, WorkerQemu?]>([
  ["EPYC-Milan-v1", genoa],
  ["x86-64-v3", genoa, { ...genoa, models: ["Skylake-Server-v5", ...olderModels] }],
  ["qemu64-v1", genoa, { ...genoa, models: ["Westmere-v2", "qemu64-v1"] }],
  ["Haswell-v4", { ...haswell, models: ["EPYC-v3", "Dhyana-v1", ...haswell.models] }],
  ["Dhyana-v1", { ...genoa, vendor: "HygonGenuine", models: ["EPYC-v3", "Dhyana-v1"] }],
  ["x86-64-v3", { ...genoa, vendor: "unknown" }],
  ["Skylake-Server-v5", { ...genoa, accelerator: "tcg" }],
])("with KVM, a guest gets a model of the processor's maker, or a generic one: %s", ([model, own, other = own]) => {
  expect(commonModel(clusterOf(own, other).state, "n1", own)).toBe(model);
});

test("a guest that runs with a model of another maker keeps it in a live migration", () => {
  const log = clusterOf(genoa, genoa);
  log.accept(migrateLive(log, { model: "Skylake-Server-v5" }));
  expect(getVm(log.state, "db")?.migration).toMatchObject({ model: "Skylake-Server-v5" });
});

test("a guest gets the processor of its worker on request, and while workers of earlier releases may be members", () => {
  expect(getsHostModel(clusterOf(skylake).state, spec("db", { cpu: "host" }))).toBe(true);
  expect(getsHostModel(StateLog.started(processorLevel - 1).state, spec("db"))).toBe(true);
  expect(processorArgument("host")).toBe("host,+x2apic");
});

test("a worker with another processor than its record has starts only what it can run", () => {
  expect(commonModel(clusterOf(skylake, skylake).state, "n1", haswell)).toBe("Haswell-v4");
});

test("the model of a process is read from its arguments, and a target insists on all of its features", () => {
  for (const model of ["host", "x86-64-v3", "qemu64-v1", "Haswell-v4", "Haswell-v4.pcid.md-clear", "x86-64-v3.ssbd"])
    for (const incoming of ["none", "memory"] as const) expect(modelOf(processorArgument(model, incoming))).toBe(model);
  expect(modelOf("max")).toBe("host");
  expect(processorArgument("Haswell-v4", "memory")).toBe("Haswell-v4,enforce");
  expect(() => processorArgument("max,+vmx")).toThrow("processor model");
});

test("a report changes only the QEMU of a worker, and a registration without one keeps it", () => {
  const log = clusterOf(undefined);
  const before = log.state.workers.get("n1");
  const command = { kind: "worker-report", node: "n1", qemu: skylake } as const;
  expect([log.accept(command), log.accept(command)]).toEqual([{ changed: true }, { changed: false }]);
  expect(log.state.workers.get("n1")).toEqual({ ...before, qemu: skylake });
  expect(digest(StateLog.restarted(log).state)).toBe(digest(log.state));
  log.accept(worker("n1", { drivers: ["qemu"] }));
  expect(log.state.workers.get("n1")?.qemu).toEqual(skylake);
  log.accept(worker("n1", { drivers: ["process"] }));
  expect(log.state.workers.get("n1")?.qemu).toBeUndefined();
  expect(log.refuse({ ...command, node: "n9" })).toMatch(/^NOT_FOUND/);
  expect(log.refuse({ ...command, qemu: { ...skylake, models: ["a,b"] } })).toMatch(/^INVALID_ARGUMENT/);
  expect(StateLog.started(processorLevel - 1).refuse(command)).toContain("unknown kind");
});

test("a VM is not placed on a worker whose QEMU lacks its machine", () => {
  const log = clusterOf({ ...haswell, version: "6.2.0", machines: ["microvm", "pc-q35-6.2"] }, haswell);
  const pc = { driver: "qemu", diskMib: 10, boot: { firmware: "bios", machine: "pc-q35-7.2" } } as const;
  expect(log.refuse(create("db", { ...pc, node: "n1" }))).toContain("QEMU 6.2.0, which lacks the machine pc-q35-7.2");
  expect(log.accept(create("db", pc))).toMatchObject({ node: "n2" });
});

/** Starts a VM on n1, and returns the command that moves it with its memory. */
function migrateLive(log: StateLog, has: Partial<GuestMachine>): Extract<Command, { kind: "vm-carry" }> {
  log.accept(create("db", { driver: "qemu", node: "n1" }));
  log.accept(report("db", "running", 1));
  const usual = { version: "7.2.22", accelerator: "kvm", machine: "pc-q35-7.2", model: "Haswell-v4" } as const;
  return { kind: "vm-carry", name: name("db"), disk: true, guest: { ...usual, uefiBytes: 0, ...has, generation: 1 } };
}

type Move = readonly [guest: Partial<GuestMachine>, source: WorkerQemu | undefined, target: WorkerQemu | undefined];

test.each<readonly [string, ...Move]>([
  ["runs guests without KVM", {}, haswell, emulated],
  ["lacks the machine pc-q35-7.2", {}, haswell, { ...haswell, version: "14.0.0", machines: ["microvm"] }],
  ["machine microvm differs between releases", { machine: "microvm" }, haswell, { ...haswell, version: "10.0.2" }],
  ["moves no guest to an older release", { version: "10.0.2" }, haswell, haswell],
  ["moves no guest to an older release", { version: "7.3.0" }, haswell, haswell],
  [
    "UEFI of 4096 KiB, and the guest has one of 2048",
    { uefiBytes: 2 ** 21 },
    haswell,
    { ...haswell, uefiBytes: 2 ** 22 },
  ],
  ["has no firmware for UEFI", { uefiBytes: 2 ** 21 }, haswell, { ...haswell, uefiBytes: 0 }],
  ["has a processor of AuthenticAMD", { model: "x86-64-v3" }, haswell, epyc],
  ["lacks the processor model Skylake-Server-v4", { model: "Skylake-Server-v4" }, skylake, haswell],
  ["has the processor Xeon Gold 6130, not Xeon E5-2680 v3", { model: "host" }, haswell, skylake],
  ["lacks the processor features avx512f", { model: "host" }, skylake, { ...skylake, features: haswell.features }],
])("a live migration does not begin: %s", (why, guest, source, target) => {
  const log = clusterOf(source, target);
  const command = migrateLive(log, guest);
  for (const asked of [command, { ...command, to: "n2" }]) {
    const refusal = log.refuse(asked);
    expect(refusal).toMatch(/^WRONG_STATE VM db cannot move with its memory: worker n2 .*without --live/);
    expect(refusal).toContain(why);
  }
  expect(getVm(log.state, "db")?.migration).toBeUndefined();
  log.accept({ kind: "vm-migrate", name: name("db"), to: "n2" });
});

test.each<readonly [string, ...Move]>([
  ["to an older processor that has the model", {}, skylake, haswell],
  ["with firmware of the same size", { uefiBytes: 2 ** 21 }, haswell, haswell],
  ["to a newer release", {}, haswell, { ...haswell, version: "10.0.2" }],
  ["to an earlier correction of the release", { machine: "microvm" }, haswell, { ...haswell, version: "7.2.5" }],
  ["with the processor of its worker to an equal one", { model: "host" }, skylake, skylake],
  ["from a worker without a record", { model: "host" }, undefined, haswell],
  ["to a worker without a record", { model: "host" }, haswell, undefined],
])("a guest moves with its model %s", (_, guest, source, target) => {
  const log = clusterOf(source, target);
  log.accept(migrateLive(log, guest));
  expect(getVm(log.state, "db")?.migration).toMatchObject({ to: "n2", model: guest.model ?? "Haswell-v4" });
});

test("without a named target, a guest moves to the best worker that can continue it", () => {
  const log = clusterOf(skylake, haswell, skylake);
  log.accept(migrateLive(log, { model: "Skylake-Server-v4" }));
  expect(getVm(log.state, "db")?.migration?.to).toBe("n3");
});

test("a guest does not move if its machine is not known, or was seen before a restart", () => {
  const log = clusterOf(haswell, haswell);
  const command = migrateLive(log, {});
  expect(log.refuse({ ...command, guest: null })).toContain("worker n1 has not said which machine");
  log.accept({ kind: "vm-restart", name: name("db"), force: false });
  log.accept(report("db", "running", 2));
  expect(log.refuse(command)).toContain("worker n1 has not said which machine");
});

const having = (qemu: WorkerQemu, ...more: readonly string[]) => ({ ...qemu, features: [...qemu.features, ...more] });
const patched = having(haswell, "pcid", "spec-ctrl", "stibp", "ssbd", "md-clear", "ibpb");

test.each([
  ["Haswell-v4,+pcid,+spec-ctrl,+stibp,+ssbd,+md-clear", patched, [patched, epyc, emulated]],
  ["Haswell-v4,+pcid", patched, [having(haswell, "pcid")]],
  ["EPYC-v3,+ibpb,+virt-ssbd", having(epyc, "ibpb", "virt-ssbd", "pcid"), [patched]],
  ["qemu64-v1", having(emulated, "pcid"), []],
])("with KVM, a guest gets the mitigations that all workers of its maker have: %s", (argument, own, others) => {
  const log = clusterOf(own, ...others);
  expect(commonModel(log.state, "n1", own)).toBe(argument.split(",")[0]);
  log.accept({ kind: "cluster-level", level: mitigationLevel });
  expect(processorArgument(commonModel(log.state, "n1", own))).toBe(argument);
});

test("a guest with mitigations moves only to a worker that has them", () => {
  const log = clusterOf(patched, having(haswell, "pcid"), patched);
  log.accept({ kind: "cluster-level", level: mitigationLevel });
  const model = "Haswell-v4.pcid.md-clear";
  const command = migrateLive(log, { model });
  expect(log.refuse({ ...command, to: "n2" })).toContain("lacks the processor model Haswell-v4.pcid.md-clear");
  log.accept(command);
  expect(getVm(log.state, "db")?.migration).toMatchObject({ to: "n3", model });
});
