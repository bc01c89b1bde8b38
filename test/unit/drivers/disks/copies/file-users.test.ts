/** Whoever closes a volume notes its time, with real files and processes (row D2). */

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { stampVerdict } from "../../../../../src/core/state-machine/model/disks/stamp-note.ts";
import type { RunDir } from "../../../../../src/drivers/driver.ts";
import {
  maySetTimes,
  noteGuest,
  noteGuestEnd,
  startWitness,
} from "../../../../../src/drivers/disks/copies/file-users.ts";
import { closeAfterCrash, readStamped, writeStampNote } from "../../../../../src/drivers/disks/copies/stamp-file.ts";
import { permitDestruction } from "../../../../../src/drivers/disks/volumes/disk-gate.ts";
import { withRecords } from "../../../../conformance/vm/disk-records.ts";
import { scratchDirectory } from "../../sparse-files.ts";

const uuid = randomUUID();
const stamp = { run: 1, tick: 0 };

async function usedFile(boot?: string) {
  const dir = withRecords({ path: scratchDirectory() });
  const disk = join(dir.path, "disk.raw");
  const startMs = Date.now() - 60_000;
  const writeAt = (seconds: number): void => {
    const time = (startMs + seconds * 1_000 + 0.5) / 1_000;
    utimesSync(disk, time, time);
  };
  const note = async (tick: number): Promise<void> => {
    const { facts } = (await readStamped(dir))!;
    await writeStampNote(dir, { uuid, stamp: { ...stamp, tick }, file: { ...facts, boot: boot ?? facts.boot } });
  };
  writeFileSync(disk, "content");
  writeAt(0);
  await note(0);
  return { dir, startMs, writeAt, note };
}

async function verdictOf(dir: RunDir, more = {}): Promise<string> {
  return stampVerdict(uuid, { ...stamp, node: "n1" }, { ...(await readStamped(dir))!, isOpen: false, ...more });
}

/** Starts a stand-in for a server. Returns a function that kills it. */
async function serve(dir: RunDir, user: `server-${number}`): Promise<() => Promise<unknown>> {
  const witness = (await startWitness(dir, user))!;
  const server = spawn("sleep", ["600"], { stdio: [witness, "ignore", "ignore"] });
  witness.destroy();
  onTestFinished(() => void server.kill("SIGKILL"));
  return () => (server.kill("SIGKILL"), once(server, "exit"));
}

const isClosed = (dir: RunDir) =>
  vi.waitFor(async () => expect((await readStamped(dir))?.closing).toBeDefined(), { timeout: 30_000 });

test("a write after the end of the guest is evident, also after a later look at that end", async () => {
  const { dir, writeAt } = await usedFile();
  await noteGuest(dir, true);
  writeAt(10);
  await noteGuestEnd(dir);
  expect(await verdictOf(dir)).toBe("matches");
  writeAt(11);
  await noteGuestEnd(dir);
  expect(await verdictOf(dir)).toBe("written");
});

test("the end that a guard has noted counts if nobody else has seen it", async () => {
  const { dir, startMs, writeAt } = await usedFile();
  await noteGuest(dir, true);
  writeAt(20);
  await noteGuestEnd(dir, startMs + 10_000);
  expect(await verdictOf(dir)).toBe((await maySetTimes(dir)) ? "matches" : "written");
});

test("a server that is killed leaves the time of the file, and only the last of two counts", async () => {
  const { dir, writeAt } = await usedFile();
  const killFirst = await serve(dir, "server-1");
  const killSecond = await serve(dir, "server-2");
  writeAt(10);
  await killFirst();
  writeAt(20);
  expect(await verdictOf(dir)).toBe("matches");
  await killSecond();
  await isClosed(dir);
  expect(await verdictOf(dir)).toBe("matches");
  writeAt(21);
  expect(await verdictOf(dir)).toBe("written");
});

test.each<[string, (file: Awaited<ReturnType<typeof usedFile>>) => Promise<unknown>]>([
  ["another guest", ({ dir }) => noteGuest(dir, false)],
  ["a server", ({ dir }) => serve(dir, "server-1")],
  ["a later stamp, as from release 0.6.0", ({ note }) => note(1)],
  ["a write of the worker", ({ dir }) => permitDestruction(dir, { kind: "store-tpm" })],
])("a closing time does not count after %s", async (_title, use) => {
  const file = await usedFile();
  await noteGuest(file.dir, true);
  await noteGuestEnd(file.dir);
  await use(file);
  file.writeAt(10);
  expect(await verdictOf(file.dir)).toBe("matches");
});

test("where a replay may set the time, a write after the first start of the daemon is evident", async () => {
  const { dir, writeAt } = await usedFile("former");
  const onZfs = { isTimeUncertain: true };
  writeAt(10);
  await closeAfterCrash(dir);
  expect(await verdictOf(dir, onZfs)).toBe("matches");
  writeAt(20);
  await closeAfterCrash(dir);
  expect(await verdictOf(dir, onZfs)).toBe("written");
});
