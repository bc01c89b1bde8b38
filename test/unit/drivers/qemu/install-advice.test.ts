/** A kernel for guests can make a physical machine unbootable, so nothing installs one. */

import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { checkMachine } from "../../../../src/cli/work/machine/machine-preflight.ts";
import { findGuestKernel } from "../../../../src/drivers/qemu/guests/guest-image.ts";
import { installAdvice, kernelAdvice } from "../../../../src/drivers/qemu/install-advice.ts";
import { qemuDriver } from "../../../../src/drivers/qemu/qemu-driver.ts";
import { pages, root, textOf } from "../../../manual.ts";

const debian = "ID=debian\n";

test.each([
  [debian, /^Run: apt-get install .* nftables$/, /apt-get download .* linux-image-cloud-amd64 /],
  ["ID=ubuntu\nID_LIKE=debian\n", /^Run: apt-get install .* nftables$/, /apt-get download .* linux-image-virtual /],
  ['ID=linuxmint\nID_LIKE="ubuntu debian"\n', /^Run: apt-get/, /linux-image-virtual/],
  ["ID=fedora\n", /^Install nft\.$/, /^Unpack a kernel .* into \/opt\/blixard-kernel/],
])("the advice for %j names packages that this system has", (osRelease, forProgram, forKernel) => {
  expect(installAdvice("nftables", "nft", osRelease)).toMatch(forProgram);
  expect(kernelAdvice(osRelease)).toMatch(forKernel);
  expect(kernelAdvice(osRelease)).not.toMatch(/install/i);
});

test("the advice for a missing QEMU names no other package", async () => {
  const { reason } = await qemuDriver({ cacheDirectory: tmpdir(), qemu: "/nonexistent/qemu" }).probe();
  expect(reason).toMatch(/cannot be run\. (Run: apt-get .* qemu-system-x86|Install QEMU for x86\.)$/);
  expect(reason).not.toMatch(/linux-image|kernel|busybox/);
});

test("init tells a machine without a kernel to unpack one", async () => {
  const empty = mkdtempSync(join(tmpdir(), "blixard-boot-"));
  onTestFinished(() => rmSync(empty, { recursive: true }));
  const kernelProblem = await findGuestKernel({ bootDirectory: empty, unpackedDirectory: empty }).catch((it) => it);
  const check = { missingSoftware: async () => ({ packages: [], kernelProblem, withoutKvm: null }) };
  await expect(checkMachine({ listen: "127.0.0.1:7100", needsQemu: true, check })).rejects.toMatchObject({
    code: "DRIVER_UNAVAILABLE",
    message: expect.stringContaining(`there is no kernel in ${empty}`),
    place: { next: expect.stringContaining(kernelAdvice()) },
  });
});

test("the manual, the package and the scripts name a kernel package only to unpack it", () => {
  const unpacking = kernelAdvice(debian).split("Run as root: ")[1];
  const files = ["bin", "bin/build", "share/debian"].flatMap((folder) =>
    readdirSync(join(root, folder))
      .filter((name) => name !== "build")
      .map((name) => join(folder, name)),
  );
  const lines = [...pages, ...files]
    .filter((file) => file !== "docs/reference/earlier-releases.md")
    .flatMap((file) => textOf(file).split("\n"));
  expect(lines.filter((line) => line.includes("linux-image"))).toEqual([unpacking]);
});
