import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";

import { pcObstacles } from "../../../../src/drivers/qemu/missing-software.ts";
import { certificateObstacle } from "../../../../src/drivers/qemu/pc-obstacles.ts";

const root = mkdtempSync(join(tmpdir(), "blixard-template-"));
afterAll(() => rmSync(root, { recursive: true }));

function obstacleWith(...names: readonly string[]) {
  const template = join(root, `${names.length}.fd`);
  const former = ["Microsoft Corporation UEFI CA 2011", "Microsoft Windows Production PCA 2011"];
  writeFileSync(template, [...former, ...names].join("\0"));
  return certificateObstacle(template);
}

test("the set-up of a machine does not warn of Secure Boot, which no VM uses yet", async () => {
  expect(JSON.stringify(await pcObstacles(root))).not.toContain("Secure Boot");
});

test("a template for Secure Boot needs both certificates of 2023", async () => {
  expect(await obstacleWith()).toMatchObject({
    reason: expect.stringContaining("lacks Microsoft UEFI CA 2023 and Windows UEFI CA 2023,"),
    next: expect.stringContaining("--firmware uefi"),
  });
  expect((await obstacleWith("Microsoft UEFI CA 2023"))?.reason).toContain("lacks Windows UEFI CA 2023,");
  expect(await obstacleWith("Microsoft UEFI CA 2023", "Windows UEFI CA 2023")).toBeNull();
});

test("a machine without the package has no template to warn of", async () => {
  expect(await certificateObstacle(join(root, "absent.fd"))).toBeNull();
});
