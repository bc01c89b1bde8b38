/** The variables for proxies and certificate authorities mean what they mean to curl (docs/reference/inputs.md). */

import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test, vi } from "vitest";
import { trustedAuthorities } from "../../../src/base/os/authorities.ts";
import { proxyFor } from "../../../src/base/os/proxy-choice.ts";
import { proxyAuthorization } from "../../../src/base/os/proxy-variables.ts";
import { skipWithout } from "../../optional-programs.ts";

/** Starts a server on loopback that answers with its name, and with the login that it has got as a proxy. */
async function serve(name: string): Promise<number> {
  const server = createServer(({ headers }, response) => response.end(`${name} ${headers["proxy-authorization"]}`));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

test("a request takes the way that curl takes, with the same login", async (context) => {
  skipWithout(context, "curl");
  const [direct, first, second] = await Promise.all(["direct", "first", "second"].map(serve));
  const names = { [first!]: "first", [second!]: "second" };
  const [one, other] = [first, second].map((port) => `http://127.0.0.1:${port}`) as [string, string];
  const except = (no_proxy: string) => ({ http_proxy: one, no_proxy });
  const cases: readonly Record<string, string>[] = [
    {},
    { http_proxy: one },
    { http_proxy: `127.0.0.1:${first}` },
    { http_proxy: `${one}/`, HTTP_PROXY: other },
    { https_proxy: one },
    { http_proxy: `http://anna:p%40ss@127.0.0.1:${first}` },
    { ALL_PROXY: one },
    { all_proxy: one, ALL_PROXY: other },
    { http_proxy: one, all_proxy: other },
    { http_proxy: "", all_proxy: other },
    { all_proxy: one, NO_PROXY: "*" },
    { ...except("other.test"), NO_PROXY: "*" },
    ...["*", "files.example.test", "example.test", ".example.test", "EXAMPLE.test.", "ample.test"].map(except),
    ...["a.test, example.test", "a.test,,b.test", "127.0.0.1", "127.0.0.0/8", "127.1.0.0/16", "::1"].map(except),
  ];
  for (const host of ["files.example.test", "127.0.0.1"])
    for (const variables of cases) {
      const url = new URL(`http://${host}:${direct}/`);
      const args = ["-q", "-sS", "--max-time", "30", "--resolve", `${host}:${direct}:127.0.0.1`, url.href];
      const { stdout } = await promisify(execFile)("curl", args, { env: { PATH: process.env["PATH"], ...variables } });
      const proxy = proxyFor(url, variables);
      const ours = proxy && `${names[Number(new URL(proxy).port)]} ${proxyAuthorization(new URL(proxy))}`;
      expect(ours ?? "direct undefined", `${host} with ${JSON.stringify(variables)}`).toBe(stdout);
    }
}, 120_000);

test("a SOCKS proxy is refused by name, unless only ALL_PROXY names it", () => {
  const url = new URL("https://files.example.test/");
  expect(() => proxyFor(url, { https_proxy: "socks5://127.0.0.1:1080" })).toThrow("not the URL of an HTTP proxy");
  expect(proxyFor(url, { all_proxy: "socks5://127.0.0.1:1080" })).toBeUndefined();
});

test("an authority is trusted exactly if OpenSSL trusts it", (context) => {
  skipWithout(context, "openssl");
  const directory = mkdtempSync(join(tmpdir(), "blixard-authorities-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  const sh = (script: string): string => execFileSync("sh", ["-c", script], { cwd: directory, encoding: "utf8" });
  const key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key";
  sh(`mkdir plain hashed; openssl req -x509 ${key} -subj /CN=own -out own.pem 2>/dev/null`);
  sh("cp own.pem plain; cp own.pem hashed; openssl rehash hashed");
  const pem = readFileSync(join(directory, "own.pem"), "utf8").trim();
  const verdicts = [
    ["SSL_CERT_FILE", "own.pem"],
    ["SSL_CERT_DIR", "plain"],
    ["SSL_CERT_DIR", "hashed"],
    ["SSL_CERT_DIR", `absent:${directory}/hashed`],
  ].map(([name, path]) => {
    vi.unstubAllEnvs();
    vi.stubEnv(name!, `${directory}/${path}`);
    const isTrusted = sh("openssl verify own.pem 2>&1 || true").includes("own.pem: OK");
    expect(trustedAuthorities().includes(pem), `${name}=${path}`).toBe(isTrusted);
    return isTrusted;
  });
  expect(verdicts).toEqual([true, false, true, true]);
});
