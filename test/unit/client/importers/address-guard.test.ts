/**
 * Where the page may download. The rule is tested without a network; only the last tests have a server of their own.
 */

import dns from "node:dns";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { addressGuard, addressRefusal, isOffLimits } from "../../../../src/client/importers/address-guard.ts";
import { downloadText } from "../../../../src/client/importers/download.ts";
import { ImageServer } from "../../../system/support/image-server.ts";

const forbidden = { code: "FORBIDDEN" };
const refusalOf = (host: string, resolved: readonly string[] = []) =>
  addressRefusal(new URL(`http://${host}/disk.img`), resolved);

test.each([
  "127.0.0.1",
  "127.255.255.254",
  "127.1",
  "2130706433",
  "0x7f.0.0.1",
  "0177.0.0.1",
  "127.0.0.1.",
  "0.0.0.0",
  "0",
  "169.254.0.1",
  "169.254.255.255",
  "localhost",
  "LOCALHOST.",
  "images.localhost",
  "[::1]",
  "[0:0:0:0:0:0:0:1]",
  "[::]",
  "[fe80::1]",
  "[febf::1]",
  "[::ffff:127.0.0.1]",
  "[::ffff:a9fe:1]",
  "[::127.0.0.1]",
  "[64:ff9b::169.254.0.1]",
  "[::ffff:0:7f00:1]",
  "[::ffff:0.0.0.0]",
])("%s is refused", (host) => {
  expect(refusalOf(host)).toMatchObject(forbidden);
});

test.each([
  "192.0.2.1",
  "10.0.0.5",
  "126.255.255.255",
  "128.0.0.0",
  "169.253.255.255",
  "169.255.0.0",
  "[2001:db8::1]",
  "[fd00::1]",
  "[::ffff:192.0.2.1]",
  "[2001:db8::7f00:1]",
  "127.example.org",
  "notlocalhost",
])("%s is allowed", (host) => {
  expect(refusalOf(host)).toBeNull();
});

test("a name is refused if one of its addresses is, or if an answer is no address", () => {
  expect(refusalOf("images.example", ["192.0.2.1", "2001:db8::1"])).toBeNull();
  for (const bad of ["127.0.0.1", "169.254.0.1", "::1", "fe80::1%eth0", ""])
    expect(refusalOf("images.example", ["192.0.2.1", bad]), bad).toMatchObject(forbidden);
  expect(isOffLimits("images.example")).toBe(true);
});

test("the refusal does not repeat the query, which may be a secret", () => {
  expect(addressRefusal(new URL("http://localhost/a?key=secret"), [])?.message).not.toContain("secret");
});

describe("the guard", () => {
  const names: Record<string, string[]> = { "good.example": ["192.0.2.1"], "bad.example": ["192.0.2.1", "127.0.0.1"] };
  const resolve = async (name: string) => names[name] ?? Promise.reject(new Error("no such name"));
  const guard = addressGuard(
    ["http://127.0.0.1:8/a.img", "http://bad.example/a.img", "http://169.254.0.1/a.img"],
    resolve,
  );
  const ask = (url: string, hasProxy = false) => guard(new URL(url), hasProxy);

  test("returns the addresses that it has checked, and checks names also for a proxy", async () => {
    expect(await ask("https://good.example/a")).toEqual(["192.0.2.1"]);
    for (const hasProxy of [false, true])
      await expect(ask("https://bad.example/a", hasProxy)).rejects.toMatchObject(forbidden);
    await expect(ask("https://unknown.example/a")).rejects.toThrow("no such name");
    expect(await ask("https://unknown.example/a", true)).toEqual([]);
    await expect(ask("https://localhost/a", true)).rejects.toMatchObject(forbidden);
  });

  test("allows a local mirror only by the address and the port that the catalogue has", async () => {
    expect(await ask("http://127.0.0.1:8/SHA512SUMS")).toEqual(["127.0.0.1"]);
    for (const url of [
      "http://127.0.0.1:9/a.img",
      "http://127.0.0.2:8/a.img",
      "http://bad.example/a.img",
      "http://169.254.0.1/a.img",
    ])
      await expect(ask(url), url).rejects.toMatchObject(forbidden);
  });
});

describe("a download", () => {
  const never = new AbortController().signal;
  async function startServer(): Promise<ImageServer> {
    vi.stubEnv("no_proxy", "*");
    const directory = mkdtempSync(join(tmpdir(), "blixard-guard-"));
    const server = await ImageServer.start(directory);
    onTestFinished(() => (vi.unstubAllEnvs(), server.close(), rmSync(directory, { recursive: true })));
    return server;
  }

  test("asks the guard again after a redirect", async () => {
    const mirror = await startServer();
    const other = await startServer();
    const url = mirror.redirect("/list", other.serve("/list", "text"));
    await expect(downloadText(new URL(url), never, addressGuard([url]))).rejects.toMatchObject(forbidden);
    expect([mirror.requests, other.requests]).toEqual([["/list"], []]);
  });

  test("connects to the address that the guard has checked, without resolving the name again", async () => {
    const server = await startServer();
    server.serve("/list", "text");
    const lookup = vi.spyOn(dns, "lookup").mockImplementation(() => expect.unreachable("the name is resolved again"));
    onTestFinished(() => lookup.mockRestore());
    const url = new URL(`http://mirror.invalid:${server.port}/list`);
    expect(await downloadText(url, never, async () => ["127.0.0.1"])).toBe("text");
  });
});
