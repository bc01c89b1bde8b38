/** Types the commands of the README, and compares what they print with what it shows. */

import { spawnSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { blocksIn, commandsIn, root } from "../../manual.ts";
import { freeAddress } from "../support/free-port.ts";
import { programUnderTest } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

const withoutTimes = (line: string): string => line.replace(/in [\d.]+ s \(\d+ lines\/s\)/, "in TIME");

test("the commands of the README work in a checkout, and print what it shows", async () => {
  symlinkSync(join(programUnderTest, "bin"), join(run.directory, "bin"));
  for (const name of ["traces", "test"]) symlinkSync(join(root, name), join(run.directory, name));
  const address = await freeAddress();
  const here = (text: string): string =>
    text.replaceAll("/tmp/", `${run.directory}/`).replaceAll("127.0.0.1:7101", address);
  const commands = blocksIn("README.md", "console")
    .flatMap(commandsIn)
    .filter(({ line }) => !line.startsWith("npm "));
  const topics = commands.map(({ line }) => line.split(" ")[1]);
  expect(topics).toEqual(expect.arrayContaining(["verify", "trace", "node", "cluster", "worker", "vm"]));

  const settings = ["shopt -s expand_aliases"];
  for (const { line, output } of commands) {
    if (/^(alias|export) /.test(line)) settings.push(here(line));
    const { status, stdout, stderr } = spawnSync("bash", ["-c", [...settings, here(line)].join("\n")], {
      cwd: run.directory,
      env: { PATH: process.env["PATH"], HOME: run.directory, NO_COLOR: "1" },
      encoding: "utf8",
    });
    expect(status, `${line}\n${stderr}\n${stdout}`).toBe(Number(/# exits with (\d)/.exec(line)?.[1] ?? 0));
    const printed = stdout.trimEnd().split("\n").map(withoutTimes);
    const shown = output.map(here).map(withoutTimes);
    if (shown.at(-1)?.trim() === "…") expect(printed.slice(0, shown.length - 1)).toEqual(shown.slice(0, -1));
    else if (shown.length > 0) expect(printed).toEqual(shown);
  }
});
