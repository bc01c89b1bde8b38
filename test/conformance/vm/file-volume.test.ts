import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe } from "vitest";
import { FileVolume } from "../../../src/drivers/disks/volumes/file-volume.ts";
import { runDirectory } from "../../../src/drivers/run-directory.ts";
import { newFileVolume, volumeContract } from "./volume-contract.ts";
import { withRecords } from "./disk-records.ts";

describe("a volume in files", () => {
  let scratch: string;
  beforeAll(() => void (scratch = mkdtempSync(join(tmpdir(), "blixard-volumes-"))));
  afterAll(() => rmSync(scratch, { recursive: true }));

  volumeContract({
    scratch: () => scratch,
    forVm: () => newFileVolume(scratch),
    forDraft: async () => new FileVolume(withRecords(runDirectory(scratch, randomUUID()))),
    use: () => Promise.resolve(),
    remove: (store) => store.remove(),
  });
});
