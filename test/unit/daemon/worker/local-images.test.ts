import { hash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";

import type { ImageRecord } from "../../../../src/core/state-machine/model/vms/image-record.ts";
import { emptyState } from "../../../../src/core/state-machine/state/state.ts";
import { LocalImages, type LocalImageOptions } from "../../../../src/daemon/worker/local-images.ts";
import { ImageStore } from "../../../../src/drivers/images/image-store.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-local-images-"));
afterAll(() => rmSync(scratch, { recursive: true }));

const image = {
  name: "debian",
  digest: "1".repeat(64),
  manifest: { disk: { sha256: "2".repeat(64), bytes: 4_000 }, boot: { firmware: "bios", machine: "pc-q35-7.2" } },
  holders: ["n2"],
  createdIndex: 1,
} as unknown as ImageRecord;

test("the disk of an image is fetched only for a VM without a disk", async () => {
  const dial = vi.fn<LocalImageOptions["dataNetwork"]["dial"]>(async () => null);
  const execute = vi.fn<() => Promise<never>>(() => Promise.reject(new Error("not the leader")));
  const options = {
    self: "n1",
    state: emptyState,
    store: new ImageStore(scratch),
    dataNetwork: { dial },
    requests: { execute },
    log: { warn: vi.fn<() => void>() },
  };
  const images = new LocalImages(options as unknown as LocalImageOptions);
  const ensuring = { signal: new AbortController().signal, thorough: false, onProgress: () => undefined };
  await images.ensure(image, { ...ensuring, needsDisk: false });
  expect(dial).not.toHaveBeenCalled();
  // This node does not become a holder of an image that it does not have.
  expect(execute).not.toHaveBeenCalled();
  await expect(images.ensure(image, ensuring)).rejects.toThrow(/the disk of the image debian .* is absent/);
  expect(dial).toHaveBeenCalled();
});

test("the files of an image that is fetched and removed between two cleanups are deleted by the second", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const data = Buffer.from("a disk");
  const disk = { sha256: hash("sha256", data), bytes: data.length };
  const store = new ImageStore(join(scratch, "short-lived"));
  const fetch = async function* () {
    yield { data, zeros: 0 };
  };
  const options = {
    self: "n1",
    state: emptyState,
    store,
    dataNetwork: { dial: async () => ({ image: { fetch }, close: () => undefined }) },
    requests: { linearize: async () => undefined },
    log: { info: () => undefined },
  };
  const images = new LocalImages(options as unknown as LocalImageOptions);
  images.start();
  onTestFinished(() => images.stop());
  const ensuring = { signal: new AbortController().signal, thorough: false, onProgress: () => undefined };
  await images.ensure({ ...image, manifest: { ...image.manifest, disk } }, ensuring);
  expect(await store.has(disk)).toBe(true);
  vi.advanceTimersToNextTimer();
  await expect.poll(() => store.has(disk), { timeout: 10_000 }).toBe(false);
});
