/** Quotas of projects and ranges of addresses in traces (`spec/Quotas.tla`). */

import { expect, test } from "vitest";
import { redaction } from "../../../src/trace/exports/redaction.ts";
import { lineProblem } from "../../../src/trace/schema.ts";
import type { Files, Line } from "../../conformance/sample-files.ts";
import { bundled, type SourceMistake } from "../simulation/planted-sources.ts";
import { runWithQuotas } from "../simulation/quotas.ts";
import { expectValidResult } from "../simulation/valid-result.ts";
import { applied, filesOf, invariantBrokenBy } from "./changed-run.ts";
import { tracesOf, verifyRest, withoutFirst } from "./removed-lines.ts";

const run = runWithQuotas(1);
const lines = run.lines.flatMap((node) => node.lines);

interface Change {
  share?: { cpus: number; diskMib: number };
  limits: { cpus?: number; diskMib?: number };
}

const shares = (files: Files): Change[] => applied<Change>(files, "quotaChanges").filter((it) => it.share?.cpus);

test("runs are accepted, also with crashes and snapshots", async () => {
  expect(lines.map(lineProblem).filter((problem) => problem !== null)).toEqual([]);
  expect(shares(filesOf(run)).length).toBeGreaterThan(20);
  await expectValidResult(run);
  for (const seed of [2, 3]) await expectValidResult(runWithQuotas(seed, ["crash", "snapshot", "isolate-leader"]));
});

test("a run is accepted from any place on", async () => {
  const traces = tracesOf(runWithQuotas(4, ["crash", "snapshot"]));
  const verdict = await verifyRest(
    traces.map((all, at) => withoutFirst(all, Math.floor(all.length * (0.3 + at / 10)))),
  );
  expect(verdict).toMatchObject({ what: expect.stringContaining("are accepted") });
});

test("redacted lines have no project and no address, and are accepted", async () => {
  const redact = redaction();
  const files: Files = new Map(run.lines.map((node) => [node.name, node.lines.map(redact) as unknown as Line[]]));
  const secrets = /"red"|"blue"|10,100,0|10\.100\./;
  expect([lines, [...files.values()]].map((some) => secrets.test(JSON.stringify(some)))).toEqual([true, false]);
  expect(await invariantBrokenBy(files)).toBe("accepted");
});

const lies: Readonly<Record<string, readonly [law: string, lie: (files: Files) => void]>> = {
  "a VM takes more than its project has": [
    "StaysWithinLimits",
    (files) => shares(files).forEach(({ share }) => (share!.diskMib += 1_000)),
  ],
  "a VM brings a higher limit": [
    "StaysWithinLimits",
    (files) => shares(files).forEach(({ limits }) => (limits.cpus = 99)),
  ],
  "a VM counts with fewer processors than it has": [
    "StaysWithinLimits",
    (files) => shares(files).forEach(({ share }) => (share!.cpus = 1)),
  ],
  "one node leaves out what entries do to projects": [
    "VmsAgree",
    (files) => files.get("n3")!.forEach((line) => delete line["quotaChanges"]),
  ],
  "a VM has another address than the one in the range": [
    "AddressesAreInRange",
    (files) => {
      for (const { claims } of applied<{ claims?: { addresses: { address: string }[] } }>(files, "vmChanges"))
        for (const claim of claims?.addresses ?? []) claim.address = claim.address.replace("10.100.", "10.200.");
    },
  ],
};

test.each(Object.entries(lies))("%s", async (_what, [invariant, lie]) => {
  const files = filesOf(run);
  lie(files);
  expect(await invariantBrokenBy(files)).toBe(invariant);
});

const mistakes: Readonly<Record<string, SourceMistake>> = {
  "a change of a VM is not held against the limits": {
    file: "core/state-machine/decisions/access/project.ts",
    right: '"vm-create",\n  "vm-set",',
    wrong: '"vm-create",',
    caughtBy: ["StaysWithinLimits"],
  },
  "a VM gets the address of a worker": {
    file: "core/state-machine/decisions/networks/network-addresses.ts",
    right: "number < first || number > last || ",
    wrong: "number < first || ",
    caughtBy: ["AddressesAreInRange"],
  },
};

test.each(Object.entries(mistakes))("the check finds that %s", async (_what, mistake) => {
  const planted = await bundled<typeof import("../simulation/quotas.ts")>("test/proofs/simulation/quotas.ts", mistake);
  let invariant = "accepted";
  for (let seed = 1; seed <= 10 && invariant === "accepted"; seed++)
    invariant = await invariantBrokenBy(filesOf(planted.runWithQuotas(seed)));
  expect(mistake.caughtBy).toContain(invariant);
});
