/** `trace check-export --html` with exports of sample traces. */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { ExportContent } from "../../../src/audit/export-writer.ts";
import type { ClusterHead, ExportProtection } from "../../../src/audit/records.ts";
import { formatDuration } from "../../../src/client/values/duration.ts";
import { nameAmong } from "../../../src/trace/render.ts";
import { specificationHash } from "../../../src/checker/verify/checkpoints/continuation.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { blixard, root } from "../../unit/cli/captured.ts";
import {
  SampleAuthority,
  sampleHead,
  sampleLines,
  sampleText,
  signed,
  signedMs,
} from "../../unit/audit/sample-export.ts";
import { alice, bob, n1, n2, SampleEvents, startMs, uuidOf } from "../../unit/audit/page/sample-events.ts";
import { checkpointAfter, linesOf } from "../../unit/audit/page/sample-traces.ts";

const authority = new SampleAuthority();
const head: ClusterHead = { ...sampleHead, specification: specificationHash(join(root, "spec"), "BlixardTrace") };
const { events } = new SampleEvents()
  .start()
  .fail(n1)
  .entry("moved pending", { node: n2 })
  .entry("running", { node: n2 })
  .entry("delete-asked", { node: n2, ...bob })
  .entry("deleted", { node: n2 });
const nameOf = (id: string): string => head.members.find(({ node }) => node === id)!.name;

let directory: string;
let file: string;
let out: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "blixard-report-"));
  file = join(directory, "export.jsonl");
  out = join(directory, "report.html");
  mkdirSync(join(directory, "tmp"));
  vi.stubEnv("TMPDIR", join(directory, "tmp"));
});
afterEach(() => {
  vi.unstubAllEnvs();
  const left = readdirSync(join(directory, "tmp"));
  rmSync(directory, { recursive: true });
  expect(left).toEqual([]);
});

function exportOf(changes: Partial<ExportContent> = {}): string {
  const text = sampleText({ head, gaps: [], acknowledgements: [], events, ...changes });
  return (changes.head ?? head).signed ? signed(text, authority.issue()) : text;
}

const trusting = ["--signer", authority.fingerprint];

/** Runs the command on `file`. `text` is what a reader sees, with a space for each tag. */
async function check(...flags: readonly string[]) {
  const result = await blixard("trace", "check-export", file, "--html", out, ...flags);
  const html = readFileSync(out, "utf8");
  const text = html
    .replace(/<head>.*<\/head>/s, "")
    .replaceAll(/<[^>]*>/g, " ")
    .replaceAll(/\s+/g, " ");
  return { ...result, html, text, title: /<h1>(.*?)<\/h1>/.exec(html)?.[1] };
}

function checkText(text: string, flags: readonly string[] = trusting): ReturnType<typeof check> {
  writeFileSync(file, text);
  return check(...flags);
}

describe("an export that the specification accepts", () => {
  test("gets a page with the signer, the laws, the life of each VM and the failover", async () => {
    const { exit, title, text, stdout } = await checkText(exportOf());
    expect({ exit, title }).toEqual({ exit: 0, title: "No violation found" });
    const steps = sampleLines.filter(({ line }) => line.event !== "Header").length;
    const sentence = `The expected cluster has signed this export, and the specification allows all ${steps} recorded steps`;
    expect(stdout).toContain(sentence);
    for (const part of [
      sentence,
      authority.fingerprint,
      "until 2021-10-01 00:00:00 UTC",
      "One leader per term held in 2 elections",
      "No guest starts from a stale disk not exercised",
      `Ran on ${nameOf(n1)} from 2021-09-30 00:00:02 until 2021-09-30 00:00:03 at the latest, because the node failed`,
      "Deleted at 2021-09-30 00:00:07 at the request of bob , from 2001:db8::5",
      "2021-09-30 00:00:06 db is marked for deletion bob token:0f0e0d0c 2001:db8::5",
      `db on ${nameOf(n2)} unknown 2 s over 2 s`,
    ])
      expect(text).toContain(part);
  });

  test.each<[string, Partial<ExportContent>, readonly string[], string]>([
    ["no --signer", {}, [], "Anyone could have signed this export"],
    ["no signature", { head: { ...head, signed: false } }, [], "The export is not signed"],
    ["another specification", { head: sampleHead }, trusting, "The check used another specification"],
    [
      "a gap in its events",
      { gaps: [{ of: "events", fromMs: null, toMs: startMs, reason: "They have expired." }] },
      trusting,
      "from an unknown time until 2021-09-30 00:00:00 (UTC) They have expired.",
    ],
  ])("has a reservation with %s", async (_title, changes, flags, reservation) => {
    const { exit, title, text } = await checkText(exportOf(changes), flags);
    expect({ exit, title }).toEqual({ exit: 0, title: "No violation found, with reservations" });
    expect(text).toContain(reservation);
    expect(text.includes("The expected cluster has signed")).toBe(flags.length > 0);
    expect(text.includes(authority.fingerprint)).toBe(flags.length > 0);
  });

  test("is checked from its checkpoint on, and the page says that it trusts it", async () => {
    const before = sampleLines.slice(0, 400).map(({ line }) => line);
    const { text: checkpoint, hash } = await checkpointAfter(before);
    const { exit, text } = await checkText(
      exportOf({ head: { ...head, checkpoint: { hash, timeMs: startMs } }, checkpoint }),
    );
    const steps = sampleLines.slice(before.length).filter(({ line }) => line.event !== "Header").length;
    expect(exit).toBe(0);
    expect(text).toContain(`allows all ${steps} recorded steps after the file&#39;s checkpoint`);
    expect(text).toContain("It trusts this state");
  });

  test("gives a failover the duration of the silence and the restart together", async () => {
    const lines = linesOf("accepted/second-copy");
    const { worker, silentMs } = lines.find((line) => line.event === "ExpireLease")!;
    const applied = lines.filter((line) => line.event === "Apply");
    const { index } = applied.flatMap(({ leaseChanges = [] }) => leaseChanges).find(({ held }) => !held)!;
    const story = new SampleEvents(index - 1).fail(worker).entry("moved pending", { text: `from ${worker}` });
    const content = { events: story.entry("running").events, lines: lines.map((line) => ({ line })) };
    const { text } = await checkText(exportOf(content));
    expect(text).toContain(`${formatDuration(silentMs)} 2 s ${formatDuration(silentMs + 2_000)}`);
  });

  test("does not say that the law held after a guest has outlived its kill budget", async () => {
    const lines = linesOf("stories/overdue").map((line) => ({ line }));
    const { exit, title, text, stdout } = await checkText(exportOf({ lines }));
    expect({ exit, title }).toEqual({ exit: 8, title: "No violation found, with reservations" });
    const reservation = /VM web was still alive on n\d [\d.]+ s after its deadline/;
    expect(stdout).toMatch(reservation);
    expect(text).toMatch(new RegExp(`No VM runs on two nodes not confirmed. ${reservation.source}`));
  });

  test("says that it is redacted, and has no name", async () => {
    const { exit, text } = await checkText(exportOf({ head: { ...head, redacted: true } }));
    expect(exit).toBe(0);
    expect(text).toContain("The export is redacted");
    expect(text).toMatch(/vm-\d is marked for deletion user-\d token:\d address-\d/);
    expect(text).not.toMatch(/\b(?:alice|bob|db|n1)\b/);
  });

  test("says that source addresses are omitted", async () => {
    const { text } = await checkText(exportOf({ head: { ...head, sourceAddresses: "omitted" } }));
    expect(text).toContain("only an admin may export them");
    expect(text).toContain("bob token:0f0e0d0c omitted");
  });

  test.each([
    [startMs + 1, "Violation reported by the cluster"],
    [startMs - 1, "No violation found"],
  ])("with an acknowledgement at %i is called: %s", async (timeMs, expected) => {
    const lines = [{ node: n1, seq: 9_000, law: "AssertionsWereTrue" }];
    const acknowledgements = [{ timeMs, by: "alice", text: "n1 was only cut off", lines }];
    const period = { fromMs: startMs, toMs: signedMs };
    const { exit, title, text } = await checkText(exportOf({ head: { ...head, period }, acknowledgements }));
    expect([title, exit]).toEqual([expected, timeMs > startMs ? 8 : 0]);
    for (const flags of [[], ["--no-replay"]])
      expect((await blixard("trace", "check-export", file, ...flags)).exit).toBe(exit);
    expect(text).toContain(
      `“a machine that was declared dead runs no VM” in line 9000 of ${nameOf(n1)} n1 was only cut off`,
    );
  });

  test("has its verdict without a page too, unless the user skips the replay", async () => {
    await blixard("trace", "export", "--audit", file, samplePath("rejected/leader-without-votes"));
    const run = (...flags: string[]) => blixard("trace", "check-export", file, ...flags);
    expect(await run()).toMatchObject({ exit: 8, stdout: expect.stringContaining("Violation found") });
    expect(await run("--no-replay")).toMatchObject({ exit: 0, stdout: expect.stringContaining("were not checked") });
    expect((await run("--no-replay", "--html", `${file}.html`)).exit).toBe(2);
  });

  test("in the former format gets its VMs from the traces, and claims no period", async () => {
    await blixard("trace", "export", "--audit", file, samplePath("accepted/second-copy"));
    const { exit, title, text } = await check();
    expect({ exit, title }).toEqual({ exit: 0, title: "No violation found, with reservations" });
    expect(text).toContain("it names no period and no users");
    expect(text).toMatch(/Ran on n\d from log entry \d+ until log entry \d+/);
    expect(text).not.toContain("1970");
  });
});

describe("the page", () => {
  const refused = { kind: "access", ...bob, text: "refused 40 times: bob is viewer (FORBIDDEN)" };
  const roles: ExportContent["roles"] = [
    { user: "alice", role: "admin", projects: [], fromMs: startMs - 1_000, grantedBy: null, end: null },
    {
      user: "bob",
      role: "operator",
      projects: ["shop"],
      fromMs: startMs,
      grantedBy: "alice",
      end: { timeMs: startMs + 9_000, reason: "removed" },
    },
  ];
  const present = { ...head, foundedMs: startMs - 5_000, hasAllRoles: true };

  test("begins with its answers, and ends with the laws", async () => {
    const attempts = new SampleEvents(20).entry("vm-stop", refused).events;
    const { text, html } = await checkText(exportOf({ head: present, roles, events: [...events, ...attempts] }));
    const sections = [...html.matchAll(/<section id="(\w+)"/g)].map(([, id]) => id);
    expect([sections[0], sections.at(-1)]).toEqual(["answers", "laws"]);
    expect([...html.matchAll(/href="#(\w+)"/g)].filter(([, id]) => !sections.includes(id))).toEqual([]);
    const answers = text.slice(0, text.indexOf("The cluster runs virtual machines"));
    for (const answer of [
      "Deleted: db by bob",
      `1 failure , of ${nameOf(n1)}`,
      "As admin: alice. As operator: bob.",
      "40 requests , by bob",
    ])
      expect(answers).toContain(answer);
    for (const part of [
      "alice admin before 2021-09-29 23:59:59 not in the history the end of the period",
      "bob operator of shop 2021-09-30 00:00:00 alice 2021-09-30 00:00:09 the user was removed",
      "The request “vm stop” about db is refused 40 times: bob is viewer bob token:0f0e0d0c",
    ])
      expect(text).toContain(part);
  });

  test("of a redacted export has roles and counts, but no names", async () => {
    const story = new SampleEvents().start().entry("vm-stop", refused).entry("stop-asked", { text: "by force" });
    const { text } = await checkText(exportOf({ head: { ...present, redacted: true }, roles, events: story.events }));
    expect(text).toMatch(/user-\d operator of name-\d.*is refused 40 times/);
    expect(text).not.toMatch(/\b(?:alice|bob|shop|stop redacted)\b/);
  });

  test("keeps the changes, however many requests are refused", async () => {
    const story = new SampleEvents()
      .start()
      .entry("stop-asked", alice)
      .entry("added", { kind: "user", subject: "eve", vm: "", ...alice });
    for (let round = 0; round < 600; round++)
      story.entry("vm-stop", refused).entry("several", { ...refused, subject: "", vm: "" });
    const { text } = await checkText(exportOf({ events: story.events }));
    for (const part of ["db is asked to stop alice", "The user eve is added", "48,000 requests", "the first 700 rows"])
      expect(text).toContain(part);
  });

  const from = (fromMs: number, toMs = signedMs) => ({ period: { fromMs, toMs } });
  const founding = new SampleEvents().entry("initialized", { kind: "cluster", vm: "" }).events;
  test.each<[string, Partial<ExportContent>, string]>([
    ["begins before the cluster", { head: { ...present, ...from(1_000) } }, "did not exist before 2021-09-29 23:59:55"],
    [
      "does so in a former release",
      { head: { ...head, ...from(1_000) }, events: founding },
      "did not exist before 2021-09-30 00:00:01",
    ],
    [
      "may lie before it in a former release",
      { head: { ...head, ...from(1_000, 2_000) }, events: [] },
      "does not say whether the cluster existed",
    ],
    ["has a former member as its signer", { head: { ...present, members: [] } }, "is a former member"],
  ])("is not green if the export %s", async (_title, changes, reservation) => {
    const { title, text } = await checkText(exportOf(changes));
    expect(title).toBe("No violation found, with reservations");
    expect(text).toContain(reservation);
  });

  test("is green for a quiet period of a cluster that existed", async () => {
    const { title } = await checkText(exportOf({ head: { ...present, ...from(startMs) }, events: [] }));
    expect(title).toBe("No violation found");
  });

  const lost = "until an unknown time . The cluster declared NODE lost at 2021-09-30 00:00:03 .";
  const ofNode = { subject: "a worker", vm: "" };
  test.each<[string, (story: SampleEvents) => SampleEvents, string]>([
    ["has failed", (story) => story.fail(n1), `${lost} Nothing is known since then.`],
    ["was removed", (story) => story.entry("removed", { kind: "member", ...ofNode }), `${lost} Nothing is known`],
    [
      "has failed before its deletion",
      (story) => story.fail(n1).entry("deleted"),
      `${lost} It recorded the end at 2021-09-30 00:00:04`,
    ],
    [
      "has returned with it",
      (story) => story.fail(n1).entry("returned", { kind: "worker", ...ofNode }),
      "until the end. The cluster had no contact with NODE from 2021-09-30 00:00:03 until 2021-09-30 00:00:04",
    ],
    ["lives, while another has failed", (story) => story.fail(n2), "until the end"],
  ])("says what is known about a VM whose node %s", async (_title, continued, run) => {
    const { text } = await checkText(exportOf({ events: continued(new SampleEvents().start()).events }));
    expect(text).toContain(`Ran on NODE from 2021-09-30 00:00:02 ${run}`.replaceAll("NODE", nameOf(n1)));
    expect(text.includes("Nothing is known about db")).toBe(run.includes("Nothing is known"));
  });
});

describe("the exit code is 8", () => {
  test("for a step that the specification rejects, and the page confirms no law", async () => {
    const lines = linesOf("rejected/leader-without-votes").map((line) => ({ line }));
    const { exit, title, text, stdout } = await checkText(exportOf({ lines }), [...trusting, "--json"]);
    expect({ exit, title }).toEqual({ exit: 8, title: "Violation found" });
    expect(JSON.parse(stdout)).toMatchObject({
      ok: false,
      check: { kind: "rejected" },
      error: { code: "TRACE_REFUSED" },
    });
    expect(text).toContain("violates the invariant “one leader per term”");
    expect(text).toContain("n3 leads term 3 with the votes of n3 only");
    expect(text).not.toContain("held in");
  });

  test("if the trace of a member is missing, which is no violation", async () => {
    const { exit, title, text } = await checkText(
      exportOf({ lines: sampleLines.filter(({ line }) => line.node !== n1) }),
    );
    expect({ exit, title }).toEqual({ exit: 8, title: "No verdict" });
    expect(text).not.toContain("blixard-export-");
  });

  test("for one of several groups, and the page says why", async () => {
    await blixard("trace", "export", "--audit", file, "--group", "meta", samplePath("accepted/shards"));
    const { exit, title, text } = await check();
    expect({ exit, title }).toEqual({ exit: 8, title: "No verdict" });
    expect(text).toContain("it needs the lines of all groups");
  });

  test("if a gap leaves steps undecided, and the page counts the laws of the others", async () => {
    const restart = sampleLines.find(({ line }) => line.event === "Header" && line.seq > 1)!.line;
    const lines = sampleLines.filter(({ line }) => line.node !== restart.node || line.seq >= restart.seq);
    const gaps = [{ of: "lines", node: restart.node, fromSeq: 1, toSeq: restart.seq - 1, reason: "No room." } as const];
    const { exit, title, text } = await checkText(exportOf({ lines, gaps }));
    expect({ exit, title }).toEqual({ exit: 8, title: "Only partly checked" });
    expect(text).toContain(`steps of ${nameOf(restart.node)} from line 1 to ${restart.seq - 1} No room.`);
    expect(text).toContain("Committed entries never change held in");
  });

  test.each<[string, () => string, readonly string[]]>([
    ["TRACE_INVALID", () => exportOf().replace('"by":"bob"', '"by":"eve"'), trusting],
    ["TRACE_TORN_TAIL", () => exportOf().slice(0, -2000), trusting],
    ["EXPORT_UNSIGNED", () => exportOf({ head: { ...head, signed: false } }), trusting],
    ["SIGNER_UNKNOWN", exportOf, ["--signer", new SampleAuthority().fingerprint]],
  ])("for %s, and a page without the content replaces the former one", async (code, textOf, flags) => {
    writeFileSync(out, "<!doctype html><h1>No violation found</h1>");
    const { exit, title, text } = await checkText(textOf(), flags);
    expect({ exit, title }).toEqual({ exit: 8, title: "Export refused" });
    expect(text).toContain(code);
    expect(text).not.toMatch(/alice|sha256:/);
  });
});

describe("the page says whether VMs could have been recovered", () => {
  const hourMs = 3_600_000;
  const db: ExportProtection = {
    vm: uuidOf(1),
    name: "db",
    toMs: signedMs,
    backups: 3,
    lockedBackups: 2,
    withoutBackup: { ms: 26 * hourMs, isExact: true },
    lastTestMs: startMs,
    lockedUntilMs: signedMs + 24 * hourMs,
    withoutReplica: { ms: 90_000, isExact: true },
    outages: [{ fromMs: startMs + 3_000, toMs: startMs + 5_000, cause: "node-failed" }],
    outageCount: 1,
    hasAllOutages: true,
  };
  const web: ExportProtection = {
    ...db,
    vm: uuidOf(2),
    name: "web",
    backups: 0,
    withoutBackup: { ms: hourMs, isExact: false },
    lastTestMs: null,
    lockedUntilMs: null,
    withoutReplica: { ms: 0, isExact: false },
    outages: [],
    outageCount: 0,
    hasAllOutages: false,
  };

  test("with each figure, or with `unknown`", async () => {
    const { text, exit } = await checkText(exportOf({ protections: [db, web] }));
    expect(exit).toBe(0);
    for (const part of [
      "Backups are recorded and signed, but not checked by the specification.",
      "db 1 d 2 h 3 good backups in the period 2021-09-30 00:00:00 until 2021-10-02 00:00:00 2 of 3 were locked 1 min 30 s",
      "before 2021-09-30 00:00:03 , its node was lost; over 2 s",
      "web unknown , at least 1 h 0 good backups in the period unknown none is recorded unknown none is recorded unknown unknown",
      "The longest known time without a good backup was 1 d 2 h, for db. It is unknown for web. No backup is recorded",
    ])
      expect(text).toContain(part);
  });

  test("calls an ended lock ended, and hides names in a redacted export", async () => {
    const protections = [{ ...db, lockedUntilMs: startMs }];
    const { text } = await checkText(exportOf({ head: { ...head, redacted: true }, protections }));
    expect(text).toMatch(/vm-\d+ 1 d 2 h .* ended at 2021-09-30 00:00:00/);
    expect(readFileSync(file, "utf8")).not.toContain('"db"');
  });

  test("as unknown for an export without these records", async () => {
    const { text } = await checkText(exportOf());
    expect(text).toContain("Could we have recovered? Unknown");
    expect(text).toContain("no such record of db, so all of this is unknown");
  });
});

test("a replaced machine and its successor have different names", async () => {
  const members = [
    ...head.members,
    { node: n2.replace(/^.{8}/, "0ddba11a"), name: nameOf(n2), role: "former" } as const,
  ];
  const former = members.at(-1)!;
  const removal = {
    ...events[0]!,
    kind: "member",
    what: "removed",
    subject: former.name,
    node: former.node,
    vm: "",
    text: "",
  };
  const { text } = await checkText(exportOf({ head: { ...head, members }, events: [removal, ...events] }));
  expect(text).toContain(`${former.name}:${n2.slice(0, 8)}`);
  expect(text).toContain(`${former.name}:0ddba11a leaves the cluster`);
  expect(nameAmong(members, former.node)).toBe(`${former.name}:0ddba11a`);
});

test("users' texts stay text, and the page loads nothing", async () => {
  const hostile = `</td><img src=x onerror=alert(1)><script>alert("&")</script>\u202e'`;
  const all = { subject: hostile, text: hostile, by: hostile, credential: hostile, source: hostile };
  const story = new SampleEvents()
    .start(all)
    .entry("failed", { ...all, kind: "worker" })
    .entry("moved pending running renamed constructor", { ...all, node: n2, subject: `${hostile}2` })
    .entry("violation acknowledged", { ...all, kind: "trace" })
    .entry("added", { ...all, kind: "user", vm: "" });
  file = join(directory, "<img src=y>.jsonl");
  const members = head.members.map((member) => ({ ...member, name: hostile }));
  const { html, stdout } = await checkText(
    exportOf({
      head: {
        ...head,
        members,
        release: hostile,
        specification: "1".repeat(64),
        created: { ...head.created, by: hostile },
      },
      events: story.events,
      gaps: [{ of: "events", fromMs: null, toMs: null, reason: hostile }],
      acknowledgements: [{ timeMs: startMs, by: hostile, text: hostile, lines: [{ node: n1, seq: 1, law: hostile }] }],
    }),
  );
  expect(html).toContain("&lt;/td&gt;&lt;img src=x onerror=alert(1)&gt;&lt;script&gt;alert(&quot;&amp;&quot;)");
  expect(html).not.toMatch(/<(?:img|script|link|iframe)|href="[^#]|url\(/);
  expect(html + stdout).not.toContain("\u202e");
});

test("with more VMs and events than fit, the page stays small and says what it leaves out", async () => {
  const story = new SampleEvents();
  const vmOf = (number: number) => ({ subject: `vm-${number}`, vm: uuidOf(number), ...alice });
  for (let number = 0; number < 10_050; number++) story.entry("created", vmOf(number));
  for (let number = 0; number < 21_000; number++) story.entry("changed", vmOf(number % 100));
  for (let number = 0; number < 510; number++) story.fail(n1).entry("added", { kind: "user", vm: "", ...bob });
  const { text, html } = await checkText(exportOf({ events: story.events }));
  expect(html.length).toBeLessThan(8 << 20);
  for (const part of [
    "more VMs than the page can list",
    "82 earlier requests left out. Users of all requests: alice",
    "the first 10 failures",
    "the first 10 changes",
  ])
    expect(text).toContain(part);
  expect(text).toContain(`zgrep -F &#39;&quot;vm&quot;:&quot;ID&quot;&#39; ${file}`);
});

test("--html never replaces a file that is no page, and fails before the check if it cannot write", async () => {
  const text = exportOf();
  writeFileSync(file, text);
  const exitWith = async (html: string) => (await blixard("trace", "check-export", file, "--html", html)).exit;
  expect(await exitWith(file)).toBe(6);
  expect(await exitWith(directory)).toBe(6);
  expect(await exitWith(join(directory, "absent", "report.html"))).toBe(3);
  expect(readFileSync(file, "utf8")).toBe(text);
  expect(existsSync(out)).toBe(false);
});
