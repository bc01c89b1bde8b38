/** A daemon with a configuration file: its start, its settings, and changes while it runs. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

test("a daemon has the settings of its file, and a bad file ends it with status 2", async () => {
  const address = await freeAddress();
  const directory = join(run.directory, "etc");
  mkdirSync(directory);
  const path = join(directory, "node.yaml");
  writeFileSync(path, `id: n1\r\ndata-dir: data\r\nlisten: ${address}\r\nheartbeat: 40ms\r\n`);
  const start = ["node", "start", "--config", "etc/node.yaml"];
  succeeded(await run.cli([...start, "--daemon"]));
  const { json } = succeeded(await run.cli(["node", "status", "--addr", address, "--json"]));
  expect(json).toMatchObject({ name: "n1", address, dataDir: join(directory, "data") });
  succeeded(await run.cli(["node", "stop", "--addr", address]));

  writeFileSync(path, "id: n1\ndata-dri: data\n");
  for (const more of [[], ["--daemon"], ["--json"]])
    expectRefusal(
      await run.cli([...start, ...more]),
      2,
      "INVALID_CONFIG",
      /node\.yaml, line 2: data-dri[^]*data-dir\?/,
    );
  for (const name of ["none.yaml", "etc"])
    expectRefusal(await run.cli(["node", "start", "--config", name]), 2, "INVALID_CONFIG", new RegExp(`/${name}: `));
});

test("a running daemon takes over a changed file, and a bad file changes nothing", async () => {
  const address = await freeAddress();
  const path = join(run.directory, "n2.yaml");
  const dataDir = join(run.directory, "n2");
  const write = (more: string): void => writeFileSync(path, `id: n2\ndata-dir: n2\nlisten: ${address}\n${more}`);
  const node = (...words: readonly string[]) => run.cli(["node", ...words, "--addr", address, "--json"]);
  const settings = async (): Promise<Json> => {
    const { json } = succeeded(await node("config"));
    expect(json.file).toBe(path);
    return Object.fromEntries(json.settings.map(({ name, value, source }: Json) => [name, `${value} (${source})`]));
  };
  write("heartbeat: 40ms\n");
  succeeded(await run.cli(["node", "start", "--config", path, "--worker-lease", "15s", "--daemon"]));
  expect(await settings()).toMatchObject({
    id: "n2 (file)",
    heartbeat: "40ms (file)",
    "worker-lease": "15s (flag)",
    "log-level": "info (default)",
    "data-dir": `${dataDir} (file)`,
    metrics: "null (default)",
  });

  write("heartbeat: 45ms\nlog-level: debug\nworker-lease: 10s\n");
  const { json } = succeeded(await node("reload"));
  expect(json).toEqual({
    file: path,
    changes: [
      { name: "log-level", former: "info", value: "debug", needsRestart: false },
      { name: "heartbeat", former: "40ms", value: "45ms", needsRestart: true },
    ],
    certificatesChanged: false,
  });
  const changed = { heartbeat: "40ms (file)", "worker-lease": "15s (flag)", "log-level": "debug (file)" };
  expect(await settings()).toMatchObject(changed);

  write("log-level: loud\n");
  expectRefusal(await node("reload"), 2, "INVALID_CONFIG", /n2\.yaml, line 4: .*log-level/);
  expectRefusal(await node("config", "--check", path), 2, "INVALID_CONFIG", /n2\.yaml, line 4: /);
  write("heartbeat: 10s\n");
  for (const words of [["reload"], ["config", "--check", path], ["config", path]])
    expectRefusal(await node(...words), 2, "INVALID_CONFIG", /too short for a heartbeat of 10000 ms/);
  expect(await settings()).toMatchObject(changed);

  write("log-level: error\n");
  expect(succeeded(await node("config", "--check", path)).json).toEqual({ file: path, valid: true });
  const { pid } = succeeded(await node("status")).json;
  process.kill(pid, "SIGHUP");
  const isSilent = async (): Promise<boolean> => (await settings())["log-level"] === "error (file)";
  await eventually(isSilent, 60_000, "the daemon reads its file after SIGHUP");
  expect(readFileSync(join(dataDir, "daemon.log"), "utf8")).toMatch(/"setting":"heartbeat","former":"40ms"/);
  succeeded(await node("stop"));
});

test("lines for the journal of systemd have priorities, and no time", async () => {
  const address = await freeAddress();
  const path = join(run.directory, "n4.yaml");
  const under = ["sh", "-c", 'JOURNAL_STREAM=$(stat -Lc %d:%i /dev/stderr) exec "$@"', "sh"];
  writeFileSync(path, `id: n4\ndata-dir: n4\nlisten: ${address}\nlog-format: text\n`);
  const daemon = run.cli(["node", "start", "--config", path], { under });
  const stop = () => run.cli(["node", "stop", "--addr", address]);
  await eventually(async () => (await stop()).status === 0, 60_000, "the daemon stops");
  const { stderr } = succeeded(await daemon);
  expect(stderr).toMatch(/^<6>info n4 node: listening address=/m);
  expect(stderr).not.toMatch(/\d{4}-\d\d-\d\dT/);

  writeFileSync(path, "id: N4\n");
  const refused = await run.cli(["node", "start", "--config", path], { under });
  expect(refused.status).toBe(2);
  expect(refused.stderr.trimEnd().split("\n")).toEqual([
    expect.stringMatching(/^<3>error: .*n4\.yaml, line 1: /),
    expect.stringMatching(/^<3> {2}next/),
    "<3>  code   INVALID_CONFIG",
  ]);
});
