import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { simulate } from "../../../src/sim/simulate.ts";
import { writeTraces } from "../../../src/sim/write-traces.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { readExport } from "../../../src/audit/export-reader.ts";
import { writeEvidence } from "../../../src/trace/exports/evidence.ts";
import { openRun } from "../../../src/trace/reading/merge.ts";
import { redaction } from "../../../src/trace/exports/redaction.ts";
import { lineProblem } from "../../../src/trace/schema.ts";
import { readSchema } from "../../../src/trace/schema-file.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { Unpacking } from "../../../src/trace/exports/unpack.ts";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { sampleLines, stamp } from "../../unit/trace/sample-lines.ts";
import { fileURLToPath } from "node:url";
import { checkRun } from "../../../src/checker/verify/run-check.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-redaction-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

test("the schema describes the content of every text", () => {
  const silent: string[] = [];
  const visit = (node: unknown, path: string): void => {
    if (typeof node !== "object" || node === null) return;
    const { type, holds } = node as { readonly type?: unknown; readonly holds?: unknown };
    if (
      type === "string" &&
      !["word", "vm-name", "node-name", "address", "firewall-rule", "free-text"].includes(String(holds))
    )
      silent.push(path);
    for (const [name, inside] of Object.entries(node)) visit(inside, `${path}/${name}`);
  };
  visit(readSchema(), "");
  expect(silent).toEqual([]);
});

test.each(sampleLines.map((line) => [line.event, line] as const))("%s: a redacted line fits the schema", (_, line) => {
  expect(lineProblem(redaction()(line))).toBeNull();
});

test("all names and texts of users are removed", () => {
  const redact = redaction();
  const command = { op: "vm-preempt", vm: "low", uuid: "u-1", node: "", start: false, generation: 1, observed: "" };
  const lines = [
    { ...stamp, event: "Header", group: "node", schema: 1, name: "db-host", cluster: "c", version: "1", timeMs: 1 },
    { ...stamp, event: "StopVm", vm: "secret", uuid: "u-2", generation: 1 },
    {
      ...stamp,
      event: "ClientRequest",
      term: 1,
      role: "Leader",
      lastLogIndex: 1,
      commitIndex: 0,
      entries: [{ kind: "vm", term: 1, count: 1, command: { ...command, by: "secret" } }],
    },
    {
      ...stamp,
      event: "ExpireLease",
      worker: "n3",
      epoch: 4,
      silentMs: 1,
      failoverAfterMs: 2,
      leaseMs: 1,
      killBudgetMs: 0,
      driftPermille: 1,
      asserted: "Ms Miller pulled the plug",
    },
  ] as unknown as TraceLine[];
  for (const line of lines) expect(lineProblem(line)).toBeNull();
  const redacted = lines.map(redact);
  expect(redacted).toMatchObject([
    { name: "node-1" },
    { vm: "vm-1" },
    { entries: [{ command: { vm: "vm-2", by: "vm-1" } }] },
    { worker: "n3", asserted: "redacted" },
  ]);
  expect(JSON.stringify(redacted)).not.toMatch(/secret|low|db-host|Miller/);
});

test("a correct run with preemptions is still accepted after its redaction", async () => {
  const options = { nodes: 3, seconds: 12, faults: [], thinkMs: 40, vmShare: 0.8, leases: true, scarce: true };
  let result = simulate({ ...options, seed: 1 });
  for (let seed = 2; seed <= 30 && result.stats.preemptions === 0; seed++) result = simulate({ ...options, seed });
  expect(result.stats.preemptions).toBeGreaterThan(0);
  writeTraces(result, join(scratch, "run"));
  const { lines } = openRun(findRuns([join(scratch, "run")])[0]!, { schema: true, allowTorn: false, warn: () => {} });
  const file = join(scratch, "evidence.jsonl");
  writeEvidence(file, lines, { redact: true });
  expect(readFileSync(file, "utf8")).toMatch(/"by":"vm-\d+"/);
  const unpacking = new Unpacking(join(scratch, "unpacked"));
  readExport(file, { onRecord: (record) => record.kind === "line" && unpacking.add(record.body) });
  unpacking.finish();
  const verdict = await verifyTraces({ paths: [join(scratch, "unpacked")], specDirectory: ownSpecDirectory() });
  expect(verdict).toMatchObject({ kind: "accepted" });
});

test("the addresses of VMs are replaced, and the lines are still accepted", async () => {
  const sample = fileURLToPath(new URL("../../samples/accepted/networks", import.meta.url));
  const { nodes, lines } = openRun(findRuns([sample])[0]!, { schema: true, allowTorn: false, warn: () => {} });
  const redact = redaction();
  const all = [...lines];
  const redacted = all.map((one) => ({ ...one, line: redact(one.line) }));
  const text = (some: typeof all): string => JSON.stringify(some.map(({ line }) => line));
  expect([all, redacted].map((some) => /"10\.100\./.test(text(some)))).toEqual([true, false]);
  const verdict = await checkRun(() => ({ nodes, lines: redacted }), { specDirectory: ownSpecDirectory() });
  expect(verdict).toMatchObject({ kind: "accepted" });
});
