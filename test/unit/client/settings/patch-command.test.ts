/** The recipe for patch day, with the real apt in a root of its own. Its repository is a directory. */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { patchCommand } from "../../../../src/client/settings/patch-command.ts";
import { pages, textOf } from "../../../manual.ts";
import { skipWithout } from "../../../optional-programs.ts";

const entry = (name: string, version: string, ...fields: readonly string[]): string =>
  [`Package: ${name}`, `Version: ${version}`, "Architecture: all", ...fields, "", ""].join("\n");

test("it finds a new kernel, and installs it beside the running one", (context) => {
  skipWithout(context, "apt-get");
  const root = mkdtempSync(join(tmpdir(), "blixard-apt-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const path of ["etc/apt", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial", "var/lib/dpkg", "repo"])
    mkdirSync(join(root, path), { recursive: true });
  const installed = "Status: install ok installed";
  const offered = ["Filename: none.deb", "Size: 1"];
  const files = {
    "apt.conf": `Dir "${root}"; Dir::State::status "${root}/var/lib/dpkg/status"; APT::Get::Simulate "true";`,
    "etc/apt/sources.list": `deb [trusted=yes] file:${root}/repo ./`,
    "var/lib/dpkg/status": entry("kernel", "1", installed, "Depends: kernel-1") + entry("kernel-1", "1", installed),
    "repo/Packages": entry("kernel", "2", ...offered, "Depends: kernel-2") + entry("kernel-2", "2", ...offered),
  };
  for (const [path, text] of Object.entries(files)) writeFileSync(join(root, path), `${text}\n`);

  const env = { PATH: process.env["PATH"], APT_CONFIG: join(root, "apt.conf") };
  const plan = execFileSync("sh", ["-c", patchCommand], { env, encoding: "utf8", stdio: "pipe" });
  expect(plan.match(/^(?:Inst|Remv) \S+/gm)).toEqual(["Inst kernel-2", "Inst kernel"]);
});

test("the manual shows no other recipe", () => {
  const shown = pages.flatMap((page) => [...textOf(page).matchAll(/--run '(apt[^']*)'/g)].map(([, recipe]) => recipe));
  expect(new Set(shown)).toEqual(new Set([patchCommand]));
});
