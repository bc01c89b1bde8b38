import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import * as fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import { readExport } from "../../../src/audit/export-reader.ts";
import { type ExportContent, exportText } from "../../../src/audit/export-writer.ts";
import type { ExportEvent, ExportGap } from "../../../src/audit/records.ts";
import { reportExport } from "../../../src/cli/checks/export-report.ts";
import { exportTrace } from "../../../src/cli/checks/trace-export.ts";
import { writeEvidence } from "../../../src/trace/exports/evidence.ts";
import { ExportFile } from "../../../src/trace/exports/export-file.ts";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import type { Json } from "../../system/support/program.ts";
import { linesOutsideSchema } from "./export-schema.ts";
import {
  hashedAgain,
  recordsIn,
  SampleAuthority,
  sampleEvent,
  sampleHead,
  sampleLines,
  sampleText,
  signed,
  signingNode,
} from "./sample-export.ts";

const checkExport = (path: string, flags: { unpack: string; signer?: string[] }) =>
  reportExport(path, { ...flags, replay: false, specDirectory: "", release: "" });

const scratch = mkdtempSync(join(tmpdir(), "blixard-records-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));
let paths = 0;
const newPath = (ending = ""): string => join(scratch, `${++paths}${ending}`);

function saved(text: string): string {
  const path = newPath();
  writeFileSync(path, text);
  return path;
}

const head = { ...sampleHead, signed: false };
const unsigned = (changes: Partial<ExportContent> = {}): string => sampleText({ head, ...changes });
const lastLines: ExportGap = { of: "lines", node: signingNode, fromSeq: 9_000, toSeq: null, reason: "it was removed" };

function bodiesIn(text: string, kind: string): readonly Json[] {
  const bodies: unknown[] = [];
  readExport(saved(text), { onRecord: (record) => record.kind === kind && bodies.push(record.body) });
  return bodies;
}

test("the published schema covers every line of both forms, and no unknown field", () => {
  const gaps: ExportGap[] = [
    lastLines,
    { of: "checkpoint", reason: "" },
    { of: "events", fromMs: 1, toMs: null, reason: "" },
  ];
  const ofCluster = signed(sampleText({ checkpoint: "{}\n", gaps }), new SampleAuthority().issue());
  const ofFiles = newPath();
  writeEvidence(ofFiles, sampleLines, { redact: false });
  for (const text of [ofCluster, readFileSync(ofFiles, "utf8")]) {
    expect(linesOutsideSchema(text)).toEqual([]);
    const extended = recordsIn(text).map((record) => JSON.stringify({ ...record, body: { ...record.body, more: 1 } }));
    expect(linesOutsideSchema(extended.join("\n"))).toEqual(extended);
  }
});

test("a record that does not fit the schema, or stands in the wrong place, is refused", () => {
  const refusalOf = (change: Parameters<typeof hashedAgain>[1]) => () =>
    readExport(saved(hashedAgain(unsigned(), change)));
  expect(refusalOf(([first]) => delete first!.body.release)).toThrow("head record does not fit the schema");
  expect(refusalOf(([first]) => (first!.body = null))).toThrow("the form is undefined");
  expect(refusalOf((all) => (all[3]!.body.more = 1))).toThrow('unknown field "more"');
  expect(refusalOf((all) => (all[3]!.body.timeMs = "noon"))).toThrow('"timeMs" must be number');
  expect(refusalOf((all) => all.splice(6, 0, all[1]!))).toThrow("kind gap cannot stand here");
  expect(refusalOf((all) => all.splice(2, 1))).toThrow("1 acknowledgements, and 0 are there");
});

/** Returns the lines without the end of a file after which its node has restarted. */
function linesWithGap() {
  const second = sampleLines.find(({ line }) => line.event === "Header" && line.seq > 1)!.line;
  const lines = sampleLines.filter(({ line }) => line.node !== second.node || line.seq <= 3 || line.seq >= second.seq);
  return {
    lines,
    gap: { of: "lines", node: second.node, fromSeq: 4, toSeq: second.seq - 1, reason: "damaged" } as const,
  };
}

test("lines may be missing only where a gap says so", () => {
  const { lines, gap } = linesWithGap();
  expect(readExport(saved(unsigned({ lines, gaps: [gap] }))).lines).toBe(lines.length);
  for (const gaps of [[], [{ ...gap, fromSeq: 5 }]])
    expect(() => readExport(saved(unsigned({ lines, gaps })))).toThrow("lines are missing");
});

test("unpacked traces with a gap are not exported in the form that would hide it", async () => {
  const { lines, gap } = linesWithGap();
  const unpack = newPath();
  await checkExport(saved(unsigned({ lines, gaps: [gap] })), { unpack });
  const connect = (): never => expect.unreachable("files need no daemon");
  const options = { connect, timeoutMs: undefined, specDirectory: "", allowTorn: false, redact: false };
  await expect(exportTrace({ ...options, paths: [unpack], audit: newPath() })).rejects.toMatchObject({
    code: "TRACE_GAP",
  });
});

test("any text of an event comes back as it was", async () => {
  const texts = fc.string({
    unit: fc.oneof(
      fc.constantFrom(...'\u2028\u2029\r\n"\\}\ufeff', "\ud800"),
      fc.integer({ min: 0, max: 0xffff }).map((code) => String.fromCharCode(code)),
    ),
  });
  const comesBack = (text: string): void => {
    const events = [{ ...sampleEvent, text, subject: text }];
    expect(bodiesIn(unsigned({ events, lines: [] }), "event")).toEqual(events);
  };
  await fc.assert(fc.property(texts, comesBack), { numRuns: 50 });
});

test("a checkpoint may be longer than a line", () => {
  const checkpoint = "😀x".repeat(1 << 20);
  const parts = bodiesIn(unsigned({ checkpoint, lines: [] }), "checkpoint");
  expect([parts.length, parts.map(({ text }) => text).join("") === checkpoint]).toEqual([3, true]);
});

test("the writer takes events only as its text is read", () => {
  let taken = 0;
  function* endless(): Generator<ExportEvent> {
    for (;;) yield { ...sampleEvent, index: ++taken };
  }
  const pieces = exportText({
    head,
    checkpoint: "",
    gaps: [],
    acknowledgements: [],
    roles: [],
    events: endless(),
    lines: [],
  });
  pieces.next();
  expect(taken).toBeLessThan(1_000);
});

test("an export without source addresses has none, also if the history has sent them", () => {
  expect(unsigned()).toContain(sampleEvent.source);
  expect(unsigned({ head: { ...head, sourceAddresses: "omitted" } })).not.toContain(sampleEvent.source);
});

test("redaction covers users, credentials, addresses and texts, with the pseudonyms of the lines", () => {
  const events: ExportEvent[] = [
    sampleEvent,
    { ...sampleEvent, what: "renamed", subject: "payroll", text: "former name web", by: "bob", source: "local:n1" },
    { ...sampleEvent, what: "moved", text: `from worker n1 (${signingNode})`, by: "@local" },
    { ...sampleEvent, kind: "access", what: "vm-delete", text: "refused: VM web is protected (WRONG_STATE)" },
    { ...sampleEvent, kind: "member", what: "joined", subject: "n1", vm: "", text: "voter at 192.0.2.9:7000" },
    { ...sampleEvent, kind: "user", what: "added", subject: "bob", vm: "", text: "operator" },
    { ...sampleEvent, kind: "backup", what: "schedule-set", subject: "payroll", vm: "", text: "to /srv/alice" },
  ];
  const text = unsigned({ head: { ...head, redacted: true }, events });
  expect(text).not.toMatch(/alice|bob|payroll|\bweb\b|\bn[123]\b|192\.0\.2|a1b2c3d4e5f6|ticket/);
  expect(bodiesIn(text, "event")).toMatchObject([
    { subject: "vm-1", vm: sampleEvent.vm, by: "user-1", credential: "key:1", source: "address-1" },
    { subject: "vm-2", text: "former name vm-1", by: "user-2", source: "address-2" },
    { text: `from ${signingNode}`, by: "@local" },
    { subject: "vm-1", text: "refused: redacted" },
    { subject: expect.stringMatching(/^node-/), text: "redacted" },
    { subject: "user-2" },
    { subject: "name-1" },
  ]);
  expect(bodiesIn(text, "line")).toContainEqual(expect.objectContaining({ vm: "vm-1" }));
  expect(bodiesIn(text, "head")).toMatchObject([{ sourceAddresses: "redacted", created: { by: "user-1" } }]);
});

test("`verify` learns the gaps of a compressed export from its unpacked directory", async () => {
  const text = unsigned({ gaps: [lastLines] });
  const path = newPath(".gz");
  const file = new ExportFile(path);
  file.write(text);
  file.finish();
  file.close();
  expect(gunzipSync(readFileSync(path)).toString()).toBe(text);
  const unpack = newPath();
  await checkExport(path, { unpack });
  expect(await verifyTraces({ paths: [unpack], specDirectory: ownSpecDirectory() })).toMatchObject({
    kind: "accepted",
    lines: sampleLines.length,
    warnings: expect.arrayContaining([expect.stringContaining("from 9000 on are missing (it was removed)")]),
  });
});

test("an export that is refused leaves no lines to verify", async () => {
  const path = saved(signed(sampleText(), new SampleAuthority().issue()));
  const unpack = newPath();
  const signer = [new SampleAuthority().fingerprint];
  await expect(checkExport(path, { unpack, signer })).rejects.toMatchObject({ code: "SIGNER_UNKNOWN" });
  expect(readdirSync(unpack)).toEqual([]);
});
