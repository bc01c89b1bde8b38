import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CheckpointStore } from "../../../src/trace/checkpoint-files.ts";
import {
  type CheckpointContent,
  latestCheckpoint,
  writeCheckpoint,
} from "../../../src/checker/verify/checkpoints/checkpoint.ts";

test("a checkpoint of another member becomes the latest one, unless it is damaged", async () => {
  const root = mkdtempSync(join(tmpdir(), "blixard-checkpoints-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const from = new CheckpointStore(join(root, "from"));
  const to = new CheckpointStore(join(root, "to"));
  const write = ({ directory }: CheckpointStore, previous: string) =>
    writeCheckpoint(directory, { previous, nodes: [], members: [], lost: [] } as unknown as CheckpointContent);
  for (const previous of ["a", "b", "c"]) write(to, previous);
  write(from, "d");
  const sent = write(from, "e".repeat(200_000));
  const file = (await from.find(sent.hash))!;
  expect(await to.find(sent.hash)).toBeUndefined();

  await to.store(sent.hash, from.read(file));
  expect(latestCheckpoint(to.directory)).toEqual(sent);
  const path = join(from.directory, file);
  writeFileSync(path, readFileSync(path, "utf8").replace("eeeeeeeeee", "ffffffffff"));
  await expect(to.store(sent.hash, from.read(file))).rejects.toThrow("does not have the hash");
  expect(readdirSync(to.directory)).toEqual(["checkpoint-000001.json", "checkpoint-000002.json"]);
  expect(latestCheckpoint(to.directory)).toEqual(sent);
});
