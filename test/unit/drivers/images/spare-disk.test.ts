import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";

import { ImageStore } from "../../../../src/drivers/images/image-store.ts";
import { provideDisk } from "../../../../src/drivers/images/spare-disk.ts";
import { eventually } from "../../../system/support/eventually.ts";

const images = mkdtempSync(join(tmpdir(), "blixard-spare-"));
afterAll(() => rmSync(images, { recursive: true }));

test("each VM gets a disk of its own, the next one from the copy that is ready", async () => {
  const content = Buffer.from("a system");
  const sha256 = createHash("sha256").update(content).digest("hex");
  const image = join(images, "blobs", sha256);
  const spare = join(images, "spare", sha256);
  mkdirSync(join(images, "blobs"));
  writeFileSync(image, content);
  const disks = ["a", "b", "c"].map((name) => join(images, name));
  const isReady = (): Promise<boolean> => eventually(() => existsSync(spare), 20_000, "a spare copy");
  await provideDisk(image, disks[0]!, sha256);
  await isReady();
  // The copy was verified when it was made, so the image is not read again.
  writeFileSync(image, "damaged!");
  await provideDisk(image, disks[1]!, sha256);
  expect(disks.slice(0, 2).map((disk) => readFileSync(disk, "utf8"))).toEqual(["a system", "a system"]);
  await expect(provideDisk(image, disks[2]!, sha256)).rejects.toMatchObject({ code: "IMAGE_DAMAGED" });
  expect(existsSync(spare)).toBe(false);

  writeFileSync(image, content);
  await provideDisk(image, disks[2]!, sha256);
  await isReady();
  await new ImageStore(images).remove(sha256);
  expect(existsSync(spare)).toBe(false);
});
