/** The waits of a daemon at boot. `test/system/machines/servers.test.ts` has them under systemd, with a real mount. */

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import { exitOfService } from "../../../../../src/cli/terminal/service-manager.ts";
import { awaitMachine, rethrowStartFailure } from "../../../../../src/cli/work/machine/boot-wait.ts";
import { userNotes, writeNote } from "../../../../../src/base/os/node-note.ts";

/** An address for documentation, which the test only tries to bind. */
const absent = "203.0.113.77:7100";
let root: string;
let dataDir: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-boot-"));
  dataDir = join(root, "data");
  mkdirSync(dataDir);
  vi.stubEnv("XDG_CONFIG_HOME", root);
  vi.stubEnv("NOTIFY_SOCKET", join(root, "notify"));
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

const bringData = (): void => writeFileSync(join(dataDir, "blixard.db"), "");

/** Returns what the daemon has waited for. Each pause takes ten seconds of a clock that the test drives. */
async function waitsOf(listen: string, meanwhile = (): void => {}): Promise<readonly string[]> {
  const said: string[] = [];
  let nowMs = 0;
  const sleep = async (): Promise<void> => {
    nowMs += 10_000;
    meanwhile();
  };
  await awaitMachine({ dataDir, listen }, { now: () => nowMs, sleep }, ({ what }) => void said.push(what));
  return said;
}

test("an empty directory waits only if it has a note", async () => {
  writeNote(userNotes()!, join(root, "other"));
  expect(await waitsOf("127.0.0.1:7100")).toEqual([]);
  writeNote(userNotes()!, dataDir);
  expect(await waitsOf("127.0.0.1:7100", bringData)).toEqual([
    `the data of its node in ${dataDir}: the directory is empty`,
  ]);
  expect(await waitsOf("127.0.0.1:7100")).toEqual([]);
});

test("a directory whose former node was just set aside does not wait", async () => {
  writeNote(userNotes()!, dataDir);
  mkdirSync(join(dataDir, "former"));
  expect(await waitsOf("127.0.0.1:7100")).toEqual([]);
});

test("a wait for the address ends with a status after which systemd starts the daemon again", async () => {
  const unit = readFileSync(new URL("../../../../../share/systemd/blixard.service", import.meta.url), "utf8");
  const lasting = /^RestartPreventExitStatus=(.*)$/m.exec(unit)![1]!.split(" ").map(Number);
  bringData();
  const refusal = new UserError("INVALID_ARGUMENT", "cannot listen");
  for (const start of [() => waitsOf(absent), () => rethrowStartFailure({ dataDir, listen: absent }, refusal)]) {
    const error: UserError = await start().catch((thrown) => thrown);
    expect(error.message).toContain("without the address 203.0.113.77: this machine does not have it");
    expect([0, ...lasting]).not.toContain(exitOfService(error.code, error.exit));
  }
  await expect(rethrowStartFailure({ dataDir, listen: "127.0.0.1:7100" }, refusal)).rejects.toBe(refusal);
});

test("neither a new node nor a daemon without systemd waits for its address", async () => {
  expect(await waitsOf(absent)).toEqual([]);
  bringData();
  vi.stubEnv("NOTIFY_SOCKET", undefined);
  expect(await waitsOf(absent)).toEqual([]);
});
