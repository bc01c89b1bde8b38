/**
 * Marks that a volume at rest is equal to its second copy, so that the next start needs no comparison. The mark names
 * the row of the copy (`since`), and is void when the file has changed. A mark that is lost costs only the comparison.
 */

import { open, rm } from "node:fs/promises";
import { join } from "node:path";

import { syncDirectory } from "../system/own-directory.ts";
import type { RunDir } from "./driver.ts";
import { readJson, writeJson } from "./run-directory.ts";
import { volumePath } from "./volume-file.ts";

const file = "equal.json";

/** Makes the volume durable. Marks it if `makeEqual` resolves, which must leave the copy equal and durable. */
export async function markEqual(dir: RunDir, since: number, makeEqual?: () => Promise<unknown>): Promise<void> {
  const stamp = await stampOf(dir);
  await makeEqual?.();
  await writeJson(dir, file, { since, stamp }).catch(() => undefined); // a full disk
}

/** Returns whether the mark holds for this row. It is removed durably, because a guest is about to write. */
export async function takeEqualMark(dir: RunDir, since: number): Promise<boolean> {
  try {
    const mark = await readJson(dir, file);
    if (mark === null) return false;
    await rm(join(dir.path, file));
    await syncDirectory(dir.path);
    return mark["since"] === since && mark["stamp"] === (await stampOf(dir));
  } catch {
    return false;
  }
}

async function stampOf(dir: RunDir): Promise<string> {
  const volume = await open(volumePath(dir), "r");
  try {
    await volume.sync();
    const { ino, size, mtimeNs, ctimeNs } = await volume.stat({ bigint: true });
    return `${ino} ${size} ${mtimeNs} ${ctimeNs}`;
  } finally {
    await volume.close();
  }
}
