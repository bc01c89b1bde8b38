/** A machine whose name is a loopback address in /etc/hosts, as Debian's installer writes it. */

import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freeAddress } from "../support/free-port.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const hosts = join(run.directory, "hosts");
writeFileSync(hosts, "127.0.0.1 localhost\n127.0.1.1 host1.example\n");
const under = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts];
const isPossible = spawnSync("unshare", [...under.slice(1), "true"]).status === 0;

test("init and a token say that other machines cannot reach the node, and join names the cause", async ({ skip }) => {
  skip(!isPossible, "this needs root");
  const cli = (...args: readonly string[]) => run.cli(args, { under, directory: run.directory });
  const listen = `host1.example:${(await freeAddress()).split(":")[1]}`;
  const flags = ["--no-qemu", "--data-dir"];
  const founded = succeeded(await cli("init", "--id", "n1", "--listen", listen, "--no-web", ...flags, "n1"));
  expect(founded.stderr).toContain("host1.example is the loopback address 127.0.1.1 on this machine");
  expect(founded.stdout).toContain(`${listen} (other machines cannot reach it)`);
  const token = succeeded(await cli("cluster", "token", "n2", "--addr", listen));
  expect(token.stderr).toContain(`only on loopback (${listen} is 127.0.1.1)`);
  succeeded(await cli("node", "stop", "--addr", listen));
  expectRefusal(await cli("join", token.stdout.trim(), ...flags, "n2"), 7, "UNREACHABLE", /not 127\.0\.1\.1/);
});
