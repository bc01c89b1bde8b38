/** What a real QEMU says about itself. */

import { expect, test } from "vitest";
import { isWorkerQemu } from "../../../../src/machine/model/qemu-record.ts";
import { describeQemu } from "../../../../src/vm/qemu/qemu-description.ts";
import { missingForQemu } from "../../../e2e/qemu-here.ts";

const reason = missingForQemu();

test.skipIf(reason !== null)(
  `QEMU lists its machines and models${reason === null ? "" : `: skipped, ${reason}`}`,
  async () => {
    const qemu = await describeQemu("qemu-system-x86_64", "tcg");
    expect(isWorkerQemu(qemu)).toBeNull();
    expect(qemu.machines).toContain("microvm");
    const ranks = ["Westmere-v1", "Nehalem-v1", "qemu64-v1"].map((model) => qemu.models.indexOf(model));
    expect(ranks).not.toContain(-1);
    expect(ranks).toEqual(ranks.toSorted((one, other) => one - other));
    // These have no version, no 64 bits, and features that QEMU does not emulate.
    for (const model of ["Westmere", "qemu32-v1", "Skylake-Server-v1"]) expect(qemu.models).not.toContain(model);
  },
);

test.each(["/no/such/qemu", "false"])("the program %s is no QEMU", async (program) => {
  await expect(describeQemu(program, "tcg")).rejects.toMatchObject({ code: "DRIVER_UNAVAILABLE" });
});
