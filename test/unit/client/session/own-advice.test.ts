/** Only the command line advises flags or `blixard init`. The errors come from a real connection that fails. */

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { failureText } from "../../../../src/client/backup/program-output.ts";
import { UserError } from "../../../../src/base/errors.ts";
import { either, flag, sentences, withFlags, withHints } from "../../../../src/base/flagged-text.ts";
import { failureOf } from "../../../../src/cli/session/failure.ts";
import { namesOfFields, ownText, withOwnAdvice } from "../../../../src/client/session/own-advice.ts";
import { phrase, phrasedError } from "../../../../src/core/state-machine/texts/wording.ts";
import { ForeignNames } from "../../../../src/daemon/services/projects/foreign-names.ts";
import { providerErrorOf } from "../../../../src/cli/provider/provider.ts";
import { adviceAbout, connectClient } from "../../../../src/transport/client.ts";
import { errorOf as errorOfPage } from "../../../../src/web/server/actions.ts";
import { freeAddress } from "../../../system/support/free-port.ts";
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

const wording = { nameOf: namesOfFields(["acceptDataLoss", "from"]), otherwise: "Else." };

/** Returns the error as a client gets it from a daemon. */
async function sent(error: UserError): Promise<UserError> {
  return failureAt((await startServer(handlersOf({ kv: { get: () => Promise.reject(error) } }))).address, 30_000);
}

test("advice travels as data, so a front end finds its flags in any wording", async () => {
  const next = sentences(
    "`--x` is fine. so is --y",
    either("wait", withFlags`pick(${flag("from")})`, withFlags`force(${flag("empty")})`),
    withFlags`drop(${flag("empty")}). Really`,
  );
  const error = await sent(new UserError("FAILED", withHints("a; --b", withFlags`use(${flag("empty")})`), { next }));
  expect([error.message, error.place.next]).toEqual([
    "a; --b; use(--empty)",
    "`--x` is fine. so is --y wait, or pick(--from), or force(--empty). drop(--empty). Really",
  ]);
  const own = withOwnAdvice(error, wording);
  expect([own.message, own.place]).toEqual(["a; --b", { next: "`--x` is fine. so is --y wait, or pick(`from`)." }]);
});

test("the hint of a refusal is renamed or omitted, and what a user has typed stays", async () => {
  const error = await sent(phrasedError("INVALID_ARGUMENT", phrase("no-free-range", "a; --from")));
  const fact = "no default range is free for network a; --from";
  expect(withOwnAdvice(error, wording).message).toBe(fact);
  expect(withOwnAdvice(error, { ...wording, nameOf: (name) => name }).message).toBe(`${fact}; give one with range`);
});

test("the phrase of advice does not carry a foreign name through the wall between projects", () => {
  const wall = new ForeignNames({ hasName: () => false, isForeign: () => true }, []);
  const error = new UserError("CONFLICT", "no", { next: withFlags`Stop VM hush with ${flag("force")}.` });
  expect(JSON.stringify(error.place)).toContain("nextPhrase");
  expect(JSON.stringify((wall.fromError(error) as UserError).place)).not.toContain("hush");
});

const adviceOf = (next: string) => withOwnAdvice(new UserError("FAILED", "", { next }), wording).place.next;

test.each([
  ["Add --accept-data-loss, or leave out --from.", "Add `acceptDataLoss`, or leave out `from`."],
  ["Choose another port, or restore with --no-publish.", "Choose another port."],
  ["Nothing was changed. Leave out --empty.", "Nothing was changed."],
  ["Leave out --empty.", "Else."],
  ["Open the ports of --disk-ports.", "Open the ports of the node setting `disk-ports`."],
  ["Run `blixard cluster upgrade --finish`.", "Run `blixard cluster upgrade --finish`."],
  ["Run: apt-get install -y --no-install-recommends ovmf", "Run: apt-get install -y --no-install-recommends ovmf"],
])("the advice %j of a former daemon becomes %j", (next, own) => {
  expect(adviceOf(next)).toBe(own);
});

test("a message of a former daemon keeps its facts and whole commands, and loses advice that names a flag", () => {
  expect(ownText("VM db has several disks; name one with --volume")).toBe("VM db has several disks");
  const command = 'n1 may still run it; say so: blixard worker drain n1 --dead --assert "powered off" --confirm n1';
  expect(ownText(command)).toBe(command);
});

/** Only the command line shows the errors of these files. */
const ofCommandLine = new RegExp(
  [
    "^(audit|checker|cli(?!/provider)|client/apply|sim|trace)/",
    "^daemon/host/(config|end-vms|identify|lease-times|offline)",
    "^(core/state-machine/model/cluster/stop-refusal|transport/serving/pages|drivers/qemu/pc-obstacles|web/server/web)\\.ts",
  ].join("|"),
);
const literal = /("(?:[^"\\\n]|\\.)*"|`(?:[^`\\\n]|\\.)*`)/.source;
const errorText = new RegExp(String.raw`(?:\bnext(?::| =)|UserError\(\s*"\w+",)\s+${literal}`, "g");
const wordingText = new RegExp(String.raw`(?:=>|return)\s+${literal}`, "g");

function textsWithFlags(code: string, pattern: RegExp): readonly string[] {
  const withoutCommands = (text: string) => text.slice(1, -1).replaceAll(/`[^`]*`|(apt-get|useradd|: blixard) .*/g, "");
  const texts = [...code.matchAll(pattern)].map(([, text]) => text!);
  return texts.filter((text) => /(^| )--[a-z$]/.test(withoutCommands(text)));
}

test("errors that other front ends get name their flags with `flag`, not in a plain text", () => {
  const found = readdirSync(join(root, "src"), { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts"))
    .flatMap((path) => {
      const pattern = path.endsWith("-wording.ts") ? wordingText : errorText;
      return textsWithFlags(readFileSync(join(root, "src", path), "utf8"), pattern).map((text) => `${path} ${text}`);
    });
  expect(found.length).toBeGreaterThan(20);
  expect(found.filter((line) => !ofCommandLine.test(line))).toEqual([]);
});

test.each([
  ["127.0.0.1:7100", true],
  ["[::1]:7100", true],
  ["unix:/run/blixard/socket", true],
  ["203.0.113.5:7100", false],
  ["prod.example.org:7100", false],
])("a new cluster is advised for %s: %s", (address, isAdvised) => {
  const { text } = failureOf(
    new UserError("UNREACHABLE", "no daemon", { next: adviceAbout(address) }),
    "blixard vm list",
  );
  expect(text.includes("blixard init")).toBe(isAdvised);
});
