import { join } from "node:path";
import { expect, test } from "vitest";
import type { TraceLine } from "../../src/trace/event.ts";
import { verifyLines, verifyTraces } from "../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../src/checker/verify/load-specification.ts";
import { type Files, find, load, restartFrom } from "./sample-files.ts";

const sample = join(import.meta.dirname, "../samples/worker-paused");

/** Returns the lines of each node in order. */
function byNode(files: Files): TraceLine[][] {
  const lines = [...files.values()].flat();
  return [...new Set(lines.map(({ node }) => node))].map(
    (node) => lines.filter((line) => line.node === node) as unknown as TraceLine[],
  );
}

// Two workers with leases. The worker with a VM is stopped by SIGSTOP until the VM runs on the other one, then
// continues.
test("the original run of real daemons is accepted", { timeout: 300_000 }, async () => {
  const verdict = await verifyTraces({ paths: [sample], specDirectory: ownSpecDirectory() });
  expect(verdict).toMatchObject({ kind: "accepted", warnings: [] });
});

test("a daemon may adopt a VM that has moved, if it has not applied the move yet", { timeout: 300_000 }, async () => {
  const files = load(sample);
  const launched = find(files, (line) => line.event === "VmReady" && line["generation"] === 2).line;
  const {
    path,
    lines,
    line: { node },
  } = find(files, (line) => line.event === "LaunchVm" && line["generation"] === 1);
  // At this line, the worker has received the entry that declares its lease expired, but has not applied it.
  const at = lines.findIndex((line) => line["lastLogIndex"] === 21);
  const { vm, uuid } = launched;
  restartFrom(
    files,
    { path, lines, at, line: lines[at]! },
    20,
    [{ event: "AdoptVm", vm, uuid, generation: 1 }],
    launched.clock,
  );
  const verdict = await verifyLines(byNode(files), { specDirectory: ownSpecDirectory() });
  expect(verdict).toMatchObject({ kind: "accepted" });
  expect([...files.values()].flat().filter(({ event }) => event === "AdoptVm")).toMatchObject([{ node }]);
});
