/** Traces of real daemons of release 0.3.0, at level 6. Each ends with a few lines that no correct node writes. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { TraceLine } from "../../../src/trace/event.ts";
import { type Files, type Line, load } from "../../conformance/sample-files.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { invariantBrokenBy } from "./changed-run.ts";
import { verifyRest, withoutFirst } from "./removed-lines.ts";

/** Returns the run as one file for each node. */
function unpacked(name: string): Files {
  const directory = mkdtempSync(join(tmpdir(), "blixard-lie-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  execFileSync("tar", ["-C", directory, "-xzf", samplePath("lies", `${name}.tar.gz`)]);
  const files: Files = new Map();
  for (const [path, lines] of load(directory)) {
    const [node = ""] = path.split("/");
    files.set(node, [...(files.get(node) ?? []), ...lines]);
  }
  return files;
}

const lastLine = (files: Files, node: string, event: string): Line =>
  files.get(node)!.findLast((line) => line.event === event)!;

test.each([
  ["long-lease-ignored-runs-twice", "AtMostOneOwnerRunning"],
  ["guest-killed-without-entry", "NoVmChangeWithoutCommit"],
  ["members-from-before-removal", "MembershipAgreedAfterRemove"],
])("%s breaks %s", async (name, invariant) => {
  expect(await invariantBrokenBy(unpacked(name))).toBe(invariant);
});

test("a worker that has heard of the end of its lease may not hold it, also if it held it before", async () => {
  const files = unpacked("long-lease-ignored-runs-twice");
  const heard = lastLine(files, "n2", "HandleAppendEntriesRequest");
  const held = lastLine(files, "n2", "HoldLease");
  [heard.clock, held.clock] = [held.clock, heard.clock];
  files.get("n2")!.sort((one, other) => one.clock - other.clock);
  expect(await invariantBrokenBy(files)).toBe("AtMostOneOwnerRunning");
});

test("without a message from after the expiry, the lines of the worker may be earlier than it", async () => {
  const files = unpacked("long-lease-ignored-runs-twice");
  const lines = files.get("n2")!;
  lines.splice(lines.indexOf(lastLine(files, "n2", "HandleAppendEntriesRequest")), 1);
  expect(await invariantBrokenBy(files)).toBe("accepted");
});

test("a lease that an operator has ended may still be valid for its worker", async () => {
  const files = unpacked("long-lease-ignored-runs-twice");
  lastLine(files, "n1", "ExpireLease")["asserted"] = "ada: powered off";
  expect(await invariantBrokenBy(files)).toBe("accepted");
});

test("a guest that shuts down by itself is reported as stopped", async () => {
  const files = unpacked("guest-killed-without-entry");
  lastLine(files, "n1", "VmEnded")["how"] = "guest-shutdown";
  expect(await invariantBrokenBy(files)).toBe("accepted");
});

// A client that uses the ids of its requests twice causes the same lines. `reasons.test.ts` has this lie at level 7.
test("below level 7, a stop and a delete without effect may have been refused", async () => {
  expect(await invariantBrokenBy(unpacked("committed-stop-and-delete-ignored"))).toBe("accepted");
});

test("outdated members are also found in the first state of a node whose earlier lines were removed", async () => {
  const files = unpacked("members-from-before-removal");
  const lie = lastLine(files, "n2", "Resume");
  const traces = [...files.values()].map((lines) => {
    const spaced = lines.map((line) => ({ ...line, clock: line.clock * 2 }) as unknown as TraceLine);
    return lines.includes(lie) ? withoutFirst(spaced, lines.indexOf(lie)) : spaced;
  });
  expect(await verifyRest(traces)).toMatchObject({ breaks: { law: "MembershipAgreedAfterRemove" } });
});
