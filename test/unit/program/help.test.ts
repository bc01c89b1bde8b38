import { describe, expect, test } from "vitest";
import { commandsWithFlagGroups, vmFlagGroups } from "../../../src/program/flag-help.ts";
import { intendedCommands } from "../../../src/program/intended-command.ts";
import { registry } from "../../../src/program/registry.ts";
import { helpGroups } from "../../../src/program/root-help.ts";
import { textOf } from "../../manual.ts";
import { blixard } from "../cli/captured.ts";

describe("`blixard --help`", () => {
  test("begins with the sentence with which package.json and the README say what blixard is", async () => {
    const [first = ""] = (await blixard("--help")).stdout.split("\n\n");
    const { description } = JSON.parse(textOf("package.json")) as { description: string };
    expect(description).toMatch(/^blixard [^.]*VMs[^.]*Raft[^.]*TLA\+[^.]*\.$/);
    expect(first.replaceAll("\n", " ")).toBe(description);
    expect(textOf("README.md").replaceAll(/\s+/g, " ")).toContain(`# blixard ${description} `);
  });

  test("continues with the first steps, and fits 80 columns", async () => {
    const lines = (await blixard("--help")).stdout.split("\n");
    expect(lines.slice(3, 10).map((line) => line.trim().split("  ")[0])).toEqual([
      "FIRST STEPS",
      "blixard init",
      "blixard vm create box --image debian:13 --wait",
      "blixard vm ssh box",
      "blixard cluster token n2",
      "blixard join TOKEN",
      "",
    ]);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  });

  test("has each topic and each command without a topic in exactly one group, with its summary", async () => {
    const names = [...new Set(Object.keys(registry).map((id) => id.split(":")[0]))].sort();
    expect(Object.values(helpGroups).flat().sort()).toEqual(names);
    const { stdout } = await blixard("--help");
    expect([...stdout.matchAll(/^ {2}([a-z]+) {2,}[A-Z]/gm)].map(([, name]) => name).sort()).toEqual(names);
    expect(stdout).toMatch(/^FOR USERS OF VMS\n {2}vm +Virtual machines\.$/m);
  });
});

describe("the help of a command", () => {
  test.each(commandsWithFlagGroups)("%s has all its flags in groups", async (id) => {
    const { stdout } = await blixard(...id.split(":"), "--help");
    const headings = [...stdout.matchAll(/^(?:([A-Z -]+) )?FLAGS$/gm)].map(([, group]) => group);
    expect(headings).toEqual([...Object.keys(vmFlagGroups), "GLOBAL"]);
    expect(stdout).toMatch(/ NAME \[FLAGS\]\n[^]*^BASIC FLAGS\n {2}--image=/m);
    const { flags } = (await registry[id]!()).default;
    for (const name of Object.keys(flags)) expect(stdout).toMatch(new RegExp(`^ {2}--(\\[no-\\])?${name}[=\\s]`, "m"));
  });

  test.each(["vm create", "vm list", "service start", "worker register"])("%s has no empty default", async (words) => {
    const { stdout } = await blixard(...words.split(" "), "--help");
    expect(stdout).toContain("Can be");
    expect(stdout).not.toMatch(/\[default:\s*[\],]/);
  });
});

describe("words of other programs", () => {
  test("`version` prints the version", async () => {
    expect(await blixard("version")).toEqual(await blixard("--version"));
  });

  test.each([
    ["status", "`blixard cluster status` or `blixard vm status`"],
    ["ls", "`blixard vm list`"],
    ["rm", "`blixard vm delete`"],
    ["rm web", "`blixard vm delete`"],
    ["vm move web --to n2", "`blixard vm migrate`"],
    ["vm snapshot web", "`blixard snapshot create` or `blixard snapshot list`"],
  ])("`%s` names %s", async (line, commands) => {
    const { exit, stderr } = await blixard(...line.split(" "));
    expect([exit, stderr]).toEqual([2, expect.stringContaining(`Did you mean ${commands}?`)]);
  });

  test.each([
    ["vm ls", "vm list"],
    ["image rm", "image remove"],
    ["network remove", "network delete"],
    ["kv list", "kv ls"],
    ["user create", "user add"],
    ["list image", "image list"],
    ["stop web", "vm stop"],
    ["cluster ls", "cluster members"],
    ["verfy", "verify"],
  ])("`%s` means `%s`", (typed, command) => {
    expect(intendedCommands(typed.split(" "))).toEqual([command]);
  });

  test.each(["constructor", "vm bogus", "raft rm"])("`%s` means nothing", (typed) => {
    expect(intendedCommands(typed.split(" "))).toEqual([]);
  });
});
