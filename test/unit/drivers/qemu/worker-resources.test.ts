import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";

import { resourcesProblem } from "../../../../src/core/state-machine/model/vms/worker-resources.ts";
import type { VmSpec } from "../../../../src/core/state-machine/model/records.ts";
import { requireResources, resourceArguments } from "../../../../src/drivers/qemu/worker-resources.ts";

/** A directory that has what `requireResources` reads of a machine. */
const machine = mkdtempSync(join(tmpdir(), "blixard-resources-"));
afterAll(() => rmSync(machine, { recursive: true }));

const spec = (resources: Pick<VmSpec, "folders" | "devices">): VmSpec => ({ name: "web", ...resources }) as VmSpec;
const device = join(machine, "sys/bus/pci/devices/0000:01:00.0");
const address = "0000:01:00.0";

test("a device is refused until VFIO can pass it on, with what is missing", () => {
  const check = (): void => requireResources(spec({ devices: [address] }), machine);
  expect(check).toThrow("VM web: this worker has no PCI device 0000:01:00.0");
  mkdirSync(device, { recursive: true });
  expect(check).toThrow("the device 0000:01:00.0 cannot be passed on, because this worker has no VFIO");
  mkdirSync(join(machine, "dev/vfio"), { recursive: true });
  writeFileSync(join(machine, "dev/vfio/vfio"), "");
  expect(check).toThrow("has no VFIO");
  mkdirSync(join(device, "iommu_group"));
  expect(check).toThrow("is used by this worker (no driver)");
  symlinkSync("../../drivers/nvme", join(device, "driver"));
  mkdirSync(join(machine, "sys/bus/pci/drivers/nvme"), { recursive: true });
  expect(check).toThrow("is used by this worker (nvme)");
  rmSync(join(device, "driver"));
  mkdirSync(join(machine, "sys/bus/pci/drivers/vfio-pci"), { recursive: true });
  symlinkSync("../../drivers/vfio-pci", join(device, "driver"));
  expect(check).not.toThrow();
});

test("a folder must be on the worker, with the program that shares it", () => {
  const check = (): void => requireResources(spec({ folders: [{ name: "data", path: "/srv/data" }] }), machine);
  expect(check).toThrow("this worker has no folder /srv/data");
  mkdirSync(join(machine, "srv/data"), { recursive: true });
  expect(check).toThrow("cannot be shared without virtiofsd");
  const next = expect.stringMatching(/apt-get install -y virtiofsd.*Debian 12.*qemu-system-common/);
  expect(check).toThrow(expect.objectContaining({ place: { next } }));
});

test("the guest shares its memory only if it has folders", () => {
  expect(resourceArguments([], [address], 512)).toEqual(["-device", "vfio-pci,host=0000:01:00.0"]);
  expect(resourceArguments([{ name: "data", path: "/srv" }], [], 512).join(" ")).toMatch(
    /size=512M,share=on .*path=share-data\.sock .*tag=data$/,
  );
});

test("names and devices occur once", () => {
  const folder = { name: "a", path: "/a" };
  expect(resourcesProblem({ driver: "process", folders: [folder] })).toMatch(/driver process/);
  expect(resourcesProblem({ driver: "qemu", folders: [folder, folder] })).toBe("has two folders with one name");
  expect(resourcesProblem({ driver: "qemu", devices: [address, address] })).toBe("has a device twice");
});
