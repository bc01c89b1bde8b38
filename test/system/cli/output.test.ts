/** The output of commands: valid JSON, tables for people, and the duration (rows O1 to O3; the limit for `vm list`). */

import { spawnSync } from "node:child_process";
import { beforeAll, expect, test } from "vitest";
import { registry } from "../../../src/cli/program/registry.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { missingAnswers, runEveryCommand } from "../support/every-command.ts";
import { freeAddress } from "../support/free-port.ts";
import { expectRefusal, programFile, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(2, steadyLeader);
});

test("every command prints valid JSON with the expected fields", async () => {
  const answers = await runEveryCommand(cluster, { directory: run.directory });
  // demo.test.ts runs the demo, which has its own cluster. `web` runs until it is interrupted: see web-server.test.ts.
  expect([...Object.keys(answers), "demo", "web"].sort()).toEqual(Object.keys(registry).sort());
  expect(missingAnswers(answers), "fields that 0.6.0 prints").toEqual([]);
});

test("with --json an error is an object with code, message, place and advice", async () => {
  const outcome = await cluster.node("n1").process(["kv", "get", "/nothing", "--consistent", "--json"]);
  expectRefusal(outcome, 3, "NOT_FOUND");
  expect(Object.keys(outcome.json.error).sort()).toEqual([
    "code",
    "group",
    "leader",
    "message",
    "next",
    "node",
    "retrySafe",
  ]);
});

test("tables are printed on stdout and diagnostics on stderr, and BLIXARD_ADDR sets the address", async () => {
  const { stdout, stderr } = succeeded(
    await run.cli(["cluster", "members"], { environment: { BLIXARD_ADDR: cluster.node("n1").address } }),
  );
  expect(stdout).toMatch(/^NAME +ROLE +ADDRESS/);
  expect(stdout + stderr).not.toContain(cluster.node("n1").id);
  const none = succeeded(await cluster.node("n1").process(["vm", "list", "--consistent", "--filter", "name=none"]));
  expect(none).toMatchObject({ stdout: "", stderr: expect.stringMatching(/^(no VM matches|there is no VM)[^\n]*\n$/) });
  const { stdout: help } = succeeded(await run.cli(["vm", "--help"]));
  for (const verb of ["create", "start", "stop", "delete", "list", "status", "logs"])
    expect(help).toContain(`vm ${verb}`);
  expect(succeeded(await run.cli(["--version"])).stdout).toMatch(/\d+\.\d+\.\d+/);
});

test("completion offers commands, flags and names from the daemon, and does not wait for a missing daemon", async () => {
  const { address } = cluster.node("n1");
  const script = succeeded(await run.cli(["completion", "bash"])).stdout;
  const offered = (line: string, from = address): readonly string[] => {
    const words = line
      .split(" ")
      .map((word) => `'${word}'`)
      .join(" ");
    const asked = `blixard() { '${process.execPath}' '${programFile}' "$@"; }\n${script}\nCOMP_WORDS=(${words}); COMP_CWORD=$((${"$"}{#COMP_WORDS[@]} - 1)); _blixard; printf '%s\\n' "${"$"}{COMPREPLY[@]}"`;
    const { stdout, stderr } = spawnSync("bash", ["--norc", "-c", asked], {
      encoding: "utf8",
      env: { ...process.env, BLIXARD_ADDR: from },
      timeout: 60_000,
    });
    expect(stderr).toBe("");
    return stdout.split("\n").filter((word) => word !== "");
  };
  await cluster.node("n1").json(["worker", "register"]);
  await cluster.node("n1").json(["vm", "create", "offered", "--driver", "process", "--no-start"]);
  expect(offered("blixard vm st")).toEqual(["start", "status", "stop"]);
  expect(offered("blixard vm status of")).toEqual(["offered"]);
  expect(offered("blixard vm create x --dri")).toEqual(["--driver"]);
  expect(offered("blixard worker status ")).toEqual(expect.arrayContaining(["n1"]));
  expect(offered("blixard vm create x --image d")).toEqual(["default"]);
  expect(offered("blixard vm status ", await freeAddress())).toEqual([]);
  await cluster.node("n1").json(["vm", "delete", "offered", "--wait"]);
});

/** Returns the best of several measurements, which depends least on other work on the machine. */
async function best(times: number, work: () => Promise<number>): Promise<number> {
  let least = Number.POSITIVE_INFINITY;
  for (let at = 0; at < times; at++) least = Math.min(least, await work());
  return least;
}

test("`vm list` takes less than 15 times the start of Node.js", async () => {
  const bare = await best(5, async () => {
    const start = performance.now();
    spawnSync(process.execPath, ["-e", "0"]);
    return performance.now() - start;
  });
  const list = await best(7, async () => succeeded(await cluster.node("n1").process(["vm", "list"])).tookMs);
  process.stdout.write(`vm list ${list.toFixed(0)} ms, node -e 0 ${bare.toFixed(0)} ms\n`);
  // It takes 250 ms on an idle machine, which starts Node in 40 ms, and at least three times that on a busy one.
  expect(list).toBeLessThan(Math.max(750, bare * 15));
});

// `npm run bench -- start` measures what the cache saves.
test("a daemon starts from its bundle, and V8 accepts the code cache", async () => {
  const node = await cluster.make("alone");
  const probe = new URL("../support/code-cache-probe.mjs", import.meta.url).href;
  node.launchOptions = { environment: { NODE_OPTIONS: `--import=${probe}` } };
  await node.start();
  expect(node.log).toContain("daemon.cjs: code cache accepted");
});
