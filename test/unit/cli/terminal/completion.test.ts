import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { bashWords } from "../../../../src/cli/terminal/bash-words.ts";
import { complete, type CompletionParts, completionScripts } from "../../../../src/cli/terminal/completion.ts";
import { completes } from "../../../../src/client/settings/completes.ts";
import { registry } from "../../../../src/cli/program/registry.ts";

const asked: string[] = [];
const parts: CompletionParts = {
  ids: ["events", "vm:create", "vm:delete", "vm:list", "vm:status"],
  load: async (id) => ({
    args: id === "vm:list" ? {} : { name: completes("vm", {}) },
    repeats: id === "vm:delete",
    flags: {
      json: { type: "boolean" },
      addr: { type: "option" },
      context: completes("context", { type: "option" }),
      wait: { type: "boolean", allowNo: true },
      secret: { type: "option", hidden: true },
      driver: { type: "option", char: "d", options: ["qemu", "process"] },
      node: completes("node", { type: "option" }),
    },
  }),
  names: async (kind, _prefix, { address, context }) => {
    asked.push(`${kind}@${address}${context === null ? "" : ` in ${context}`}`);
    return kind === "vm" ? ["web", "db", "web2"] : ["n1", "n2"];
  },
};

describe("suggestions for the word at the cursor", () => {
  test.each([
    ["", "events vm"],
    ["v", "vm"],
    ["x", ""],
    ["vm ", "create delete list status"],
    ["vm st", "status"],
    ["vm bogus ", ""],
    ["vm status ", "db web web2"],
    ["vm status we", "web web2"],
    ["vm status web ", ""],
    ["vm delete web ", "db web2"],
    ["vm status --json ", "db web web2"],
    ["vm status --addr 127.0.0.1:1 ", "db web web2"],
    ["vm status --w", "--wait"],
    ["vm status --no-", "--no-wait"],
    ["vm status --s", ""],
    ["vm status --driver ", "process qemu"],
    ["vm status -d q", "qemu"],
    ["vm status web --node n", "n1 n2"],
    ["vm status web --node=n", "--node=n1 --node=n2"],
    ["vm status --driver=p", "--driver=process"],
    ["vm status --json=", ""],
    ["vm list ", ""],
    ["vm status web -- ", ""],
    ["events --driver ", "process qemu"],
  ])("%j: %s", async (line, expected) => {
    expect((await complete(line.split(" "), parts)).join(" ")).toBe(expected);
  });

  test("names come from the daemon of the --addr before the cursor", async () => {
    asked.length = 0;
    await complete(["vm", "status", "--addr", "127.0.0.1:5", ""], parts);
    await complete(["vm", "status", "--addr=127.0.0.1:6", ""], parts);
    await complete(["vm", "status", ""], parts);
    await complete(["vm", "status", "--context", "prod", ""], parts);
    await complete(["vm", "status", "--addr=127.0.0.1:6", "--context=prod", ""], parts);
    expect(asked).toEqual(["vm@127.0.0.1:5", "vm@127.0.0.1:6", "vm@null", "vm@null in prod", "vm@127.0.0.1:6 in prod"]);
  });
});

test("every argument that names a VM, service, task, image, node, key or context is completed", async () => {
  const { kindCompleted } = await import("../../../../src/client/settings/completes.ts");
  const plain: string[] = [];
  for (const [id, load] of Object.entries(registry)) {
    const { args } = (await load()).default;
    for (const [name, definition] of Object.entries(args)) {
      if (["name", "node", "key"].includes(name) && kindCompleted(definition) === undefined)
        plain.push(`${id} ${name}`);
    }
  }
  // New names, users, projects, targets, contexts, addresses and the disks of a VM are not completed, nor are lists of
  // nodes with commas.
  expect(plain.sort()).toEqual([
    "cluster:token name",
    "login node",
    "network:create name",
    "notify:add name",
    "notify:remove name",
    "notify:test name",
    "project:create name",
    "project:delete name",
    "project:set name",
    "user:add name",
    "user:remove name",
    "user:reset-factor name",
    "user:revoke name",
    "user:set name",
    "user:token name",
    "vm:clone name",
    "volume:attach name",
    "volume:create name",
    "volume:delete name",
    "volume:detach name",
  ]);
});

describe.each(["bash", "zsh", "fish"] as const)("the script for %s", (shell) => {
  const isMissing = spawnSync(shell, ["--version"]).error !== undefined;
  test.skipIf(isMissing)(`is one that it takes${isMissing ? ` (skipped: ${shell} is not installed)` : ""}`, () => {
    // fish checks only files, not its standard input.
    const file = fileURLToPath(new URL(`../../../../src/cli/terminal/completion.${shell}`, import.meta.url));
    const { status, stderr } = spawnSync(shell, ["-n", file], { encoding: "utf8" });
    expect([status, stderr]).toEqual([0, ""]);
    expect(completionScripts[shell]).toContain("blixard __complete-");
  });
});

test.each([
  ["", [""]],
  ["a  b ", ["a", "b", ""]],
  ["a '' \"\" b", ["a", "", "", "b"]],
  ["/q/'a b'\"c d\"\\ e", ["/q/a bc d e"]],
  ["'open $(x)", ["open $(x)"]],
  ['"\\$\\a', ["$\\a"]],
  ["$'\\303\\274\\x41\\u00e9\\n\\'' 🙂", ["üAé\n'", "🙂"]],
  ["a\\", ["a"]],
])("Bash reads %j as %j", (line, words) => {
  expect(bashWords(line)).toEqual(words);
});

test("Bash reads each quoted word back unchanged", () => {
  const quoted = (word: string): string =>
    spawnSync("bash", ["-c", 'printf %q "$1"', "bash", word], { encoding: "utf8" }).stdout;
  const words = ["/q/$(x) `y`", "it's \"a\\", "~a!{b,c}*?", "tab\tnewline\nescape\u001b", "grüße 🙂", "#", "a:b=c"];
  expect(bashWords(words.map(quoted).join(" "))).toEqual(words);
});
