import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { guestInit } from "../../../../../src/drivers/qemu/guests/guest-init.ts";

test("the built-in guest prints nothing into its prompt while it runs", () => {
  const loop = guestInit.slice(guestInit.lastIndexOf("\nseconds=0\n"));
  const machine = "sleep() { :; }; poweroff() { echo off after $seconds; exit; }; poweroff_after=61";
  expect(execFileSync("sh", ["-c", machine + loop], { encoding: "utf8" })).toBe("off after 61\n");
});
