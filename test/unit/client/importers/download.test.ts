import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { parseUrl } from "../../../../src/client/values/url.ts";
import { Progress } from "../../../../src/cli/terminal/progress.ts";
import { downloadFile, downloadText } from "../../../../src/client/importers/download.ts";
import { proxyFor } from "../../../../src/base/os/proxy-choice.ts";
import { ImageServer } from "../../../system/support/image-server.ts";
import { sampleBytes } from "../../../seeds.ts";

let directory: string;
let server: ImageServer;
const content = sampleBytes(200_000);
const never = new AbortController().signal;

beforeEach(async () => {
  vi.stubEnv("no_proxy", "*");
  directory = mkdtempSync(join(tmpdir(), "blixard-download-"));
  server = await ImageServer.start(directory);
});

afterEach(() => {
  vi.unstubAllEnvs();
  server.close();
  rmSync(directory, { recursive: true });
});

async function download(
  url: string,
  digest?: string,
  signal = never,
  write: (text: string) => unknown = () => {},
): Promise<Buffer> {
  const path = join(directory, "file");
  const progress = new Progress({ isTTY: true, columns: 60, write });
  await downloadFile({ url: new URL(url), path, digest, progress, signal });
  return readFileSync(path);
}

/** Ends a download when its first bytes are stored. */
async function interrupt(url: string, digest?: string): Promise<void> {
  const controller = new AbortController();
  const reason = new UserError("TIMEOUT", "too long");
  server.breaks.push({ afterBytes: 1_000, stall: true });
  await expect(download(url, digest, controller.signal, () => controller.abort(reason))).rejects.toBe(reason);
}

test("a download survives more breaks than it has attempts, because each brings new bytes", async () => {
  server.breaks.push(...Array.from({ length: 5 }, () => ({ afterBytes: 1_000 })));
  expect((await download(server.serve("/a", content))).equals(content)).toBe(true);
  expect(server.requests).toEqual(["/a", ...[1, 2, 3, 4, 5].map((part) => `/a bytes=${part}000-`)]);
});

test("a server without ranges sends the whole file again", async () => {
  server.hasRanges = false;
  server.breaks.push({ afterBytes: 1_000 });
  expect((await download(server.serve("/a", content))).equals(content)).toBe(true);
});

test.each([
  ["its validator", undefined, undefined, "/a bytes=1000-"],
  ["its checksum", "old", "new", "/a"],
])("a file that has changed on the server is recognized by %s", async (_, before, after, request) => {
  await interrupt(server.serve("/a", sampleBytes(200_000)), before);
  expect((await download(server.serve("/a", content), after)).equals(content)).toBe(true);
  expect(server.requests).toEqual(["/a", request]);
});

test("a range that the server refuses makes the download start over", async () => {
  const url = server.serve("/a", content);
  await download(url);
  expect((await download(url)).equals(content)).toBe(true);
  expect(server.requests).toEqual(["/a", "/a bytes=200000-", "/a"]);
});

test("the progress bar stays in one line of the terminal", async () => {
  let shown = "";
  await download(server.serve(`/${"long".repeat(20)}`, content), undefined, never, (text) => (shown += text));
  const lines = shown.replaceAll("\u001b[K", "").trim().split("\r");
  expect(lines.filter((line) => line.length >= 60 || line.includes("\n"))).toEqual([]);
  expect(lines.at(-1)).toMatch(/^downloading long.*…: \[#{20}\] 100 %/);
});

test("errors name the URL without its query", async () => {
  const message = `cannot download ${server.url("/none")}: the server answers with HTTP status 404`;
  await expect(download(server.url("/none?signature=secret"))).rejects.toMatchObject({ code: "NOT_FOUND", message });
  await expect(download(server.redirect("/loop", "/loop"))).rejects.toThrow("redirects more than 10 times");
  await expect(download(server.redirect("/local", "file:///none"))).rejects.toThrow("not a valid https://");
  const large = new URL(server.serve("/large", Buffer.alloc(5_000_000)));
  await expect(downloadText(large, never)).rejects.toThrow("too large for a list of checksums");
  expect(() => parseUrl("https://me:secret@images.example/a")).toThrow(
    /^https:\/\/images.example\/a: a URL with a user/,
  );
});

test("a server that keeps failing is given up", async () => {
  const url = server.handle("/busy", (_, response) => response.writeHead(503).end());
  await expect(download(url)).rejects.toMatchObject({ code: "UNREACHABLE" });
  expect(server.requests).toHaveLength(4);
});

test("HTTP_PROXY gets requests for plain HTTP", async () => {
  vi.stubEnv("no_proxy", "other.example");
  vi.stubEnv("http_proxy", server.url(""));
  const proxied = await ImageServer.start(join(directory, "origin"));
  server.serve("/a", content);
  expect((await download(proxied.url("/a")).finally(() => proxied.close())).equals(content)).toBe(true);
  expect(proxied.requests).toEqual([]);
});

test.each([
  [{ HTTPS_PROXY: "proxy:3128" }, "http://proxy:3128"],
  [{ HTTPS_PROXY: "http://upper", https_proxy: "http://lower" }, "http://lower"],
  [{ HTTP_PROXY: "http://proxy" }, undefined],
  [{ HTTPS_PROXY: "http://proxy", NO_PROXY: "a, .images.example" }, undefined],
  [{ HTTPS_PROXY: "http://proxy", NO_PROXY: "images.example" }, undefined],
  [{ HTTPS_PROXY: "http://proxy", NO_PROXY: "ages.example," }, "http://proxy"],
  [{ HTTPS_PROXY: "http://proxy", no_proxy: "*" }, undefined],
])("the proxy for %j is %s", (environment, proxy) => {
  expect(proxyFor(new URL("https://eu.images.example/a"), environment)).toBe(proxy);
});

test("a proxy of another protocol is refused", () => {
  const environment = { HTTPS_PROXY: "socks5://proxy" };
  expect(() => proxyFor(new URL("https://images.example"), environment)).toThrow("HTTPS_PROXY is not the URL");
});
