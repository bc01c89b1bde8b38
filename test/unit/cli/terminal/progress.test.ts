import { expect, test } from "vitest";
import { parseImage } from "../../../../src/client/values/image-reference.ts";
import { settingFlags } from "../../../../src/client/settings/setting-flags.ts";
import { Progress } from "../../../../src/cli/terminal/progress.ts";
import { shareDone } from "../../../../src/client/session/progress.ts";

function captured(isTTY: boolean): { progress: Progress; said: () => string; at: (ms: number) => void } {
  let text = "";
  let nowMs = 0;
  const progress = new Progress({ isTTY, write: (more) => (text += more) }, () => nowMs);
  return { progress, said: () => text, at: (ms) => (nowMs = ms) };
}

test("on a terminal each step overwrites its own line", () => {
  const { progress, said, at } = captured(true);
  progress.show("a", "0 %");
  progress.show("a", "1 %"); // too soon
  at(150);
  progress.show("a", "2 %");
  progress.show("b", "0 %");
  progress.done("b", "all");
  progress.end();
  expect(said()).toBe("\ra: 0 %\u001b[K\ra: 2 %\u001b[K\n\rb: 0 %\u001b[K\rb: all\u001b[K\n");
});

test("without a terminal some lines and the last one are printed, without control codes", () => {
  const { progress, said, at } = captured(false);
  progress.show("a", "0 %");
  at(2_000);
  progress.show("a", "50 %");
  at(3_000);
  progress.show("a", "99 %");
  progress.done("a", "all");
  progress.done("b\u001b[2J", "all");
  expect(said().split("\n")).toEqual(["a: 50 %", "a: all", expect.stringMatching(/^b[^\u001b]*: all$/), ""]);
});

test("without a terminal an hour of work takes two lines a minute", () => {
  const { progress, said, at } = captured(false);
  for (let seconds = 0; seconds <= 3_600; seconds += 1) {
    at(seconds * 1_000);
    progress.show("a", `${seconds} s`);
  }
  expect(said().split("\n").slice(0, 6)).toEqual([2, 6, 14, 30, 60, 90].map((seconds) => `a: ${seconds} s`));
  expect(said().trim().split("\n")).toHaveLength(123);
});

test("the progress as text", () => {
  expect([shareDone(0, 10), shareDone(999, 1000), shareDone(5, 5), shareDone(0, 0)]).toEqual([
    "0 % of 10 B",
    "99 % of 1000 B",
    "100 % of 5 B",
    "0 % of 0 B",
  ]);
});

test("the text names the image, and its content if it is known", () => {
  const digest = "ab".repeat(32);
  expect(parseImage("web")).toEqual({ image: "web", imageDigest: "" });
  expect(parseImage(`web@sha256:${digest}`)).toEqual({ image: "web", imageDigest: digest });
  for (const wrong of [
    "",
    "Web",
    "web@",
    `web@${digest}`,
    "web@sha256:abc",
    `@sha256:${digest}`,
    `web@sha256:${digest.toUpperCase()}`,
  ]) {
    expect(() => parseImage(wrong)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
  }
});

test("a path is refused as an image, with the way to use a directory or a file", () => {
  for (const path of ["/some/dir", "./result", "/nix/store/abc@1"]) {
    const next = expect.stringMatching(/runners\/NAME.*image import/);
    expect(() => parseImage(path)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT", place: { next } }));
  }
  expect(() => parseImage("Web")).toThrow("is not the name of an image");
  expect(settingFlags.driver.description).toContain("runners/");
});
