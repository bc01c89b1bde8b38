/** Keys of the real `ssh-keygen`, whole and cut at every place. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, type TestContext } from "vitest";
import { isWholeSshKey } from "../../../../../src/daemon/services/vms/ssh-key.ts";
import { skipWithout } from "../../../../optional-programs.ts";
import { wantsNewSamples } from "../../../../seeds.ts";

function expectOnlyWhole(line: string): void {
  const [type = "", key = ""] = line.trim().split(" ");
  expect(isWholeSshKey(type, key), line).toBe(true);
  const lengths = Array.from(key, (_, length) => length);
  const cut = lengths.map((length) => key.slice(0, length));
  const withGap = lengths.slice(0, -8).map((length) => key.slice(0, length) + key.slice(length + 4));
  // A gap may hit a length so that the rest fits by chance, but not in a key of a fixed size.
  const damaged = [...cut, ...(type === "ssh-ed25519" ? withGap : []), `${key}AAAA`];
  expect(
    damaged.filter((one) => isWholeSshKey(type, one)),
    line,
  ).toEqual([]);
  expect(isWholeSshKey("ssh-dss", key)).toBe(false);
}

const kinds = ["ed25519", "rsa -b 1024", "ecdsa -b 256", "ecdsa -b 384", "ecdsa -b 521"];

/** For each kind, a key and its certificate. */
const stored: Record<string, string[]> = JSON.parse(readFileSync(new URL("ssh-keys.json", import.meta.url), "utf8"));

function newKeys(kind: string, context: TestContext): readonly string[] {
  skipWithout(context, "ssh-keygen");
  const cwd = mkdtempSync(join(tmpdir(), "blixard-keys-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  execFileSync("ssh-keygen", ["-q", "-N", "", "-f", "id", "-t", ...kind.split(" ")], { cwd });
  execFileSync("ssh-keygen", ["-q", "-s", "id", "-I", "anna", "-n", "root", "id.pub"], { cwd });
  return ["id.pub", "id-cert.pub"].map((file) => readFileSync(join(cwd, file), "utf8"));
}

test.for(kinds)("a key of the type %s and its certificate count only as a whole", (kind, context) => {
  const lines = wantsNewSamples ? newKeys(kind, context) : stored[kind]!;
  expect(lines).toHaveLength(2);
  for (const line of lines) expectOnlyWhole(line);
});

function encoded(...fields: readonly string[]): string {
  const parts = fields.map((field) => Buffer.concat([Buffer.of(0, 0, 0, field.length), Buffer.from(field)]));
  return `${fields[0]} ${Buffer.concat(parts).toString("base64")}`;
}

test("so does a key of a hardware token, and one of a later type is accepted", () => {
  expectOnlyWhole(encoded("sk-ssh-ed25519@openssh.com", "k".repeat(32), "ssh:"));
  expectOnlyWhole(encoded("sk-ecdsa-sha2-nistp256@openssh.com", "nistp256", "k".repeat(65), "ssh:"));
  const [type = "", key = ""] = encoded("ssh-mldsa-65", "k".repeat(99)).split(" ");
  expect(isWholeSshKey(type, key)).toBe(true);
});

test("a gap is found in an Ed25519 key whose own bytes then look like the length of the rest", () => {
  // Four characters are three bytes, so 29 of 32 are left.
  for (const start of ["kk\x1d", "k\0\x1d", "\0\0\x1d"]) expectOnlyWhole(encoded("ssh-ed25519", start.padEnd(32, "k")));
});

test("no bytes make the check throw", () => {
  let seed = 1;
  const next = (): number => (seed = (seed * 48_271) % 2_147_483_647) % 256;
  const type = "ssh-rsa-cert-v01@openssh.com";
  const name = Buffer.from(encoded(type).split(" ")[1] ?? "", "base64");
  for (let round = 0; round < 2_000; round++) {
    // Mostly zeros, so that some lengths fit.
    const rest = Buffer.from(Array.from({ length: next() }, () => (next() < 240 ? 0 : next())));
    expect(typeof isWholeSshKey(type, Buffer.concat([name, rest]).toString("base64"))).toBe("boolean");
  }
});
