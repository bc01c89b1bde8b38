/**
 * Two machines: a cluster spans them, and a user of the second one works with it (row O6). The machines are network
 * namespaces of this test.
 */

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { unseal } from "../../../src/transport/tls/sealed-key.ts";
import { within } from "../support/eventually.ts";
import { type Outcome, blixard, expectRefusal, programFile, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { filesWith, numberOf, processTexts, secretsIn } from "../support/secrets.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const spaces = ["a", "b"].map((end) => `blixard-users-${process.pid}${end}`) as [string, string];
const addresses = ["10.9.8.1", "10.9.8.2"] as const;
const ip = (...args: readonly string[]): string => execFileSync("ip", args, { encoding: "utf8" });
const nodes: TestNode[] = [];

/**
 * Returns the prefix of commands on a machine. The machines share all files, so each needs a directory of its own for
 * the Unix sockets of its daemons.
 */
function on(space: string): readonly string[] {
  const sockets = join(run.directory, space);
  const script = `mkdir -p /run/blixard '${sockets}' && mount --bind '${sockets}' /run/blixard && exec "$0" "$@"`;
  return ["ip", "netns", "exec", space, "sh", "-c", script];
}
let goes: (() => void) | undefined;

/** Returns why this machine cannot run the test, or null. */
function missing(): string | null {
  if (process.getuid?.() !== 0) return "only root may make network namespaces";
  const made = spawnSync("ip", ["netns", "add", spaces[0]], { encoding: "utf8" });
  if (made.error !== undefined) return "the program ip is not installed";
  return made.status === 0 ? null : `network namespaces cannot be made here: ${made.stderr.trim()}`;
}

const reason = missing();
if (reason !== null) process.stdout.write(`no user works from another machine: ${reason}\n`);

beforeAll(async () => {
  if (reason !== null) return;
  // The namespaces are removed when this process ends, for whatever reason.
  const remover = spawn(
    "sh",
    ["-c", 'cat >/dev/null; for name in "$@"; do ip netns del "$name"; done', "sh", ...spaces],
    {
      detached: true,
      cwd: "/",
      stdio: ["pipe", "ignore", "ignore"],
    },
  );
  remover.unref();
  goes = () => remover.stdin.end();
  ip("netns", "add", spaces[1]);
  ip("-n", spaces[0], "link", "add", "wire", "type", "veth", "peer", "name", "wire", "netns", spaces[1]);
  for (const [at, space] of spaces.entries()) {
    ip("-n", space, "addr", "add", `${addresses[at]}/24`, "dev", "wire");
    for (const link of ["lo", "wire"]) ip("-n", space, "link", "set", link, "up");
  }
  const cluster = await run.cluster(0);
  for (const [at, space] of spaces.entries()) {
    const node = await cluster.make(`n${at + 1}`, undefined, `${addresses[at]}:7100`);
    node.launchOptions = { under: on(space), isolated: true, flags: ["--log-level", "debug"] };
    nodes.push(await node.start());
  }
});

afterAll(() => goes?.());

const environment = { BLIXARD_ADDR: "", XDG_CONFIG_HOME: join(run.directory, "config") };

/** Runs a command on the second machine. */
const onSecondMachine = (...args: readonly string[]): Promise<Outcome> => withVariables({}, ...args);

const withVariables = (variables: Readonly<Record<string, string>>, ...args: readonly string[]): Promise<Outcome> =>
  blixard(args, { under: on(spaces[1]), directory: run.directory, environment: { ...environment, ...variables } });

/** Expects secrets only in the files that are made for them: not in logs, traces, backups and process lists. */
async function expectNoSecrets(members: readonly TestNode[], tokens: readonly string[]): Promise<void> {
  const [n1] = members as [TestNode];
  const outputs = [["events"], ["user", "list"], ["cluster", "status"], ["raft", "status"]];
  for (const args of outputs) writeFileSync(join(run.directory, `${args.join("-")}.out`), (await n1.cli(args)).stdout);
  succeeded(await n1.cli(["cluster", "backup", "all.backup"]));
  succeeded(
    await n1.cli([
      "trace",
      "export",
      "--allow-torn",
      "--audit",
      "evidence.jsonl",
      ...members.map(({ traces }) => traces),
    ]),
  );

  const textOf = (...path: readonly string[]): string => readFileSync(join(run.directory, ...path), "utf8");
  const sealKey = Buffer.from(textOf("n1/tls/seal.key"), "base64");
  const [, pin = "", sealedKey = ""] =
    /"authority","(\w+)",.*?sealedKey\\":\\"([^\\]+)/.exec(textOf("all.backup")) ?? [];
  const secrets = {
    sealKey,
    authority: numberOf(unseal(sealedKey, pin, sealKey)!),
    n1: numberOf(textOf("n1/tls/node.key")),
    n2: numberOf(textOf("n2/tls/node.key")),
    anna: numberOf(textOf("config/blixard/contexts/prod/key.pem")),
    ...Object.fromEntries(tokens.map((token) => [token, Buffer.from(token.split(".")[1]!)])),
  };
  expect(filesWith(run.directory, secrets)).toEqual({
    "config/blixard/contexts/prod/key.pem": ["anna"],
    "n1/tls/node.key": ["n1"],
    "n1/tls/seal.key": ["sealKey"],
    "n2/tls/node.key": ["n2"],
    "n2/tls/seal.key": ["sealKey"],
  });
  const processes = processTexts(run.directory);
  expect(processes.toString()).toContain("events\0--follow");
  expect(secretsIn(processes, secrets)).toEqual([]);
}

const step = story("a cluster spans two machines", { skip: reason !== null });

step("a user logs in from another machine, works with the cluster, and is refused after the removal", async () => {
  const [n1, n2] = nodes as [TestNode, TestNode];
  await n1.json(["cluster", "init"]);
  const { token: joinToken } = await n1.json(["cluster", "token", "n2"]);
  await n2.json(["cluster", "join", n1.address, "--token", joinToken]);

  expect(await n1.json(["cluster", "health"])).toMatchObject({ health: "healthy" });

  expectRefusal(
    await onSecondMachine("vm", "list", "--addr", n1.address),
    1,
    "UNAUTHENTICATED",
    /other machines must use TLS/,
  );
  const { token } = await n1.json(["user", "add", "anna", "--role", "operator"]);
  succeeded(await withVariables({ BLIXARD_TOKEN: token }, "login", n1.address, "--context", "prod"));
  succeeded(await onSecondMachine("kv", "put", "/a", "1", "--context", "prod"));
  expect(succeeded(await onSecondMachine("cluster", "health", "--context", "prod")).stdout).toMatch(/n1[^]*n2/);
  expectRefusal(
    await onSecondMachine("user", "add", "bob", "--role", "admin", "--context", "prod"),
    1,
    "FORBIDDEN",
    /anna is operator/,
  );

  const [ip = "", ...prefix] = on(spaces[1]);
  const watching = spawn(ip, [...prefix, process.execPath, programFile, "events", "--follow"], {
    env: { ...process.env, ...environment, BLIXARD_CONTEXT: "prod" },
    cwd: run.directory,
    stdio: ["ignore", "pipe", "ignore"],
  });
  const ended = once(watching, "exit");
  await within(once(watching.stdout, "data"), 60_000, "the user follows events");

  await expectNoSecrets([n1, n2], [joinToken, token]);
  succeeded(await n1.cli(["user", "remove", "anna"]));
  // The connection ends within a second (`login.test.ts`). The process may need longer on a busy machine.
  expect(await within(ended, 10_000, "the command of the removed user ends")).toEqual([7, null]);
  expectRefusal(
    await onSecondMachine("vm", "list", "--context", "prod"),
    1,
    "UNAUTHENTICATED",
    /no user anna has this key/,
  );
});

step("a restored node listens outside of loopback at once, and another machine joins it", async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  const cluster = await run.cluster(0);
  const made = [];
  for (const [at, space] of spaces.entries()) {
    const node = await cluster.make(`r${at + 1}`, undefined, `${addresses[at]}:7100`);
    node.launchOptions = { under: on(space), isolated: true };
    made.push(node);
  }
  const [r1, r2] = made as [TestNode, TestNode];
  const target = ["--data-dir", r1.dataDir, "--id", "r1", "--address", r1.address];
  succeeded(await run.cli(["cluster", "restore", "all.backup", ...target]));
  await Promise.all([r1.start(), r2.start()]);
  await cluster.join(r2, r1);
  expect(await r2.json(["kv", "get", "/a", "--consistent"])).toMatchObject({ value: "1" });
});
