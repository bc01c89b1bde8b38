import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { AuditExports } from "../../../../../src/daemon/services/traces/audit-exports.ts";
import { eventually } from "../../../../system/support/eventually.ts";
import { SampleAuthority, sampleHead } from "../../../audit/sample-export.ts";

const dataDir = mkdtempSync(join(tmpdir(), "blixard-exports-"));
afterAll(() => rmSync(dataDir, { recursive: true, force: true }));

const key = new SampleAuthority().issue();
const { cluster, created, members } = sampleHead;
const job = {
  cluster,
  created,
  members,
  group: null,
  fromMs: null,
  toMs: null,
  redact: false,
  maySeeSources: true,
  level: 9,
  users: [],
  acknowledgements: [],
};

const exportsOf = (script: string): AuditExports => new AuditExports(() => ["sh", "-c", script], dataDir);
const begin = (exports: AuditExports, signal = new AbortController().signal) => exports.make(job, key, signal);

async function outcomeOf(parts: ReturnType<typeof begin>) {
  const outcome = { text: "", warnings: [] as string[], error: undefined as unknown };
  try {
    for await (const { data = "", warnings = [] } of parts) {
      outcome.text += String(data);
      outcome.warnings.push(...warnings);
    }
  } catch (error) {
    outcome.error = error;
  }
  return outcome;
}

test("the daemon signs the hash of the bytes that it has sent", async () => {
  const script = `read job; echo one; echo '{"kind":"warning","text":"a gap"}' >&2; echo two`;
  const { text, warnings } = await outcomeOf(begin(exportsOf(script)));
  const [one, two, last = ""] = text.split("\n");
  expect([one, two, warnings]).toEqual(["one", "two", ["a gap"]]);
  expect(JSON.parse(last).body.sha256).toBe(createHash("sha256").update("one\ntwo\n").digest("hex"));
});

test.for([
  [`echo '{"kind":"failure","code":"DISK_FULL","message":"no room"}' >&2; exit 1`, "DISK_FULL", "no room"],
  ["echo out of memory >&2; kill -9 $$", "FAILED", "ended with SIGKILL: out of memory"],
] as const)("it signs nothing after `%s`", async ([end, code, message]) => {
  expect(await outcomeOf(begin(exportsOf(`echo one; ${end}`)))).toMatchObject({
    text: "one\n",
    error: { code, message: expect.stringContaining(message) },
  });
});

test("a program that does not start is an error for users", async () => {
  const { error } = await outcomeOf(begin(new AuditExports(() => [join(dataDir, "missing")], dataDir)));
  expect(error).toMatchObject({ code: "FAILED", message: expect.stringContaining("did not start") });
});

test.for(["echo one; exec cat", "exec yes"])(
  "one export runs at a time, and `%s` ends when its client leaves",
  async (script) => {
    const exports = exportsOf(script);
    const client = new AbortController();
    const first = begin(exports, client.signal);
    await first.next();
    expect((await outcomeOf(begin(exports))).error).toMatchObject({ code: "OVERLOADED" });
    client.abort();
    expect((await outcomeOf(first)).text).not.toContain("signature");
    const second = begin(exports);
    expect(await second.next()).toMatchObject({ done: false });
    await second.return(undefined);
    await eventually(() => !existsSync(join(dataDir, "export-in-progress")), 10_000, "the copies are removed");
  },
);

test("a daemon that starts removes the copies of an export that was interrupted", async () => {
  const left = join(dataDir, "export-in-progress", "copies");
  mkdirSync(left, { recursive: true });
  exportsOf("true");
  await eventually(() => !existsSync(left), 10_000, "the copies are removed");
});
