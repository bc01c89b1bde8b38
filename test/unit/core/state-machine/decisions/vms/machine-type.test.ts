/** The machine type of a VM, and what else the QEMU of a worker may lack for it. */

import { expect, test } from "vitest";
import type { VmSpec } from "../../../../../../src/core/state-machine/model/records.ts";
import { machineTypeLevel, type WorkerQemu } from "../../../../../../src/core/state-machine/model/vms/qemu-record.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { digest } from "../../../../../../src/core/state-machine/state/state.ts";
import { qemuWarnings } from "../../../../../../src/daemon/services/vms/qemu-warnings.ts";
import { create, StateLog, name, report, worker } from "../../state-log.ts";

const usual: WorkerQemu = {
  version: "10.0.0",
  accelerator: "kvm",
  machines: ["microvm", "pc-q35-10.0", "pc-q35-7.2", "pc-q35-9.2"],
  uefiBytes: 0,
  vendor: "v",
  processor: "p",
  models: ["qemu64-v1"],
  features: ["lm"],
};
const deprecating = { machines: [...usual.machines, "pc-q35-11.1"], deprecatedMachines: ["pc-q35-7.2"] };
const lacking = { machines: ["microvm", "pc-q35-10.0", "pc-q35-13.0", "pc-q35-9.2"] };
const pc = { driver: "qemu", diskMib: 10, boot: { firmware: "bios", machine: "pc-q35-7.2" } } as const;

function clusterOf(qemus: readonly Partial<WorkerQemu>[], level = machineTypeLevel): StateLog {
  const log = StateLog.started(level);
  for (const [at, qemu] of qemus.entries()) {
    const register = worker(`n${at + 1}`, { drivers: ["qemu"], diskMib: 999, memoryMib: 2_000 - at });
    log.accept({ ...register, qemu: { ...usual, ...qemu } } as never);
  }
  return log;
}

const change = (settings: Partial<VmSpec>) => ({ kind: "vm-set", name: name("db"), settings }) as const;
const warningsIn = ({ state }: StateLog) => qemuWarnings(state, getVm(state, "db")!);

test("the type changes with the next start, and only to one that the worker has", () => {
  const log = clusterOf([{}]);
  log.accept(create("db", pc));
  log.accept(report("db", "running", 1));
  expect(log.refuse(change({ machineType: "pc-q35-11.1" }))).toContain("lacks the machine pc-q35-11.1");
  expect(log.refuse(change({ machineType: "q35,accel=tcg" }))).toContain("must be a machine type");
  log.accept(change({ machineType: "pc-q35-10.0" }));
  expect(getVm(log.state, "db")?.spec).not.toHaveProperty("machineType");
  log.accept({ kind: "vm-restart", name: name("db"), force: false });
  log.accept(report("db", "stopped", 2));
  expect(getVm(log.state, "db")?.spec).toMatchObject({ machineType: "pc-q35-10.0", boot: pc.boot });
  expect(log.refuse(create("small", { driver: "qemu", machineType: "pc-q35-10.0" }))).toContain("boots from a disk");
});

test("the setting lets a VM run on a worker that lacks the type of its image", () => {
  const log = clusterOf([lacking]);
  expect(log.refuse(create("db", pc))).toContain("lacks the machine pc-q35-7.2");
  log.accept(create("db", { ...pc, machineType: "pc-q35-13.0" }));
});

test("a former level takes neither the setting nor the new fields of a worker", () => {
  const log = clusterOf([{}], machineTypeLevel - 1);
  expect(log.refuse(create("db", { ...pc, machineType: "pc-q35-10.0" }))).toContain("machineType");
  for (const fields of [deprecating, { lacksForReplicas: ["oob"] as const }])
    expect(log.refuse({ kind: "worker-report", node: "n1", qemu: { ...usual, ...fields } })).toMatch(/^INVALID_ARG/);
});

test("the status warns as soon as the worker reports a QEMU that deprecates the type", () => {
  const log = clusterOf([{}]);
  log.accept(create("db", pc));
  expect(warningsIn(log)).toEqual([]);
  log.accept({ kind: "worker-report", node: "n1", qemu: { ...usual, ...deprecating } });
  expect(warningsIn(log)).toEqual([expect.stringContaining("deprecate")]);
});

test("the status names the setting if a worker deprecates or lacks the type, until it is changed", () => {
  const log = clusterOf([{}, deprecating, lacking]);
  expect(digest(StateLog.restarted(log).state)).toBe(digest(log.state));
  log.accept(create("db", pc));
  log.accept(report("db", "running", 1));
  expect(warningsIn(log)).toEqual([
    "the machine type pc-q35-7.2 is missing on n3, and deprecated on n2; change it with `blixard vm set db --machine-type pc-q35-10.0`",
  ]);
  log.accept(change({ machineType: "pc-q35-10.0" }));
  expect(warningsIn(log)).toEqual([]);
});

test("the status advises no type that a worker lacks", () => {
  const log = clusterOf([{ machines: ["pc-q35-7.2"] }, deprecating]);
  log.accept(create("db", pc));
  expect(warningsIn(log)).toEqual([expect.stringMatching(/when all workers have a newer one, .*--machine-type TYPE/)]);
});

test("a worker whose QEMU has no microVMs gets none", () => {
  const microVm = create("db", { driver: "qemu" });
  expect(clusterOf([{ machines: ["pc-q35-7.2"] }]).refuse(microVm)).toContain("lacks the machine microvm");
  clusterOf([{ machines: ["pc-q35-7.2"] }], machineTypeLevel - 1).accept(microVm);
});

test("a worker whose QEMU cannot write a replica gets no VM with one, and says what it lacks", () => {
  const log = clusterOf([{ lacksForReplicas: ["quorum", "oob"] }, {}, {}]);
  const lack = "has a QEMU without the block driver quorum and the QMP capability oob";
  expect(log.refuse(create("two", { ...pc, replicas: 2, node: "n1" }))).toContain(lack);
  expect(log.accept(create("two", { ...pc, replicas: 2 }))).toMatchObject({ node: "n2" });
  log.accept(create("db", { ...pc, node: "n1" }));
  expect(log.refuse(change({ replicas: 2 }))).toContain(lack);
});

test("a VM whose worker loses what a replica needs still starts there, and its status says so", () => {
  const log = clusterOf([{}, {}]);
  log.accept(create("db", { ...pc, replicas: 2, node: "n1" }));
  log.accept({ kind: "vm-stop", name: name("db"), force: false });
  log.accept(report("db", "stopped", 2));
  log.accept({ kind: "worker-report", node: "n1", qemu: { ...usual, lacksForReplicas: ["oob"] } });
  log.accept({ kind: "vm-start", name: name("db") });
  expect(getVm(log.state, "db")).toMatchObject({ owner: "n1", desired: "running" });
  expect(warningsIn(log)).toEqual([expect.stringContaining("worker n1 has a QEMU without the QMP capability oob")]);
});
