import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "@oclif/core";
import { describe, expect, test } from "vitest";
import { registry, topics } from "../../../src/program/registry.ts";
import { handlersOf, startServer } from "../transport/loopback.ts";
import { blixard, root } from "../cli/captured.ts";

/** The commands that row O1 requires. */
const promised = {
  backup: ["list", "prune", "remove", "run", "schedule", "test"],
  cluster: [
    "backup",
    "balance",
    "failover",
    "health",
    "init",
    "join",
    "leave",
    "maintain",
    "members",
    "prefer",
    "promote",
    "readdress",
    "recover",
    "remove",
    "replace",
    "restore",
    "rotate-ca",
    "secure",
    "shards",
    "shutdown",
    "startup",
    "status",
    "token",
    "transfer",
    "upgrade",
    "verify",
    "voters",
    "wait",
    "web",
  ],
  context: ["list", "remove"],
  image: ["import", "inspect", "list", "pull", "remove"],
  kv: ["batch", "cas", "delete", "get", "limit", "ls", "put", "put-if-absent", "watch"],
  network: ["create", "delete", "list", "status"],
  node: ["config", "end-vms", "identity", "list", "reload", "start", "status", "stop", "unfence"],
  notify: ["add", "list", "remove", "test"],
  project: ["create", "set", "list", "delete"],
  provider: ["install"],
  raft: ["status"],
  reservation: ["list"],
  service: ["list", "logs", "migrate", "remove", "restart", "start", "status", "stop"],
  snapshot: ["create", "delete", "list", "restore"],
  task: ["cancel", "list", "logs", "remove", "status", "submit", "wait"],
  trace: ["check-export", "checkpoint", "export", "show"],
  user: ["add", "list", "remove", "revoke", "set", "token", "tokens"],
  vm: [
    "backup",
    "clone",
    "console",
    "create",
    "delete",
    "exec",
    "export",
    "import",
    "inspect",
    "kill",
    "list",
    "logs",
    "migrate",
    "pause",
    "plan",
    "rename",
    "resize",
    "restart",
    "restore",
    "resume",
    "set",
    "ssh",
    "start",
    "status",
    "stop",
    "top",
    "vnc",
    "wait",
  ],
  volume: ["acknowledge", "attach", "create", "delete", "detach", "forget", "import", "list"],
  worker: ["drain", "list", "register", "remove", "status", "top", "undrain"],
};
const promisedIds = [
  ...Object.entries(promised).flatMap(([topic, verbs]) => verbs.map((verb) => `${topic}:${verb}`)),
  "apply",
  "completion",
  "demo",
  "events",
  "export",
  "init",
  "inventory",
  "join",
  "login",
  "model",
  "simulate",
  "top",
  "verify",
  "web",
];

test("the program has exactly the promised commands", () => {
  expect(Object.keys(registry).sort()).toEqual([...promisedIds].sort());
  expect(topics.map(({ name }) => name)).toEqual(Object.keys(promised));
});

test("every file of a topic is a registered command", () => {
  const files = Object.keys(promised).flatMap((topic) =>
    readdirSync(join(root, "src/commands", topic)).map((file) => `${topic}:${file.replace(/\.ts$/, "")}`),
  );
  expect(
    [
      ...files,
      "apply",
      "completion",
      "demo",
      "events",
      "export",
      "init",
      "inventory",
      "join",
      "login",
      "model",
      "simulate",
      "top",
      "verify",
      "web",
    ].sort(),
  ).toEqual(Object.keys(registry).sort());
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
