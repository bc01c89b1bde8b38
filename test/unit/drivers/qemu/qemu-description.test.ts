/** What a real QEMU says about itself. */

import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { isWorkerQemu } from "../../../../src/core/state-machine/model/vms/qemu-record.ts";
import { describeQemu } from "../../../../src/drivers/qemu/qemu-description.ts";
import { qemuDescriber } from "../../../../src/drivers/qemu/qemu-driver.ts";
import { missingForQemu } from "../../../system/support/qemu-here.ts";

const reason = missingForQemu();

test.skipIf(reason !== null)(
  `QEMU lists its machines and models${reason === null ? "" : `: skipped, ${reason}`}`,
  async () => {
    const qemu = await describeQemu("qemu-system-x86_64", "tcg");
    expect(isWorkerQemu(qemu)).toBeNull();
    expect(qemu.machines).toContain("microvm");
    expect(qemu.lacksForReplicas).toBeUndefined();
    const ranks = ["Westmere-v1", "Nehalem-v1", "qemu64-v1"].map((model) => qemu.models.indexOf(model));
    expect(ranks).not.toContain(-1);
    expect(ranks).toEqual(ranks.toSorted((one, other) => one - other));
    // These have no version, no 64 bits, and features that QEMU does not emulate.
    for (const model of ["Westmere", "qemu32-v1", "Skylake-Server-v1"]) expect(qemu.models).not.toContain(model);
  },
);

/** Returns a QEMU that calls only these models usable, as it would under KVM on some processor. */
function qemuWithModels(usable: readonly string[]): string {
  const directory = mkdtempSync(join(tmpdir(), "blixard-qemu-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const filter = `require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
    const isUsable = (model) => ${JSON.stringify(usable)}.includes(model.name);
    const mark = (_, it) => (it?.["unavailable-features"] ? { ...it, "unavailable-features": isUsable(it) ? [] : ["x"] } : it);
    console.log(JSON.stringify(JSON.parse(line, mark)));
  });`;
  writeFileSync(join(directory, "filter.cjs"), filter);
  const script = `#!/bin/bash\nexec qemu-system-x86_64 "\${@/#kvm/tcg}" < <(exec sed -u 's/"host"/"max"/') > >(exec '${process.execPath}' '${directory}/filter.cjs')\n`;
  writeFileSync(join(directory, "qemu"), script, { mode: 0o755 });
  return join(directory, "qemu");
}

test.skipIf(reason !== null)("a model with AVX beats one without, however many features that has", async () => {
  const bestFirst = [
    "Skylake-Server-v4",
    "Skylake-Client-v4",
    "Haswell-v4",
    "x86-64-v3",
    "IvyBridge-v2",
    "SandyBridge-v1",
    "Snowridge-v4",
    "Denverton-v3",
    "Westmere-v1",
    "qemu64-v1",
  ];
  // A guest that runs with one of them can still migrate here, because none has left the list.
  expect((await describeQemu(qemuWithModels(bestFirst), "tcg")).models).toEqual(bestFirst);
});

test.skipIf(reason !== null)("with KVM, the models of another maker come last, but stay in the list", async () => {
  const { vendor, models } = await describeQemu(qemuWithModels(["Skylake-Server-v4", "EPYC-v3", "qemu64-v1"]), "kvm");
  const [own, foreign] =
    vendor === "AuthenticAMD" ? ["EPYC-v3", "Skylake-Server-v4"] : ["Skylake-Server-v4", "EPYC-v3"];
  expect(models).toEqual([own, "x86-64-v3", "qemu64-v1", foreign]);
});

test.skipIf(reason !== null)("a QEMU without the driver quorum is described as such", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-qemu-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const script = `#!/bin/bash\nexec qemu-system-x86_64 "$@" < <(exec sed -u s/quorum/absent/)\n`;
  writeFileSync(join(directory, "qemu"), script, { mode: 0o755 });
  expect((await describeQemu(join(directory, "qemu"), "tcg")).lacksForReplicas).toEqual(["quorum"]);
});

test.each(["/no/such/qemu", "false"])("the program %s is no QEMU", async (program) => {
  await expect(describeQemu(program, "tcg")).rejects.toMatchObject({ code: "DRIVER_UNAVAILABLE" });
});

test.skipIf(reason !== null)("QEMU is asked once, and again when its program is replaced", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-qemu-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const qemu = join(directory, "qemu");
  const install = (line: string): void => {
    writeFileSync(`${qemu}.new`, `#!/bin/sh\n${line}\n`, { mode: 0o755 });
    renameSync(`${qemu}.new`, qemu);
  };
  const describe = qemuDescriber({ qemu });
  install('exec qemu-system-x86_64 "$@"');
  expect(await describe()).toBe(await describe());
  install("exit 1");
  await expect(describe()).rejects.toMatchObject({ code: "DRIVER_UNAVAILABLE" });
});
