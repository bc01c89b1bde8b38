import { fc, test as property } from "@fast-check/vitest";
import { describe, expect, test } from "vitest";

import { option, type QemuMachine, qemuArguments } from "../../../../src/drivers/qemu/qemu-arguments.ts";

const machine: QemuMachine = {
  name: "web",
  uuid: "0b5c0d6e-7a8f-4b1c-9d2e-3f4a5b6c7d8e",
  accel: "tcg",
  cpus: 2,
  memoryMib: 256,
  kernel: "/boot/vmlinuz",
  initrd: "/var/cache/initrd",
  kernelArguments: ["console=ttyS0"],
};

const mac = "52:54:00:00:00:01";

/** Parses options like QEMU (util/keyval.c, util/qemu-option.c): a comma ends a pair unless it is doubled. */
function parseOption(text: string): Record<string, string> {
  const pairs = text
    .replaceAll(",,", "\0")
    .split(",")
    .map((it) => it.replaceAll("\0", ","));
  return Object.fromEntries(pairs.map((it) => [it.slice(0, it.indexOf("=")), it.slice(it.indexOf("=") + 1)]));
}

function after(argv: readonly string[], name: string): string | undefined {
  return argv[argv.indexOf(name) + 1];
}

describe("the QEMU command line", () => {
  test("contains the name, the uuid, and a sandbox that forbids other processes", () => {
    const argv = qemuArguments(machine);
    expect(after(argv, "-name")).toBe("guest=web");
    expect(after(argv, "-uuid")).toBe(machine.uuid);
    expect(after(argv, "-sandbox")).toContain("spawn=deny");
    expect(after(argv, "-M")).toBe("microvm,accel=tcg,acpi=on,pcie=off,usb=off,rtc=on");
    expect(argv).not.toContain("-blockdev");
  });

  test("pauses the guest when its disk returns an error", () => {
    const argv = qemuArguments({ ...machine, volume: { diskMib: 5 } });
    expect(JSON.parse(after(argv, "-blockdev") ?? "")).toMatchObject({ "node-name": "top", driver: "raw" });
    expect(argv).toContain("driver=virtio-blk-device,id=disk,drive=top,serial=root,werror=stop,rerror=stop");
  });

  test("gives each of several disks its range of the volume", () => {
    const disks = [
      { name: "root", port: 0, offsetMib: 0, diskMib: 2 },
      { name: "data", port: 1, offsetMib: 2, diskMib: 3 },
    ];
    const argv = qemuArguments({ ...machine, volume: { diskMib: 5, disks } });
    const nodes = argv.flatMap((word, index) => (word === "-blockdev" ? [JSON.parse(argv[index + 1] ?? "")] : []));
    expect(nodes.map((node) => [node["node-name"], node.offset, node.size])).toEqual([
      ["top", undefined, undefined],
      ["front", undefined, undefined],
      ["range-0", 0, 2 * 2 ** 20],
      ["range-2", 2 * 2 ** 20, 3 * 2 ** 20],
    ]);
    const devices = argv.filter((argument) => argument.startsWith("driver=virtio-blk-device,")).map(parseOption);
    expect(devices.map(({ drive, serial }) => [drive, serial])).toEqual([
      ["range-0", "root"],
      ["range-2", "data"],
    ]);
  });

  test("boots a disk image as a PC does, with the disk before the settings for cloud-init", () => {
    const boot = { firmware: "uefi", machine: "pc-q35-7.2" } as const;
    const { name, uuid, accel, cpus, memoryMib } = machine;
    const argv = qemuArguments({ name, uuid, accel, cpus, memoryMib, volume: { diskMib: 5 }, boot });
    expect(after(argv, "-M")).toBe("pc-q35-7.2");
    expect(after(argv, "-bios")).toMatch(/OVMF/);
    for (const absent of ["-kernel", "-append", "-no-reboot"]) expect(argv).not.toContain(absent);
    const disks = argv.filter((argument) => /^(driver=)?virtio-blk-pci,/.test(argument));
    expect(disks.map((disk) => parseOption(disk)["drive"])).toEqual(["range-0", "seed"]);
    expect(argv.filter((argument) => /^virtio.*-device/.test(argument))).toEqual([]);
  });

  test("boots from an ISO image only while the disk is empty, and gives no settings to installed systems", () => {
    const boot = { firmware: "bios", machine: "pc-q35-7.2" } as const;
    const { name, uuid, accel, cpus, memoryMib } = machine;
    const start = { name, uuid, accel, cpus, memoryMib, volume: { diskMib: 5 }, boot, seed: false } as const;
    const devices = qemuArguments({ ...start, iso: "/images/a,b" }).filter((argument) =>
      argument.includes("bootindex"),
    );
    expect(devices.map(parseOption).map(({ drive, bootindex }) => [drive, bootindex])).toEqual([
      ["range-0", "1"],
      ["iso", "2"],
    ]);
    expect(qemuArguments(start).join(" ")).not.toMatch(/seed|ide-cd/);
    expect(() => qemuArguments({ ...start, iso: "a.iso" })).toThrow(/ISO image/);
  });

  test("has additional options with KVM", () => {
    const argv = qemuArguments({ ...machine, accel: "kvm" });
    expect(after(argv, "-M")).toBe("microvm,accel=kvm,acpi=on,pcie=off,usb=off,rtc=on,pit=off,pic=off");
    expect(after(argv, "-cpu")).toBe("host,+x2apic");
  });

  test("isolates the guest from the services of its host", () => {
    expect(after(qemuArguments(machine), "-netdev")).toBe("user,id=n0,restrict=on");
  });

  test("uses the given tap device on a bridge, and runs no script", () => {
    const argv = qemuArguments({ ...machine, nics: [{ mac, tap: "blx0123456789ab" }] });
    expect(argv[argv.indexOf("-netdev") + 1]).toBe("tap,id=n0,ifname=blx0123456789ab,script=no,downscript=no");
    for (const tap of ["", "a,script=/bin/sh", "../x", "0123456789abcdef"])
      expect(() => qemuArguments({ ...machine, nics: [{ mac, tap }] })).toThrow(/tap device/);
  });

  test("a confined QEMU inherits its taps and vhost, and creates files only in its own directory", () => {
    const nics = [{ mac }, { mac, tap: "blx1" }];
    const argv = qemuArguments({ ...machine, nics, hasVhost: true, incoming: "memory-and-disk", isConfined: true });
    expect(argv).toContain("tap,id=n1,fd=23,vhostfd=24,vhost=on");
    expect(argv).not.toContain("-pidfile");
    expect(argv.join(" ").match(/[\w/]+\.sock/g)).toEqual(
      ["serial", "qmp", "agent", "memory"].map((it) => `own/${it}.sock`),
    );
  });

  test("has a device for each network interface, in their order", () => {
    const argv = qemuArguments({
      ...machine,
      nics: [
        { mac, hasAccess: true },
        { mac: "52:54:01:00:00:01", tap: "blx1" },
      ],
    });
    expect(argv.filter((_, at) => argv[at - 1] === "-netdev")).toEqual([
      "user,id=n0",
      "tap,id=n1,ifname=blx1,script=no,downscript=no",
    ]);
    expect(argv.filter((argument) => argument.startsWith("virtio-net"))).toEqual([
      `virtio-net-device,netdev=n0,mac=${mac}`,
      "virtio-net-device,netdev=n1,mac=52:54:01:00:00:01",
    ]);
  });

  test("forwards only the published ports to the guest", () => {
    const publish = [
      { protocol: "tcp", address: "127.0.0.1", port: 8080, guestPort: 80 },
      { protocol: "udp", address: "0.0.0.0", port: 5353, guestPort: 53 },
    ] as const;
    expect(after(qemuArguments({ ...machine, nics: [{ mac, publish }] }), "-netdev")).toBe(
      "user,id=n0,restrict=on,hostfwd=tcp:127.0.0.1:8080-10.0.2.15:80,hostfwd=udp:0.0.0.0:5353-10.0.2.15:53",
    );
    for (const address of ["127.0.0.1,restrict=off", "localhost", "", "1.2.3.4\n"]) {
      expect(() =>
        qemuArguments({ ...machine, nics: [{ mac, publish: [{ protocol: "tcp", address, port: 1, guestPort: 1 }] }] }),
      ).toThrow("published port");
    }
  });

  const anyText = fc.string({ unit: "binary" });

  property.prop([anyText, anyText])("a value is escaped correctly in an option, or refused", (a, b) => {
    let text: string;
    try {
      text = option({ first: a, second: b });
    } catch (error) {
      // eslint-disable-next-line no-control-regex
      expect(`${a}${b}`).toMatch(/[\x00-\x1f\x7f]/);
      expect(error).toMatchObject({ code: "INVALID_ARGUMENT" });
      return;
    }
    expect(parseOption(text)).toEqual({ first: a, second: b });
  });

  const hostile = fc.oneof(
    fc.string({ unit: "binary" }),
    fc.stringMatching(/^[a-z0-9-]{0,66}$/),
    fc.constantFrom(
      "web,id=x",
      "-drive",
      "a\n-drive",
      "a\0b",
      "$(reboot)",
      "`id`",
      "a b",
      "..",
      "web\n",
      "ｗeb",
      "-web",
    ),
  );

  property.prop([hostile])("a valid name is a single value, and others are refused", (name) => {
    const legal = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(name);
    if (!legal) {
      expect(() => qemuArguments({ ...machine, name })).toThrowError(/name/);
      return;
    }
    const argv = qemuArguments({ ...machine, name });
    expect(argv.length).toBe(qemuArguments(machine).length);
    expect(parseOption(after(argv, "-name") ?? "")).toEqual({ guest: name });
  });

  property.prop([hostile, hostile])("paths and kernel arguments cannot add other arguments", (path, word) => {
    let argv: readonly string[];
    try {
      argv = qemuArguments({ ...machine, kernel: `/${path}`, kernelArguments: ["first", word] });
    } catch (error) {
      expect(error).toMatchObject({ name: "UserError", code: "INVALID_ARGUMENT" });
      return;
    }
    expect(argv.length).toBe(qemuArguments(machine).length);
    expect(after(argv, "-kernel")).toBe(`/${path}`);
    expect(after(argv, "-append")?.split(" ")).toEqual(["first", word]);
    expect(argv.join("")).not.toMatch(/[\0\n]/);
  });

  test.each([0, -1, 1.5, NaN, Infinity])("%d processors or MiB are refused", (value) => {
    expect(() => qemuArguments({ ...machine, cpus: value })).toThrowError(/cpus/);
    expect(() => qemuArguments({ ...machine, memoryMib: value })).toThrowError(/memoryMib/);
  });

  test("a relative kernel path is refused, because it could be read as an option", () => {
    expect(() => qemuArguments({ ...machine, kernel: "-snapshot" })).toThrowError(/kernel/);
  });
});
