/** Only the command line advises flags or `blixard init`. The errors come from a real connection that fails. */

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { failureText } from "../../../../src/backup/program-output.ts";
import { UserError } from "../../../../src/base/errors.ts";
import { failureOf } from "../../../../src/cli/session/failure.ts";
import { namesOfFields, ownText, withOwnAdvice } from "../../../../src/client/session/own-advice.ts";
import { providerErrorOf } from "../../../../src/provider/provider.ts";
import { connectClient } from "../../../../src/transport/client.ts";
import { errorOf as errorOfPage } from "../../../../src/web/server/actions.ts";
import { freeAddress } from "../../../system/free-port.ts";
import { root } from "../../cli/captured.ts";
import { errorOf, handlersOf, startServer } from "../../transport/loopback.ts";

async function failureAt(address: string, timeoutMs: number): Promise<UserError> {
  const daemon = connectClient(address, { timeoutMs });
  return errorOf(daemon.kv.get({ key: "/a" }).finally(() => daemon.close()));
}

const absent = async () => failureAt(await freeAddress(), 30_000);
const hanging = async () =>
  failureAt((await startServer(handlersOf({ kv: { get: () => new Promise<never>(() => {}) } }))).address, 300);

describe.each([
  ["is absent", absent],
  ["hangs", hanging],
])("if the daemon %s", (_, fail) => {
  test("only the command line advises flags", async () => {
    const error = await fail();
    expect(failureOf(error, "blixard kv get").text).toMatch(/ --(addr|timeout)/);
    const others = [errorOfPage(error, false).next, providerErrorOf(error, []).place.next, failureText(error)];
    for (const advice of others) {
      expect(advice).not.toMatch(/--|blixard init/);
      expect(advice).toMatch(/[A-Z].*\.$/);
    }
    expect(new Set(others).size).toBe(others.length);
  });
});

const adviceOf = (next: string): string | undefined =>
  withOwnAdvice(new UserError("FAILED", "", { next }), {
    nameOf: namesOfFields(["acceptDataLoss", "from"]),
    otherwise: "Else.",
  }).place.next;

test.each([
  ["Add --accept-data-loss, or leave out --from.", "Add `acceptDataLoss`, or leave out `from`."],
  ["Choose another port, or restore with --no-publish.", "Choose another port."],
  ["Nothing was changed. Leave out --empty.", "Nothing was changed."],
  ["Leave out --empty.", "Else."],
  ["Open the ports of --disk-ports.", "Open the ports of the node setting `disk-ports`."],
  ["Run `blixard cluster upgrade --finish`.", "Run `blixard cluster upgrade --finish`."],
  ["Run: apt-get install -y --no-install-recommends ovmf", "Run: apt-get install -y --no-install-recommends ovmf"],
])("the advice %j becomes %j", (next, own) => {
  expect(adviceOf(next)).toBe(own);
});

test("a message keeps its facts and whole commands, and loses advice that names a flag", () => {
  expect(ownText("VM db has several disks; name one with --volume")).toBe("VM db has several disks");
  const command = 'n1 may still run it; say so: blixard worker drain n1 --dead --assert "powered off" --confirm n1';
  expect(ownText(command)).toBe(command);
});

test("no advice in the sources keeps a flag outside of a command", () => {
  const all = readdirSync(join(root, "src"), { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts"))
    .flatMap((path) => [
      ...readFileSync(join(root, "src", path), "utf8").matchAll(/\bnext(?::| =) "([^"\n]* --[^"\n]*)"/g),
    ])
    .map(([, next]) => next!);
  expect(all.length).toBeGreaterThan(50);
  const kept = all.map((next) => adviceOf(next)!.replaceAll(/`[^`]*`|(apt-get|useradd) .*/g, ""));
  expect(kept.filter((next) => / --[a-z]/.test(next))).toEqual([]);
});
