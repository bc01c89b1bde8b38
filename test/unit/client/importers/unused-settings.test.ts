/** An import lists whatever it has not used of a description. */

import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { specFrom } from "../../../../src/client/importers/foreign-spec.ts";
import type { ForeignVm } from "../../../../src/client/importers/foreign-vm.ts";
import { libvirtVm } from "../../../../src/client/importers/libvirt-domain.ts";
import { ovfVm } from "../../../../src/client/importers/ovf-envelope.ts";
import { proxmoxVm } from "../../../../src/client/importers/proxmox-conf.ts";
import { readXml } from "../../../../src/client/importers/xml-file.ts";

const sample = (name: string): string => readFileSync(new URL(`foreign/${name}`, import.meta.url), "utf8");
const libvirt = (text: string): ForeignVm => libvirtVm(readXml(text, "vm.xml"), "vm.xml");
const ovf = (text: string): ForeignVm => ovfVm(readXml(text, "vm.ovf"), "vm.ovf");
const proxmox = (text: string): ForeignVm => proxmoxVm(text, "104.conf");

function planOf(vm: ForeignVm, mapping: object = {}) {
  const found = { sizesMib: vm.disks.map(() => 8), boot: { firmware: "bios", machine: "pc-q35-7.2" } } as const;
  const { spec, omitted } = specFrom(vm, found, { networks: new Map(), ...mapping });
  return { spec, list: omitted.map(({ what, why }) => `${what}: ${why}`).join("\n") };
}

describe.each([
  ["shop.xml", libvirt],
  ["wiki.ovf", ovf],
])("%s", (name, read) => {
  const text = sample(name);
  const before = read(text).omitted;
  /** Where each start tag has its name, except those within what is listed as a whole, or is no setting. */
  const ends = [...text.matchAll(/<[\w:.-]+(?=[\s/>])/g)].map(({ index, 0: tag }) => ({ tag, at: index + tag.length }));

  test("an attribute that nobody knows is listed, unless its element is", () => {
    const silent = ends.filter(({ at }) => {
      const { omitted } = read(`${text.slice(0, at)} novelty='1'${text.slice(at)}`);
      return !JSON.stringify(omitted).includes("novelty");
    });
    const listed = JSON.stringify(before);
    const isExplained = ({ tag, at }: { tag: string; at: number }): boolean => {
      const parents = [...text.slice(0, at).matchAll(/<\/?[\w:.-]+[^>]*?\/?>/g)].reduce<string[]>(
        (open, [one]) => (one.startsWith("</") ? open.slice(0, -1) : one.endsWith("/>") ? open : [...open, one]),
        [],
      );
      const names = [...parents, tag].slice(1).map((one) => /^<(?:[\w.-]+:)?([\w.-]+)/.exec(one)![1]!);
      const isNoSetting = /^(Item|Info|System|NetworkSection|alias)$/;
      return names.some((one) => isNoSetting.test(one) || new RegExp(`[<:,] ?${one}[ >,"]`).test(listed));
    };
    expect(silent.filter((one) => !isExplained(one))).toEqual([]);
    expect(silent.length).toBeLessThan(ends.length);
  });
});

test.for([
  ["Proxmox VE", (type: string) => proxmox(`machine: ${type}+pve0\nscsi0: local:disk,size=8M\n`)],
  ["Proxmox VE, as an option", (type: string) => proxmox(`machine: type=${type}\nscsi0: local:disk,size=8M\n`)],
  [
    "libvirt",
    (type: string) =>
      libvirt(`<domain><name>web</name><memory>524288</memory><os><type machine='${type}'>hvm</type></os></domain>`),
  ],
] as const)("a version of Q35 in a file of %s is kept, unless a worker lacks it", ([, vmWith]) => {
  const machineTypes = [["pc-q35-6.2", "pc-q35-8.1"], ["pc-q35-6.2"]];
  const kept = planOf(vmWith("pc-q35-6.2"), { machineTypes });
  expect([kept.spec.machineType, kept.list]).toEqual(["pc-q35-6.2", expect.not.stringContaining("machine")]);
  const lacking = planOf(vmWith("pc-q35-8.1"), { machineTypes });
  expect(lacking.spec.machineType).toBeUndefined();
  expect(lacking.list).toContain("machine type pc-q35-8.1: the QEMU of a worker lacks it, so the VM gets pc-q35-7.2");
});

describe("Proxmox VE", () => {
  const text = `boot: order=scsi0
machine: pc-i440fx-8.1
memory: 2048
name: shop
net0: virtio=BC:24:11:AA:10:02,bridge=vmbr0,mtu=1400
protection: 1
scsi0: local-lvm:vm-104-disk-0,size=8M,discard=on
scsi1: tank:vm-104-disk-1,backup=0,serial=DATA_01,wwn=0x5000c50000000001,size=8M
scsihw: virtio-scsi-single
startup: order=2,up=30,down=120
vga: qxl
`;

  test("what has a counterpart is carried over, and the rest is listed", () => {
    const { spec, list } = planOf(proxmox(text));
    expect(spec).toMatchObject({ protect: true, startOrder: 2, stopTimeoutMs: 120_000 });
    for (const part of [
      "pc-i440fx-8.1",
      "mtu=1400",
      "backup=0",
      "wwn=0x5000c5",
      "serial DATA_01",
      "up=30",
      "discard",
      "vga",
    ])
      expect(list).toContain(part);
    expect(list).not.toMatch(/protection|order=2|down=/);
    expect(list).toMatch(/names of the network interfaces: .*match each interface by its MAC address/);
  });

  test.for(["boot", "memory", "net0", "scsi0", "startup"])("an option of %s that nobody knows is listed", (key) => {
    expect(planOf(proxmox(text.replace(new RegExp(`^${key}:.*`, "m"), "$&,novelty=1"))).list).toContain("novelty=1");
  });

  test.for([
    ["scsi", "disks"],
    ["net", "network interfaces"],
  ])("150,000 lines of %s are refused", ([key, kind]) => {
    const many = Array.from({ length: 150_000 }, (_, at) => `${key}${at}: x\n`).join("");
    expect(() => proxmox(many)).toThrow(`104.conf has 150000 ${kind}, and \`vm import\` reads 64`);
  });
});

test("libvirt: the machine type and the PCI address of an interface are listed, and many disks are refused", () => {
  const domain = (devices: string): string =>
    `<domain><name>web</name><memory>524288</memory><os><type machine='pc-i440fx-7.2'>hvm</type></os><devices>${devices}</devices></domain>`;
  const nic = "<interface type='bridge'><source bridge='br0'/><address type='pci' bus='1'/></interface>";
  expect(planOf(libvirt(domain(nic))).list).toMatch(/machine='pc-i440fx-7.2'[^]*<address type='pci' bus='1'>/);
  expect(() => libvirt(domain("<disk/>".repeat(20_000)))).toThrow("has 20000 disks");
});

test("VirtualBox: the MAC address, the TPM and the clock are carried over", () => {
  const machine = `<Machine><Hardware><TrustedPlatformModule type="v2_0"/><RTC localOrUTC="local"/><SharedFolders/><Network>
    <Adapter slot="0" enabled="false" MACAddress="080027AA1002"/><Adapter slot="1" enabled="true" MACAddress="080027AA1003"/>
  </Network></Hardware></Machine></VirtualSystem>`;
  const { spec, list } = planOf(
    ovf(
      sample("wiki.ovf")
        .replace("VM Network</rasd:Connection>", "NAT</rasd:Connection>")
        .replace("</VirtualSystem>", machine),
    ),
  );
  expect(spec).toMatchObject({ tpm: true, clock: "local", nics: [{ mac: "08:00:27:aa:10:03" }] });
  expect(list).toMatch(/TrustedPlatformModule.*a new TPM[^]*SharedFolders/);
});

test("a VM with the firewall of Proxmox VE or a filter of libvirt is closed, unless the user gives rules", () => {
  const vm = proxmox(sample("104.conf"));
  const { spec, list } = planOf(vm);
  expect(spec.allow).toEqual(["none"]);
  expect(list).toMatch(/firewall rules: the file lacks them, so all ports are closed/);
  expect(planOf(vm, { allow: ["tcp:80", "ping"] }).spec.allow).toEqual(["ping", "tcp:80"]);
  expect(planOf(vm, { allow: ["all"] }).spec.allow).toBeUndefined();
  const open = planOf(proxmox(sample("104.conf").replace("firewall=1", "firewall=0")));
  expect([open.spec.allow, open.list.includes("firewall")]).toEqual([undefined, false]);
  const filtered = sample("shop.xml").replace("</interface>", "<filterref filter='only-web'/></interface>");
  expect(planOf(libvirt(filtered)).spec.allow).toEqual(["none"]);
});

test("a VM gets no interface that had no link, or whose network may be isolated", () => {
  const down = sample("104.conf").replace("bridge=vmbr1", "bridge=vmbr1,link_down=1");
  expect(planOf(proxmox(down)).spec.nics).toMatchObject([{ bridge: "vmbr0" }]);
  const unplugged = sample("shop.xml").replaceAll("</interface>", "<link state='down'/></interface>");
  expect(planOf(libvirt(unplugged)).spec).toMatchObject({ offline: true });
  const appliance = ovf(sample("wiki.ovf"));
  const { spec, list } = planOf(appliance);
  expect([spec.offline, spec.nics]).toEqual([true, undefined]);
  expect(list).toMatch(/network VM Network: it may be isolated/);
  expect(planOf(appliance, { networks: new Map([["VM Network", "user"]]) }).spec.nics).toEqual([{}]);
});
