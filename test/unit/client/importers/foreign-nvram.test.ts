/** An imported VM brings its UEFI variables, its TPM, its bus and its network model along (row X9). */

import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { latestTpmRecord, nvramOffsets, tpmBytes, variablesBytes } from "../../../../src/base/nvram-format.ts";
import { readForeignVm } from "../../../../src/client/importers/foreign-description.ts";
import { withForeign } from "../../../../src/client/importers/foreign-import.ts";
import type { Mapped } from "../../../../src/client/importers/foreign-spec.ts";
import { fileDevice } from "../../../../src/drivers/disks/volumes/block-device.ts";
import { firmwareFiles, prepareVariables } from "../../../../src/drivers/disks/volumes/uefi-variables.ts";
import { skipWithout } from "../../../optional-programs.ts";
import { bootDisk } from "../../../system/support/boot-disk.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-foreign-nvram-"));
afterAll(() => rmSync(scratch, { recursive: true }));
const small = "/usr/share/OVMF/OVMF_VARS.ms.fd";

const description = `bios: ovmf
efidisk0: local-lvm:vm-7-disk-0,efitype=4m,pre-enrolled-keys=1,size=4M
tpmstate0: local-lvm:vm-7-disk-2,size=4M,version=v2.0
sata0: local-lvm:vm-7-disk-1,size=1M
net0: e1000e=BC:24:11:0A:0B:0C,bridge=vmbr0
ostype: win11
`;

async function imported(files: Readonly<Record<string, string>>): Promise<Mapped & { nvram: Buffer }> {
  const path = join(scratch, "7.conf");
  writeFileSync(path, description);
  writeFileSync(join(scratch, "vm-7-disk-1.raw"), bootDisk("windows"));
  const options = { files: new Map(Object.entries(files)), networks: new Map(), address: true };
  let result: Mapped & { nvram: Buffer };
  await withForeign((await readForeignVm(path))!, path, options, async (mapped, [first]) => {
    result = { ...mapped, nvram: first!.data! };
  });
  return result!;
}

test("Windows keeps its devices, and the files that are missing are named", async () => {
  const { spec, omitted } = await imported({});
  expect(spec).toMatchObject({ firmware: "secure", tpm: true, diskBus: "sata", nicModel: "e1000e" });
  expect(spec).toMatchObject({ hyperv: true, clock: "local", nvram: { offsetMib: 0 }, disks: [{ offsetMib: 4 }] });
  expect(omitted.flatMap(({ why }) => /--disk (\w+)=FILE/.exec(why)?.[1] ?? [])).toEqual(["efidisk0", "tpmstate0"]);
});

test("a file with other content is refused", async () => {
  const other = join(scratch, "other");
  writeFileSync(other, Buffer.alloc(4_096, 7));
  await expect(imported({ efidisk0: other })).rejects.toThrow(/the file for efidisk0, has no variables/);
  await expect(imported({ tpmstate0: other })).rejects.toThrow(/the file for tpmstate0, has no unencrypted state/);
});

test("the variables come from a qcow2 file", async (context) => {
  skipWithout(context, "qemu-img");
  const { variables } = firmwareFiles.secure;
  if (!existsSync(variables)) context.skip("ovmf is not installed");
  const packed = join(scratch, "efi.qcow2");
  execFileSync("qemu-img", ["convert", "-f", "raw", "-O", "qcow2", variables, packed]);
  const { nvram } = await imported({ efidisk0: packed });
  expect(nvram.subarray(nvramOffsets.secure).subarray(0, variablesBytes).equals(readFileSync(variables))).toBe(true);
});

test("the worker converts variables of the 2 MiB firmware", async ({ skip }) => {
  if (!existsSync(small)) skip("the 2 MiB firmware of ovmf is not installed");
  const variables = readFileSync(small);
  const at = variables.indexOf(Buffer.from("KEK", "utf16le"));
  variables.write("OWN", at, "utf16le");
  writeFileSync(join(scratch, "small.fd"), variables);
  const { spec, nvram } = await imported({ efidisk0: join(scratch, "small.fd") });
  writeFileSync(join(scratch, "disk.raw"), nvram);
  const file = await open(join(scratch, "disk.raw"), "r+");
  await prepareVariables(fileDevice(file), spec).finally(() => file.close());
  const store = readFileSync(join(scratch, "disk.raw")).subarray(nvramOffsets.secure);
  expect(store.subarray(0, 100)).toEqual(readFileSync(firmwareFiles.secure.variables).subarray(0, 100));
  expect(store.subarray(100, 50_000).equals(variables.subarray(100, 50_000))).toBe(true);
});

test.for(["file", "dir"])("the state of a real swtpm comes from its backend %s", async (backend, context) => {
  skipWithout(context, "swtpm", "swtpm_setup");
  const directory = mkdtempSync(join(scratch, "tpm-"));
  const path = join(directory, "tpm2-00.permall");
  const state = backend === "file" ? `file://${path}` : directory;
  execFileSync("swtpm_setup", ["--tpm2", "--tpmstate", state], { stdio: "ignore" });
  const { nvram } = await imported({ tpmstate0: path });
  const record = latestTpmRecord(nvram.subarray(nvramOffsets.tpm).subarray(0, tpmBytes))!;
  expect(record.state.length).toBeGreaterThan(1_000);
  expect(readFileSync(path).includes(record.state)).toBe(true);
  // swtpm accepts it as the state of a TPM, and can change it.
  const again = mkdtempSync(join(scratch, "again-"));
  writeFileSync(join(again, "tpm2-00.permall"), record.state);
  execFileSync("swtpm_setup", ["--tpm2", "--tpmstate", again, "--reconfigure", "--pcr-banks", "sha1"], {
    stdio: "ignore",
  });
});
