import { X509Certificate } from "node:crypto";
import { cpSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, statSync, utimesSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { listContexts, readContext, removeContext, writeContext } from "../../../../src/client/logins/context.ts";
import type { ContactsResponse } from "../../../../src/transport/messages.generated.ts";
import { createUserKeys } from "../../../../src/transport/tls/user-keys.ts";

const anna = { user: "anna", address: "127.0.0.1:7100" };
let root = "";
const pathOf = (...names: readonly string[]): string => join(root, "blixard", "contexts", ...names);

function contacts(address: string): ContactsResponse {
  const authorities = [new X509Certificate(createUserKeys("authority").cert).raw];
  return { clusterId: "c1", authorities, nodes: [{ id: "n1", name: "n1", address, keys: [] }] };
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), "blixard-context-"));
  vi.stubEnv("XDG_CONFIG_HOME", root);
  await writeContext("prod", anna, createUserKeys("anna"), contacts("127.0.0.1:1"));
  utimesSync(pathOf("prod", "context.json"), 0, 0);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

test("an update replaces single files, so the directory and the key are there all the time", async () => {
  const inodes = (): readonly number[] => [pathOf("prod"), pathOf("prod", "key.pem")].map((path) => statSync(path).ino);
  const before = inodes();
  const authority = readFileSync(pathOf("prod", "ca.pem"), "utf8");
  const context = await readContext("prod");
  await Promise.all([1, 2, 3].map(() => context.update(async () => contacts("127.0.0.1:2"))));
  expect(inodes()).toEqual(before);
  expect((await readContext("prod")).addresses).toEqual([anna.address, "127.0.0.1:2"]);
  expect(readFileSync(pathOf("prod", "ca.pem"), "utf8")).not.toBe(authority);
  expect(readdirSync(pathOf("prod")).toSorted()).toEqual(["ca.pem", "cert.pem", "context.json", "key.pem"]);
});

test("an update changes no context that a login has replaced, and brings back none that was removed", async () => {
  const context = await readContext("prod");
  await writeContext("prod", anna, createUserKeys("anna"), contacts("127.0.0.1:3"));
  await context.update(async () => contacts("127.0.0.1:2"));
  expect((await readContext("prod")).addresses).toContain("127.0.0.1:3");
  removeContext("prod");
  await expect(context.update(async () => contacts("127.0.0.1:2"))).rejects.toThrow("ENOENT");
  expect(readdirSync(pathOf())).toEqual([]);
});

test.each([
  ["reads it", async () => expect(await readContext("prod")).toMatchObject(anna)],
  ["lists it", async () => expect(listContexts()).toEqual(["prod"])],
])("after a login was killed between its two renames, the next command that %s finds the context", async (_, use) => {
  cpSync(pathOf("prod"), pathOf(".prod.0123456789ab.former"), { recursive: true });
  renameSync(pathOf("prod"), pathOf(".prod.0123456789ab"));
  await use();
  expect(readdirSync(pathOf())).toEqual(["prod"]);
});
