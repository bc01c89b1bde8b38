/** `vm import` compares the files of disks with their description (row D6). */

import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { readForeignVm } from "../../../../src/client/importers/foreign-description.ts";
import { withForeign } from "../../../../src/client/importers/foreign-import.ts";
import { ovfVm } from "../../../../src/client/importers/ovf-envelope.ts";
import { proxmoxVm } from "../../../../src/client/importers/proxmox-conf.ts";
import { readXml } from "../../../../src/client/importers/xml-file.ts";
import { skipWithout } from "../../../optional-programs.ts";
import { bootDisk } from "../../../system/support/boot-disk.ts";
import { seed } from "../../../seeds.ts";

const mib = 2 ** 20;
let scratch = "";
beforeEach(() => {
  scratch = fs.mkdtempSync(join(tmpdir(), "blixard-match-"));
  write("system.raw", bootDisk("system", 4 * mib));
});
afterEach(() => fs.rmSync(scratch, { recursive: true }));

function write(name: string, content: string | Buffer): string {
  fs.writeFileSync(join(scratch, name), content);
  return join(scratch, name);
}

function qcow2(name: string, size: string): string {
  execFileSync("qemu-img", ["create", "-q", "-f", "qcow2", join(scratch, name), size]);
  return join(scratch, name);
}

/** Returns the size in MiB and the first bytes of the last disk, and the warnings. */
async function lastDisk(text: string, given: Readonly<Record<string, string>> = {}) {
  const description = write("description", text);
  const options = { files: new Map(Object.entries(given)), networks: new Map(), address: true };
  let found = { mib: 0, start: "", notes: "" };
  await withForeign((await readForeignVm(description))!, description, options, async (_, disks) => {
    const { path, bytes, notes } = disks.at(-1)!;
    const start = path === null ? "" : fs.readFileSync(path).toString("latin1", 0, 3);
    found = { mib: bytes / mib, start, notes: notes.join("; ") };
  });
  return found;
}

const proxmox = (second: string): string => `name: a\nscsi0: fast:system,size=4M\nscsi1: ${second}\n`;

function libvirt(format: string, file: string): string {
  const disk = (type: string, source: string, device: string): string =>
    `<disk><driver type='${type}'/><source file='${source}'/><target dev='${device}'/></disk>`;
  const disks = disk("raw", "system.raw", "vda") + disk(format, file, "vdb");
  return `<domain><name>a</name><memory>524288</memory><devices>${disks}</devices></domain>`;
}

test("one file never becomes two disks", async () => {
  await expect(lastDisk(proxmox("slow:system,size=4M"))).rejects.toThrow(
    "only one of the disks scsi0 (fast:system) and scsi1 (slow:system)",
  );
  fs.linkSync(join(scratch, "system.raw"), join(scratch, "link.raw"));
  await expect(lastDisk(proxmox("slow:link,size=4M"))).rejects.toThrow("only one of the disks");
  const scsi1 = write("other.raw", Buffer.alloc(4 * mib, "d"));
  expect(await lastDisk(proxmox("slow:system,size=4M"), { scsi1 })).toMatchObject({ start: "ddd" });
});

test("a file of another size is refused, unless it is larger and the user has named it", async () => {
  const scsi1 = write("data.raw", Buffer.alloc(8 * mib));
  const smaller = "has a disk of 8 MiB, and the description says 1 GiB";
  await expect(lastDisk(proxmox("slow:data,size=1G"), { scsi1 })).rejects.toThrow(smaller);
  await expect(lastDisk(proxmox("slow:data,size=4M"))).rejects.toThrow("the description says 4 MiB");
  expect((await lastDisk(proxmox("slow:data,size=4M"), { scsi1 })).notes).toContain("warning:");
  expect((await lastDisk(proxmox("slow:data,size=7M"))).notes).not.toContain("warning:");
});

test("a raw disk that begins like qcow2 is converted or kept as its size says, or refused", async (context) => {
  skipWithout(context, "qemu-img");
  const file = qcow2("data.img", "8M");
  expect(await lastDisk(proxmox("thin:data,size=8M"))).toMatchObject({ mib: 8, start: "\0\0\0" });
  await expect(lastDisk(libvirt("raw", "/dev/none/data"), { vdb: file })).rejects.toThrow("begins like a qcow2 disk");
  expect(await lastDisk(libvirt("raw", "data.img"))).toMatchObject({
    start: "QFI",
    notes: expect.stringContaining("the guest gets it as it is"),
  });
  fs.truncateSync(file, 4 * mib);
  expect(await lastDisk(proxmox("thin:data,size=4M"))).toMatchObject({ mib: 4, start: "QFI" });
  fs.truncateSync(file, 8 * mib);
  await expect(lastDisk(proxmox("thin:data,size=8M"))).rejects.toThrow("begins like a qcow2 disk");
});

test.for(["qcow2", "qed"])("a file that cannot be read as %s does not become a raw disk", async (format) => {
  write("data.disk", Buffer.alloc(mib, "x"));
  await expect(lastDisk(libvirt(format, "data.disk"))).rejects.toThrow(`cannot be read in the format ${format}`);
});

describe("OVF", () => {
  const item = (attributes: string, kind: number, content: string): string =>
    `<Item ${attributes}><ResourceType>${kind}</ResourceType>${content}</Item>`;
  const quantity = (count: number): string => `<InstanceID>1</InstanceID><VirtualQuantity>${count}</VirtualQuantity>`;
  const ovf = ({ disk = "capacity='1'", file = "", profiles = "", items = "", unit = "byte * 2^20" }): string => `
    <Envelope><References><File id="s" href="system.raw"/><File id="d" href="data.vmdk" ${file}/></References>
    <DiskSection><Disk diskId="system" fileRef="s"/><Disk diskId="data" ${disk} capacityAllocationUnits="${unit}"/>
    </DiskSection><DeploymentOptionSection>${profiles}</DeploymentOptionSection>
    <VirtualSystem id="box"><ProductSection><Property key="size" value="12"/></ProductSection><VirtualHardwareSection>
    ${items}${item("", 4, quantity(512))}
    ${["system", "data"].map((id) => item("", 17, `<HostResource>ovf:/disk/${id}</HostResource>`)).join("")}
    </VirtualHardwareSection></VirtualSystem></Envelope>`;
  const vmOf = (text: string) => ovfVm(readXml(text.trim(), "a.ovf"), "a.ovf");

  test("a disk without a file is empty", async () => {
    expect(await lastDisk(ovf({ disk: "capacity='8'" }).trim())).toEqual({
      mib: 8,
      start: "",
      notes: "disk data is empty",
    });
    expect(await lastDisk(ovf({ disk: "capacity='${size}'" }).trim())).toMatchObject({ mib: 12 });
  });

  test("a disk gets its capacity, and a file that was cut off is refused", async (context) => {
    skipWithout(context, "qemu-img");
    const { size } = fs.statSync(qcow2("data.vmdk", "4M"));
    const disk = "fileRef='d' capacity='16'";
    expect(await lastDisk(ovf({ disk, file: `size='${size}'` }).trim())).toMatchObject({ mib: 16 });
    await expect(lastDisk(ovf({ disk, file: `size='${size + 1}'` }).trim())).rejects.toThrow("is incomplete");
  });

  test("version 0.9 and a disk that builds on another are refused with the reason", () => {
    const draft = '<Envelope xmlns="http://www.vmware.com/schema/ovf/1/envelope"><Content/></Envelope>';
    expect(() => vmOf(draft)).toThrow("has version 0.9 of OVF");
    expect(() => vmOf(ovf({ disk: "fileRef='d' parentRef='system'" }))).toThrow("builds on another disk");
  });

  test(`the default profile counts, or else the first; ranges and other profiles do not (seed ${seed})`, async () => {
    const orders = fc.shuffledSubarray([2, 3, 4, 5], { minLength: 1 });
    const property = fc.property(orders, fc.nat(5), (counts, marked) => {
      const profiles = counts.map((count, at) => `<Configuration id="p${count}" default="${at === marked}"/>`);
      const own = counts.toSorted().map((count) => item(`configuration="none p${count}"`, 3, quantity(count)));
      const items = [item("bound='min'", 3, quantity(9)), item("", 3, quantity(1)), ...own].join("");
      const { cpus, omitted } = vmOf(ovf({ profiles: profiles.join(""), items }));
      const listed = omitted.filter(({ what }) => what.startsWith("profile"));
      expect([cpus, listed.length]).toEqual([counts[marked] ?? counts[0], counts.length - 1]);
    });
    await fc.assert(property, { seed, numRuns: 30 });
  });

  test(`both formats give the same size in any unit (seed ${seed})`, async () => {
    const property = fc.property(fc.integer({ min: 1, max: 4_000 }), fc.nat(3), fc.boolean(), (count, at, isNamed) => {
      const unit = isNamed ? ["byte", "KiloBytes", "MegaBytes", "GigaBytes"][at]! : `byte*2 ^ ${10 * at}`;
      const conf = proxmox(`a:b,size=${count}${["", "K", "M", "G"][at]}`);
      const vms = [vmOf(ovf({ disk: `capacity='${count}'`, unit })), proxmoxVm(conf, "1.conf")];
      expect(vms.map(({ disks }) => disks[1]?.bytes)).toEqual([count * 1024 ** at, count * 1024 ** at]);
    });
    await fc.assert(property, { seed, numRuns: 30 });
  });
});
