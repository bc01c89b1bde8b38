import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "@oclif/core";
import { describe, expect, test } from "vitest";
import { registry } from "../../../../src/cli/program/registry.ts";
import { topics } from "../../../../src/cli/program/root-help.ts";
import { handlersOf, startServer } from "../../transport/loopback.ts";
import { blixard, root } from "../captured.ts";
import { commandRows } from "../../../command-rows.ts";
import { registrySource } from "../../../../src/cli/program/registry-source.ts";
import { findCommand } from "../../../../src/cli/program/program.ts";

const promisedIds = Object.keys(commandRows);

test("the program has exactly the commands of test/command-rows.ts, and a description of each topic", () => {
  expect(Object.keys(registry).sort()).toEqual(promisedIds.toSorted());
  const withTopic = promisedIds.filter((id) => id.includes(":"));
  expect(topics.map(({ name }) => name)).toEqual([...new Set(withTopic.map((id) => id.split(":")[0]))].sort());
});

test("the registry is what `npm run commands` writes, so every file in src/cli/commands is a command", () => {
  expect(readFileSync(join(root, "src/cli/program/registry.ts"), "utf8")).toBe(
    registrySource(join(root, "src/cli/commands")),
  );
});

test("the example of a row gives the command of this row", () => {
  for (const [id, { example }] of Object.entries(commandRows))
    if (example !== undefined) expect(findCommand(example.line.split(" ")).id).toBe(id);
});

describe.each(promisedIds)("%s", (id) => {
  const words = id.split(":");
  const load = async (): Promise<Command.Class> => (await registry[id]?.())?.default as Command.Class;

  test("accepts --json, --addr and --timeout", async () => {
    const { baseFlags, flags } = await load();
    expect(Object.keys({ ...baseFlags, ...flags })).toEqual(expect.arrayContaining(["json", "addr", "timeout"]));
  });

  test("describes itself and each flag and argument, and has an example", async () => {
    const command = await load();
    const definitions = [
      ...Object.entries({ ...command.baseFlags, ...command.flags }),
      ...Object.entries(command.args),
    ];
    expect(command.summary).toMatch(/^[A-Z].*\.$/);
    expect(command.examples?.length).toBeGreaterThan(0);
    for (const example of command.examples ?? [])
      expect(example).toMatch(new RegExp(`^<%= config.bin %> ${words.join(" ")}`));
    for (const [name, { description }] of definitions) expect(description, name).toBeTruthy();
  });

  test("has help", async () => {
    const { exit, stdout, stderr } = await blixard(...words, "--help");
    expect({ exit, stderr }).toEqual({ exit: 0, stderr: "" });
    for (const part of [`$ blixard ${words.join(" ")}`, "--json", "--addr", "--timeout", "EXAMPLES"])
      expect(stdout).toContain(part);
  });

  test("refuses an unknown flag", async () => {
    const { exit, stdout, stderr } = await blixard(...words, "--bogus", "--json");
    expect(exit).toBe(2);
    expect(JSON.parse(stdout).error).toMatchObject({ code: "INVALID_ARGUMENT", retrySafe: false });
    expect(stderr).toMatch(/^error: /);
    expect(stderr).not.toContain("    at ");
  });
});

describe("the program", () => {
  test.each([[], ["--help"], ["-h"], ["vm"], ["vm", "--help"], ["help"], ["help", "vm", "list"], ["--version"]])(
    "%j is answered",
    async (...argv) => {
      const { exit, stdout } = await blixard(...argv);
      expect(exit).toBe(0);
      expect(stdout).toContain("blixard");
    },
  );

  test.each([
    ["bogus"],
    ["vm", "bogus"],
    ["vm", "list", "extra"],
    ["--json", "vm", "list"],
    ["kv", "get"],
    ["kv", "put", "/a"],
    ["kv", "cas", "/a", "1"],
  ])("%j is wrong usage", async (...argv) => {
    const { exit, stdout, stderr } = await blixard(...argv);
    expect(exit).toBe(2);
    expect(stderr).toContain("INVALID_ARGUMENT");
    if (!argv.includes("--json")) expect(stdout).toBe("");
  });

  test("for a mistyped command the program suggests the intended one", async () => {
    expect((await blixard("vm", "lst")).stderr).toContain("Did you mean `blixard vm list`?");
  });

  test.each([
    ["vm", "create", "Web"],
    ["vm", "create", "web", "--memory", "128,id=x"],
    ["vm", "create", "web", "--driver", "xen"],
    ["vm", "create", "web", "--cpus", "0"],
    ["vm", "list", "--addr", "nowhere"],
    ["vm", "list", "--addr", "127.0.0.1:99999"],
    ["vm", "list", "--timeout", "5"],
    ["cluster", "token", "n2", "--ttl", "2h"],
    ["cluster", "join", "localhost", "--token", "x"],
    ["cluster", "wait"],
    ["cluster", "wait", "--formed", "x"],
    ["cluster", "replace", "n1"],
    ["cluster", "replace", "n1,", "--with", "n4"],
    ["cluster", "replace", "n1,n1", "--with", "n4"],
    ["cluster", "prefer"],
    ["cluster", "prefer", "n2", "--none"],
    ["kv", "get", ""],
    ["node", "start", "--id", "N1", "--data-dir", "/nonexistent"],
  ])("bad input is refused before anything is sent: %s %s %s", async (...argv) => {
    const { exit, stderr } = await blixard(...argv);
    expect(exit).toBe(2);
    expect(stderr).not.toContain("    at ");
  });

  test("the error about a missing file names it", async () => {
    const { exit, stderr } = await blixard("trace", "show", "/no/such/trace");
    expect(exit).toBe(3);
    expect(stderr).toContain("/no/such/trace");
  });

  test("worker drain accepts --yes, also without a question", async () => {
    const setAdmin = async () => ({ index: 5, worker: { name: "n1", nodeId: "n1", admin: "draining" } });
    const { address } = await startServer(
      handlersOf({ worker: { setAdmin }, cluster: { nodeStatus: async () => ({}) } }),
    );
    expect(await blixard("worker", "drain", "n1", "--yes", "--addr", address)).toMatchObject({
      exit: 0,
      stdout: expect.stringContaining("is being drained"),
    });
  });

  test("if no daemon answers, the program exits with 7 at once", async () => {
    const { exit, stdout } = await blixard("vm", "list", "--addr", "127.0.0.1:1", "--json");
    expect(exit).toBe(7);
    expect(JSON.parse(stdout).error).toMatchObject({ code: "UNREACHABLE", retrySafe: true });
  });
});
