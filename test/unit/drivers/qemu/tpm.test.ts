/** What the volume gets of a TPM whose QEMU has ended (row X9). */

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { latestTpmRecord, tpmBytes } from "../../../../src/base/nvram-format.ts";
import { takeEqualMarker } from "../../../../src/drivers/disks/copies/equal-marker.ts";
import { presentBoot } from "../../../../src/drivers/present-boot.ts";
import { endLink } from "../../../../src/drivers/qemu/links/link-end.ts";
import { ifTpmIsUnshared } from "../../../../src/drivers/qemu/tpm.ts";
import { withRecords } from "../../../conformance/vm/disk-records.ts";

/** A linked VM has ended, and its TPM has a state that the volume lacks. */
function ended(reason: string, hasTpm = true, hasDaemon = true) {
  const path = mkdtempSync(join(tmpdir(), "blixard-tpm-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const identity = {
    driver: "qemu",
    name: "pc",
    uuid: "u",
    generation: 1,
    pid: 5,
    startTime: "1",
    boot: presentBoot(),
  };
  const files = {
    "disk.raw": Buffer.alloc(tpmBytes),
    "events.out": `{"event": "SHUTDOWN", "data": {"reason": "${reason}"}}\n`,
    "exit.json": JSON.stringify({ how: "guest-shutdown", code: 0, signal: null }),
    "identity.json": JSON.stringify(identity),
    "link/linked.json": '{"since":7}',
    ...(hasTpm && { "tpm/place.json": '{"position":0}', "tpm/tpm2-00.permall": "the last state" }),
  };
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(join(path, name, ".."), { recursive: true });
    writeFileSync(join(path, name), content);
  }
  const exclude = vi.fn<() => Promise<void>>(async () => {});
  const outcome = async () => ({
    exclusions: await ifTpmIsUnshared({ path }, exclude)
      .then(() => ifTpmIsUnshared({ path }, exclude))
      .then(() => exclude.mock.calls.length),
    state: latestTpmRecord(readFileSync(join(path, "disk.raw")))?.state.toString(),
    isEqual: await takeEqualMarker({ path }, 7),
    hasDirectory: existsSync(join(path, "tpm")),
  });
  return endLink(hasDaemon ? withRecords({ path }) : { path }).then(outcome);
}

test("a guest that has powered off keeps its last change, and its replica must be excluded", async () => {
  expect(await ended("guest-shutdown")).toEqual({
    state: "the last state",
    exclusions: 1,
    isEqual: false,
    hasDirectory: false,
  });
  expect(await ended("guest-shutdown", false)).toMatchObject({ exclusions: 0, isEqual: true });
});

test("the source of a live migration writes nothing, because its file may be the replica", async () => {
  expect(await ended("host-qmp-quit")).toEqual({
    state: undefined,
    exclusions: 0,
    isEqual: false,
    hasDirectory: false,
  });
});

test("without a daemon, the last change is left for the next one", async () => {
  expect(await ended("guest-shutdown", true, false)).toMatchObject({ state: undefined, hasDirectory: true });
});
