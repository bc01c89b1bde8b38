import { expect, test } from "vitest";
import { patched } from "./private-program.ts";

const patch = { file: "core/raft/commit.js", right: "a > b", wrong: "a >= b" };

test("a patch replaces its text literally", () => {
  expect(patched("if (a > b) stop();", patch)).toBe("if (a >= b) stop();");
  expect(patched("if (a > b) stop();", { ...patch, wrong: "$&" })).toBe("if ($&) stop();");
});

test("a patch that does not match exactly once fails with its file and its text", () => {
  expect(() => patched("if (b < a) stop();", patch)).toThrow(/dist\/core\/raft\/commit\.js .* 0 times.*: a > b/);
  expect(() => patched("a > b || a > b", patch)).toThrow(/dist\/core\/raft\/commit\.js .* 2 times.*: a > b/);
});

test("a patch must change one line", () => {
  expect(() => patched("a > b", { ...patch, wrong: "a > b" })).toThrow(/must change one line/);
  expect(() => patched("a > b", { ...patch, wrong: "a;\nb" })).toThrow(/must change one line/);
});
