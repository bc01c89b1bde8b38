/** The commands for traces read all nodes through one daemon, with the key of a user. */

import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { steadyLeader } from "../support/cluster.ts";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
run.isVerified = false;
const cli = (...args: readonly string[]) => run.cli(args, { environment: { XDG_CONFIG_HOME: run.directory } });

test("an operator checks, shows and exports the traces; a node that is off or lost is no violation", async () => {
  const cluster = await run.cluster(3, steadyLeader);
  const [asked, failing] = await cluster.followers();
  if (asked === undefined || failing === undefined) throw new Error("a cluster of three has two followers");
  for (const role of ["operator", "viewer"]) {
    const { token } = await asked.json(["user", "add", role, "--role", role]);
    succeeded(await cli("login", asked.address, "--token", token, "--context", role));
  }
  const context = ["--context", "operator"];
  const verify = () => cli("verify", "--json", "--checkpoint", "checked", ...context);

  const first = succeeded(await verify()).json;
  expect(first).toMatchObject({ kind: "accepted", checkpoint: { number: 1 }, warnings: [] });
  expect(first.nodes.map(({ lines }: { lines: number }) => lines > 10)).toEqual([true, true, true]);
  expect((await asked.json(["trace", "checkpoint"])).checkpoints).toMatchObject([{ hash: first.checkpoint.hash }]);
  const shown = succeeded(await cli("trace", "show", "--event", "Restart", ...context)).stdout;
  expect(shown.match(/ n\d /g)?.sort()).toEqual([" n1 ", " n2 ", " n3 "]);
  succeeded(await cli("trace", "export", "--audit", "evidence.jsonl", ...context));
  succeeded(await cli("trace", "check-export", "evidence.jsonl", "--unpack", "unpacked"));
  expect(succeeded(await cli("verify", "unpacked")).stdout).toMatch(/^Accepted: \d+ steps of 3 nodes/);
  const refused = await cli("trace", "show", "--json", "--context", "viewer");
  expect(refused.json).toMatchObject({ error: { code: "FORBIDDEN" } });

  // The leader has answers of this node whose lines were not copied.
  await failing.json(["kv", "put", "/a", "1"]);
  await failing.json(["kv", "get", "/a", "--consistent"]);
  await failing.kill9();
  rmSync(failing.dataDir, { recursive: true });
  const waiting = await verify();
  expect(waiting).toMatchObject({ status: 7, json: { kind: "accepted", waitingFor: [failing.name] } });
  expect(waiting.stderr).toContain(`waiting for ${failing.name}`);

  await asked.json(["cluster", "remove", failing.name, "--yes"]);
  const warnings = [expect.stringContaining(`the trace of ${failing.name} is lost`)];
  expect(succeeded(await verify()).json).toMatchObject({ kind: "accepted", warnings });
  const kept = join(run.directory, "checked/traces", `${failing.name}-${failing.id.slice(0, 8)}`);
  expect(existsSync(join(kept, "trace-000001-0001.jsonl.gz"))).toBe(true);
});
