import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fc, test as property } from "@fast-check/vitest";
import { afterAll, describe, expect, test } from "vitest";

import { readForeignVm } from "../../../../src/client/importers/foreign-description.ts";
import {
  findDisks,
  type ForeignOptions,
  withDescribedVm,
  withForeign,
} from "../../../../src/client/importers/foreign-import.ts";
import { specFrom } from "../../../../src/client/importers/foreign-spec.ts";
import { type ForeignVm, nameFrom } from "../../../../src/client/importers/foreign-vm.ts";
import { proxmoxVm, sectionsIn } from "../../../../src/client/importers/proxmox-conf.ts";
import { bootDisk } from "../../../system/support/boot-disk.ts";
import { blixard } from "../../cli/captured.ts";
import { skipWithout } from "../../../optional-programs.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-foreign-"));
afterAll(() => rmSync(scratch, { recursive: true }));

const samples = new URL("foreign/", import.meta.url);
const sample = (name: string): string => readFileSync(new URL(name, samples), "utf8");

function write(name: string, content: string | Buffer): string {
  const path = join(scratch, name);
  writeFileSync(path, content);
  return path;
}

async function read(name: string, content: string | Buffer = sample(name)): Promise<ForeignVm> {
  const vm = await readForeignVm(write(name, content));
  expect(vm).not.toBeNull();
  return vm as ForeignVm;
}

const omittedLines = ({ omitted }: ForeignVm): readonly number[] => omitted.map(({ line }) => line);

test("a VM of libvirt comes with CPUs, memory, firmware, disks and networks, and all else is listed", async () => {
  const vm = await read("shop.xml");
  expect(vm).toMatchObject({
    name: "Shop_DB",
    description: "Shop\nOrders & customers",
    cpus: 2,
    memoryMib: 4_096,
    firmware: "uefi",
    restartsOnFailure: true,
    disks: [
      { device: "sdb", source: "/srv/vms/system.img", isRaw: true },
      { device: "vdb", source: "data.qcow2", isRaw: false, serial: "orders" },
    ],
    nics: [
      { network: "br-lan", isBridge: true, vlan: 42, mac: "52:54:00:aa:bb:01" },
      { network: "default", isBridge: false, mac: "52:54:00:aa:bb:02" },
    ],
  });
  expect(vm.pc).toEqual({
    firmware: "uefi",
    tpm: true,
    diskBus: "sata",
    hyperv: true,
    clock: "local",
    machineType: "pc-q35-7.2",
  });
  expect(vm.nvram.variables?.source).toBe("/var/lib/libvirt/qemu/nvram/Shop_DB_VARS.fd");
  expect(omittedLines(vm)).toEqual([10, 19, 40, 53, 63, 71, 72, 90, 106, 107, 0]);
});

test("a VM of Proxmox VE comes with its present settings, not with those of snapshots", async () => {
  const vm = await read("104.conf");
  expect(vm).toMatchObject({
    name: "shop",
    description: "Shop: orders\ncalled by anna",
    cpus: 4,
    memoryMib: 2_048,
    firmware: "bios",
    disks: [
      { device: "scsi0", source: "local-lvm:vm-104-disk-0", isRaw: true },
      { device: "sata1", source: "backup:104/vm-104-disk-1.qcow2", isRaw: false },
    ],
    nics: [
      { network: "vmbr0", vlan: 20, mac: "bc:24:11:0a:0b:0c" },
      { network: "vmbr1", mac: "bc:24:11:0a:0b:0d" },
    ],
    labels: ["prod=yes", "tier.front=yes"],
  });
  expect(omittedLines(vm)).toEqual([4, 6, 8, 9, 11, 16, 21, 21, 22, 24, 26, 27, 28, 31, 32, 34, 0]);
  expect(JSON.stringify(vm)).not.toContain("$5$abc$def");
});

test("a VM in an OVA comes with its disk, for which no file of the machine is read", async (context) => {
  skipWithout(context, "qemu-img");
  const disk = join(scratch, "root.raw");
  writeFileSync(disk, bootDisk("ready", 3 * 1024 * 1024));
  const vmdk = ["-O", "vmdk", "-o", "subformat=streamOptimized", disk, join(scratch, "wiki-disk1.vmdk")];
  execFileSync("qemu-img", ["convert", "-f", "raw", ...vmdk]);
  write("wiki.ovf", sample("wiki.ovf").replace("3211264", `${statSync(join(scratch, "wiki-disk1.vmdk")).size}`));
  const pack = (): unknown => execFileSync("tar", ["-cf", "wiki.ova", "wiki.ovf", "wiki-disk1.vmdk"], { cwd: scratch });
  pack();
  const options: ForeignOptions = { files: new Map(), networks: new Map(), address: true };
  const found: unknown[] = [];
  const importOva = (): Promise<void> =>
    withDescribedVm(join(scratch, "wiki.ova"), async (described) => {
      await withForeign(
        described!.vm,
        "wiki.ova",
        { ...options, unpacked: described!.unpacked! },
        async ({ spec, omitted }, disks) => {
          found.push(spec, omitted, readFileSync(disks.at(-1)!.path!).equals(readFileSync(disk)));
        },
      );
    });
  await importOva();
  expect(found).toMatchObject([
    { name: "wiki", description: "Documents of the team", cpus: 2, memoryMib: 2_048, diskMib: 7, offline: true },
    [{ what: "name Wiki" }, { what: "network VM Network" }, { what: "Sound card" }, { what: "other settings" }],
    true,
  ]);
  expect(found[0]).toMatchObject({ boot: { firmware: "uefi" }, firmware: "uefi", nvram: { offsetMib: 0 } });
  rmSync(join(scratch, "wiki-disk1.vmdk"));
  symlinkSync("/etc/hostname", join(scratch, "wiki-disk1.vmdk"));
  pack();
  await expect(importOva()).rejects.toThrow(/wiki-disk1\.vmdk is empty/);
});

describe("files as people save them", () => {
  test.for(["shop.xml", "104.conf"])("%s: with a byte-order mark, CRLF, or in UTF-16", async (name) => {
    const text = sample(name);
    const vm = await read(name);
    expect(await read(name, `\ufeff${text.replaceAll("\n", "\r\n")}`)).toEqual(vm);
    expect(await read(name, Buffer.from(`\ufeff${text}`, "utf16le"))).toEqual(vm);
  });

  property.prop({
    settings: fc.dictionary(fc.stringMatching(/^[a-z]{1,8}\d?$/), fc.stringMatching(/^[!-~]([ -~]{0,20}[!-~])?$/)),
    gap: fc.constantFrom("", " ", "\t", "  "),
    end: fc.constantFrom("\n", " \n", "\n\n", "\t\n"),
  })("settings are read whatever is between them", ({ settings, gap, end }) => {
    const { description: _, ...others } = settings;
    const lines = Object.entries(others).map(([key, value]) => `${key}:${gap}${value}${end}`);
    const [present] = sectionsIn(`#note\n${lines.join("")}[other]\nname: x\n`, "1.conf");
    expect(present?.settings.map(({ key, value }) => [key, value])).toEqual(Object.entries(others));
  });
});

test("an element that nobody knows is listed, wherever it is", async () => {
  const text = sample("shop.xml");
  for (const parent of [
    "domain type='kvm'",
    "os firmware='efi'",
    "features",
    "devices",
    "disk type='file' device='disk'",
  ]) {
    const { omitted } = await read("new.xml", text.replace(`<${parent}>`, `<${parent}><novelty level='1'/>`));
    expect(omitted.map(({ what }) => what)).toContain("<novelty level='1'>");
  }
});

test("files that describe no VM with a machine are refused with the reason", async () => {
  const xml = (content: string): Promise<unknown> => readForeignVm(write("bad.xml", content));
  await expect(xml("<domain>\n<name>a</nam>\n</domain>")).rejects.toThrow(/bad\.xml is not valid XML: line \d/);
  await expect(xml("<network><name>default</name></network>")).rejects.toThrow(/begins with <network>/);
  const os = (type: string): string => `<domain>\n<name>a</name><os>${type}</os></domain>`;
  await expect(xml(os("<type arch='aarch64'>hvm</type>"))).rejects.toThrow(
    /line 2: a is a VM for the processor aarch64/,
  );
  await expect(xml(os("<type>exe</type>"))).rejects.toThrow(/no VM with a machine of its own/);
  await expect(xml("<domain><name>a</name></domain>")).rejects.toThrow(/no valid <memory>/);
  // A reference within the file could make a small file huge.
  const entity = '<!DOCTYPE domain [<!ENTITY a "aaaaaaaaaa"><!ENTITY b "&a;&a;&a;">]><domain><name>&b;</name></domain>';
  await expect(xml(entity)).rejects.toThrow(/not valid XML/);
  expect(() => proxmoxVm("name: a\nmemory 5\n", "5.conf")).toThrow(
    "5.conf, line 2 is not a setting of Proxmox VE: memory 5",
  );
  expect(await readForeignVm(write("db.vm", '{"blixard":"vm"}\n'))).toBeNull();
  expect(await readForeignVm(write("disk.qcow2", Buffer.from("QFI\xfb\0\0\0\x03", "latin1")))).toBeNull();
});

describe("the disks of a VM", () => {
  const options: ForeignOptions = { files: new Map(), networks: new Map(), address: true };

  test("are found by their path, beside the file, in a directory, or where the user says", async () => {
    const vm = await read("104.conf");
    const description = join(scratch, "104.conf");
    const other = join(scratch, "disks");
    mkdirSync(other);
    expect(() => findDisks(vm, description, options)).toThrow(
      "not found: scsi0 (local-lvm:vm-104-disk-0), sata1 (backup:104/vm-104-disk-1.qcow2)",
    );
    const beside = write("vm-104-disk-0.raw", "x");
    const inOther = write("disks/vm-104-disk-1.qcow2", "x");
    const paths = (chosen: Partial<ForeignOptions>): readonly string[] =>
      findDisks(vm, description, { ...options, ...chosen }).map(({ path }) => path);
    expect(paths({ directory: other })).toEqual([beside, inOther]);
    const files = new Map([
      ["sata1", "/a"],
      ["local-lvm:vm-104-disk-0", "/b"],
    ]);
    expect(paths({ files })).toEqual(["/b", "/a"]);
    expect(() => paths({ files: new Map([["scsi7", "/a"]]) })).toThrow(
      "has no disk scsi7; its disks are: scsi0, sata1",
    );
  });

  test("follow one another in one volume, and keep the serial numbers that the guest knows", async () => {
    const boot = { firmware: "uefi", machine: "pc-q35-7.2" } as const;
    const networks = new Map([["br-lan", "br0"]]);
    const { spec, omitted } = specFrom(await read("shop.xml"), { sizesMib: [10, 3], boot }, { networks });
    expect(spec).toMatchObject({
      name: "shop-db",
      diskMib: 17,
      image: "default",
      boot,
      restart: { when: "on-failure" },
      disks: [
        { name: "root", offsetMib: 4, diskMib: 10 },
        { name: "orders", offsetMib: 14, diskMib: 3 },
      ],
      nics: [{ bridge: "br0", vlan: 42, mac: "52:54:00:aa:bb:01" }, { mac: "52:54:00:aa:bb:02" }],
    });
    expect(omitted.slice(0, 2)).toMatchObject([{ what: "name Shop_DB" }, { what: "network default" }]);
    networks.set("default", "user");
    const { omitted: fewer } = specFrom(await read("shop.xml"), { sizesMib: [10, 3], boot }, { networks });
    expect(fewer).toEqual(omitted.filter(({ what }) => what !== "network default"));
  });
});

describe("--bridge", () => {
  const running = `<domain type='kvm'><name>web</name><memory>524288</memory><devices>
    <disk type='file' device='disk'><source file='web.raw'/><target dev='vda'/></disk>
    <interface type='network'><source network='default' bridge='virbr0'/></interface>
  </devices></domain>`;
  const dryRun = (...bridges: readonly string[]) => {
    write("web.raw", bootDisk("web"));
    const flags = bridges.flatMap((pair) => ["--bridge", pair]);
    return blixard("vm", "import", write("web.xml", running), "--dry-run", ...flags);
  };

  test.for(["default", "virbr0"])("takes either name of a network of libvirt: %s", async (name) => {
    const { exit, stdout } = await dryRun(`${name}=br7`);
    expect({ exit, stdout }).toEqual({ exit: 0, stdout: expect.stringContaining("br7") });
  });

  test("refuses a name that the file does not have, and two bridges for one", async () => {
    const unknown = expect.stringContaining("has no network vmbr0; its networks are: default, virbr0");
    expect(await dryRun("vmbr0=br0")).toMatchObject({ exit: 3, stderr: unknown });
    const twice = expect.stringContaining("--bridge gives default both br0 and br1");
    expect(await dryRun("default=br0", "default=br1")).toMatchObject({ exit: 2, stderr: twice });
  });
});

test("a name becomes one that a VM can have", () => {
  expect(["Web_01.example", "-a-", "Ünï", "a".repeat(70), "日本"].map(nameFrom)).toEqual([
    "web-01-example",
    "a",
    "n",
    "a".repeat(63),
    "",
  ]);
});
