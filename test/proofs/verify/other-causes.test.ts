/** Mistakes in the collection of trace files are reported as such, and no correct node is accused. */

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { followTraces } from "../../../src/checker/verify/follow/follow.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";

const accepted = resolve(import.meta.dirname, "../../samples/accepted");

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-files-"));
  cpSync(join(accepted, "leader-killed"), root, { recursive: true });
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const last = "n1/trace-000002-0001.jsonl";
const foreign = join(accepted, "joint-change/n1/trace-000001-0001.jsonl");

test.each([
  [
    "the last file of a node is missing",
    () => rmSync(join(root, last)),
    "TRACE_GAP",
    "the last lines of n1 (96e5c927-",
  ],
  ["a file is of another cluster", () => cpSync(foreign, join(root, "x.jsonl")), "TRACE_INVALID", "different clusters"],
  ["a file is there twice", () => cpSync(join(root, last), join(root, "x.jsonl")), "TRACE_GAP", "begins with the same"],
])("%s", async (_what, change, code, what) => {
  change();
  const options = { paths: [root], specDirectory: ownSpecDirectory() };
  const expected = { kind: "rejected", code, what: expect.stringContaining(what) };
  expect(await verifyTraces(options)).toMatchObject(expected);
  const followed = await followTraces({ ...options, silenceTimeoutMs: 2_000, signal: new AbortController().signal });
  expect(followed.verdict).toMatchObject(expected);
});
