/** The program under a user id without a name and without HOME, as in many containers. */

import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { freeAddress } from "../support/free-port.ts";
import { type Outcome, expectRefusal, programFile, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const uid = 54_321;
const isRoot = process.getuid?.() === 0;
/** Other users than root can change their id only in a user namespace. */
// Not a skip: both programs run the command as this user.
const becomeUser = isRoot
  ? ["setpriv", `--reuid=${uid}`, `--regid=${uid}`, "--clear-groups"]
  : ["unshare", `--map-user=${uid}`, `--map-group=${uid}`];
const under = [...becomeUser, "env", "--unset=HOME"];

const directory = join(run.directory, "work");
mkdirSync(directory);
chmodSync(run.directory, 0o711);
if (isRoot) chownSync(directory, uid, uid);

const [file = "", ...words] = [...under, "test", "-r", programFile, "-a", "-x", process.execPath];
const isPossible = spawnSync(file, words).status === 0;
beforeEach(({ skip }) => skip(!isPossible, "this needs root or user namespaces, and a program that all may read"));

const cli = (...args: readonly string[]): Promise<Outcome> => run.cli(args, { under, directory });

test("a daemon starts, and commands work", async () => {
  const address = await freeAddress();
  expect(succeeded(await cli("--help")).stdout).toContain("USAGE");
  succeeded(await cli("node", "start", "--id", "n1", "--listen", address, "--data-dir", "n1", "--daemon"));
  succeeded(await cli("cluster", "init", "--addr", address));
  succeeded(await cli("kv", "put", "/key", "value", "--addr", address));
  succeeded(await cli("node", "stop", "--addr", address));
});

test("what needs a home directory is refused with advice", async () => {
  // The token is not even read, so it is not used up.
  const login = await cli("login", await freeAddress(), "--token", "unread", "--context", "prod");
  expectRefusal(login, 2, "INVALID_CONFIG", /user 54321 has no home directory for contexts\n.*Set HOME/);
  writeFileSync(join(directory, "node.yaml"), "id: n1\ndata-dir: ~/n1\n");
  const start = await cli("node", "start", "--config", "node.yaml");
  expectRefusal(start, 2, "INVALID_CONFIG", /no home directory for ~\/n1 in .*node\.yaml/);
});
