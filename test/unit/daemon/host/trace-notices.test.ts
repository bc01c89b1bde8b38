import { expect, test } from "vitest";
import { makeLog } from "../../../../src/daemon/host/log.ts";
import { TraceNotices } from "../../../../src/daemon/host/trace-notices.ts";

test("the daemon warns at 50% and at 80% of the budget, once each until the traces are smaller again", () => {
  const messages: string[] = [];
  const log = makeLog("n1", "info", (line) => messages.push((JSON.parse(line) as { message: string }).message));
  const notices = new TraceNotices(1000, "remove", log);
  const at = (bytes: number): string[] => {
    notices.receive({ kind: "use", bytes });
    return messages.splice(0).map((message) => /\d+%/.exec(message)?.[0] ?? message);
  };
  expect([100, 499].flatMap(at)).toEqual([]);
  expect([500, 600, 799].flatMap(at)).toEqual(["50%"]);
  expect([800, 1000, 990].flatMap(at)).toEqual(["80%"]);
  expect([400, 900].flatMap(at)).toEqual(["80%"]);
  expect(notices.unreported).toBe(80);
});

test("the removal of unchecked lines is reported to the cluster once, as long as it goes on", () => {
  const notices = new TraceNotices(
    1000,
    "remove",
    makeLog("n1", "error", () => {}),
  );
  notices.receive({ kind: "removed", files: ["a"], unchecked: 0 });
  expect(notices.unreported).toBeNull();
  for (const expected of [100, null, null]) {
    notices.receive({ kind: "use", bytes: 950 });
    notices.receive({ kind: "removed", files: ["a"], unchecked: 1 });
    expect(notices.unreported).toBe(expected);
    notices.unreported = null;
  }
});

test("with --trace-full stop nothing may be removed", () => {
  const rules = (full: "remove" | "stop") => {
    const notices = new TraceNotices(
      1000,
      full,
      makeLog("n1", "error", () => {}),
    );
    notices.checkedSeq = 7;
    notices.keeping = { retentionMs: 9, archiveBytes: 1 };
    return notices;
  };
  const notices = rules("remove");
  const kept = rules("stop");
  expect([notices.rules, kept.rules]).toEqual([{ mostBytes: 1000, checkedSeq: 7, retentionMs: 9 }, null]);
  notices.limitTo(500, "stop");
  kept.limitTo(500, "remove");
  expect([notices.rules, kept.rules]).toEqual([null, { mostBytes: 500, checkedSeq: 7, retentionMs: 9 }]);
});
