import { expect, test } from "vitest";
import { checkText } from "../../../../src/cli/views/check-view.ts";
import type { TraceCheck } from "../../../../src/transport/messages.generated.ts";

const catchingUpDetail = "catching up with the lines from before its start";

const following: TraceCheck = {
  state: "following",
  lines: 0,
  behindMs: 0,
  detail: "",
  detailPhrase: "",
  nodes: [],
  hasGaps: false,
  hasOverdueGuests: false,
  without: [],
  violation: null,
  evidence: "",
  skipped: [],
  resuming: [],
};
const checkpoint = { nodes: [{ node: "a", seq: 900 }] };

test.each([
  ["that follows", { lines: 7, behindMs: 90 }, "7 lines checked, 90 ms behind"],
  ["that has only read its first lines", {}, "no line checked yet"],
  ["that reaches no member", { detail: "no answer from n1" }, "no line checked yet; no answer from n1"],
  ["of an idle cluster after a takeover", checkpoint, "no new lines since the last checkpoint"],
  [
    "that begins with a backlog",
    { ...checkpoint, detail: catchingUpDetail },
    `no line checked yet; ${catchingUpDetail}`,
  ],
  [
    "that works on a backlog of unknown age",
    { lines: 7, behindMs: 3000, detail: catchingUpDetail },
    `7 lines checked, at least 3 s behind; ${catchingUpDetail}`,
  ],
  [
    "whose first line waits",
    { ...checkpoint, behindMs: 40_000, detail: "waiting for n3" },
    "no line checked yet, 40 s behind; waiting for n3",
  ],
  ["that hangs before its first line", { ...checkpoint, behindMs: 40_000 }, "no line checked yet, 40 s behind"],
])("the line about a check %s", (_, status, text) => {
  expect(checkText({ ...following, ...status })).toBe(text);
});
