/** A crash while a former node is set aside loses nothing, and the next start completes the change (row O7). */

import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { finishSettingAside } from "../../../../src/daemon/host/set-aside.ts";

const moved = ["blixard.db", "blixard.db-wal", "log", "mark", "tls", "traces"];
const vm = "vms/00000000-0000-4000-8000-000000000001";

test.each([0, 1, 4, 6, 7])("after %i steps", async (steps) => {
  const dataDir = mkdtempSync(join(tmpdir(), "blixard-set-aside-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const at = (path: string): string => join(dataDir, path);
  for (const path of ["former/id", `${vm}/snapshots`, "images"]) mkdirSync(at(path), { recursive: true });
  const files = [...moved, "node.yaml", "former/id/brought.json", `${vm}/disk.raw`, `${vm}/identity.json`];
  for (const path of files) writeFileSync(at(path), "");
  writeFileSync(at("former/unfinished"), "id");
  const renames = [...moved.map((name) => [name, `former/id/${name}`]), ["former/id/brought.json", "brought.json"]];
  for (const [from, to] of renames.slice(0, steps)) renameSync(at(from!), at(to!));

  await finishSettingAside(dataDir);
  expect(readdirSync(dataDir)).toEqual(["brought.json", "former", "images", "lock", "node.yaml", "vms"]);
  expect([readdirSync(at("former")), readdirSync(at("former/id"))]).toEqual([["id"], moved]);
  expect(readdirSync(at(vm))).toEqual(["disk.raw", "snapshots"]);
});

test("a file that cannot be moved is named, and the change completes when that is corrected", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "blixard-set-aside-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const obstacle = join(dataDir, "former/id/mark");
  mkdirSync(obstacle, { recursive: true });
  writeFileSync(join(dataDir, "mark"), "");
  writeFileSync(join(dataDir, "former/unfinished"), "id");
  await expect(finishSettingAside(dataDir)).rejects.toMatchObject({
    code: "DISK_FAILED",
    message: expect.stringContaining(obstacle),
  });
  rmSync(obstacle, { recursive: true });
  await finishSettingAside(dataDir);
  expect([readdirSync(join(dataDir, "former")), readdirSync(join(dataDir, "former/id"))]).toEqual([["id"], ["mark"]]);
});
