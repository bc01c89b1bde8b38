/** Kernels of Debian differ in the names of their modules and of their packages. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { zstdCompressSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { modulesWithAlias } from "../../../../../src/drivers/qemu/guests/kernel-modules.ts";
import { kernelAdvice } from "../../../../../src/drivers/qemu/install-advice.ts";

test.for(["crc32c_generic.ko", "crc32c-cryptoapi.ko.zst"])("%s is found by its alias", async (name) => {
  const root = mkdtempSync(join(tmpdir(), "blixard-modules-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const directory = join(root, "kernel/crypto");
  mkdirSync(directory, { recursive: true });
  const content = Buffer.from("alias=crypto-crc32c\0");
  writeFileSync(join(directory, name), name.endsWith(".zst") ? zstdCompressSync(content) : content);
  writeFileSync(join(directory, "crc32_generic.ko"), "alias=crypto-crc32\0");
  expect((await modulesWithAlias(root, ["crc32c"])).map((path) => basename(path))).toEqual([name]);
});

test("the advice fetches the packages into which Debian splits a kernel from 6.19 on", () => {
  const pattern = new RegExp(/grep -E '([^']+)'/.exec(kernelAdvice("ID=debian"))![1]!);
  const packages = ["image", "binary", "modules"].map((part) => `linux-${part}-6.19.6+deb14-cloud-amd64`);
  expect([...packages, "linux-image-cloud-amd64"].filter((name) => pattern.test(name))).toEqual(packages);
});
