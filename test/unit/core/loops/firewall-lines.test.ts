import { expect, test } from "vitest";
import { FirewallLines } from "../../../../src/core/loops/firewall-lines.ts";
import type { TraceLine } from "../../../../src/trace/event.ts";
import { redaction } from "../../../../src/trace/exports/redaction.ts";
import { differentRules } from "../../../../src/checker/verify/different-rules.ts";
import { stamp } from "../../trace/sample-lines.ts";

const wanted = ["tcp:22,from=192.0.2.0/24"];

/** Returns the lines of a daemon that looks every second. `foundAt` gives the rules, or null while it stalls. */
function linesIn(seconds: number, foundAt: (second: number) => readonly string[] | null): readonly TraceLine[] {
  const lines = new FirewallLines();
  return Array.from({ length: seconds }).flatMap((_, second) => {
    const found = foundAt(second);
    if (found === null || !lines.isDue("settings", second * 1_000)) return [];
    const line = lines.lineFor("settings", [{ network: "bridge br0", wanted, found }], second * 1_000);
    return line === undefined ? [] : [{ ...stamp, ...line, vm: "web", uuid: "u1" }];
  });
}

const warningsOf = (lines: readonly TraceLine[]): readonly string[] =>
  lines.flatMap((line) => differentRules(line, "n1"));

test("rules that are in force get one line, however long the node is idle", () => {
  expect(linesIn(3_600, () => wanted)).toMatchObject([{ networks: [{ wanted, found: wanted }], differentMs: 0 }]);
});

test("rules that stay different get one more line after a minute, and that is a warning", () => {
  const lines = linesIn(3_600, () => ["all"]);
  expect(lines).toMatchObject([{ differentMs: 0 }, { differentMs: 60_000 }]);
  expect(warningsOf(lines)).toEqual([
    "n1 has found the firewall rules of VM web (bridge br0) different from the log for 60 s: wanted tcp:22,from=192.0.2.0/24, in force all",
  ]);
});

test("rules that vanish later are found", () => {
  expect(warningsOf(linesIn(600, (second) => (second < 300 ? wanted : [])))).toEqual([
    expect.stringMatching(/in force unreadable or missing$/),
  ]);
});

test("rules that are set within the minute are no warning, even if the daemon stood still in between", () => {
  expect(warningsOf(linesIn(600, (second) => (second < 50 ? ["all"] : wanted)))).toEqual([]);
  const stalled = (second: number) => (second === 0 || second === 300 ? ["all"] : second < 300 ? null : wanted);
  expect(warningsOf(linesIn(600, stalled))).toEqual([]);
});

test("a change of the settings is read at once", () => {
  const lines = new FirewallLines();
  lines.lineFor("before", [{ network: "bridge br0", wanted, found: wanted }], 0);
  expect([lines.isDue("before", 1), lines.isDue("after", 1)]).toEqual([false, true]);
});

test("redacted lines have no rule and no network, and give the warning all the same", () => {
  const redacted = linesIn(100, () => ["all"]).map(redaction());
  expect(JSON.stringify(redacted)).not.toMatch(/192\.0\.2|tcp|br0|web/);
  expect(warningsOf(redacted)).toEqual([expect.stringMatching(/wanted rule-1, in force rule-2$/)]);
});
