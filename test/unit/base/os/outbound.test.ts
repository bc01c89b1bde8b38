/**
 * Downloads, webhooks, S3, OpenID Connect and mail follow the same rules for proxies and authorities. All servers are
 * on loopback, and no name reaches a resolver.
 */

import { execFileSync } from "node:child_process";
import dns from "node:dns";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { type IncomingMessage, type RequestListener, type Server, createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { syncBuiltinESMExports } from "node:module";
import { type AddressInfo, type Socket, connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { type TLSSocket, rootCertificates } from "node:tls";
import { SMTPServer } from "smtp-server";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { S3Store } from "../../../../src/client/backup/s3/s3-store.ts";
import { withResponse } from "../../../../src/client/importers/http-request.ts";
import type { OidcSettings } from "../../../../src/core/state-machine/model/access/web-record.ts";
import { OidcProvider } from "../../../../src/daemon/services/logins/oidc-provider.ts";
import { deliver } from "../../../../src/monitoring/notify/delivery.ts";
import type { Message } from "../../../../src/monitoring/notify/message.ts";
import { trustedAuthorities } from "../../../../src/base/os/authorities.ts";
import { OutboundClient } from "../../../../src/base/os/outbound-client.ts";
import { isPrivateAddress } from "../../../../src/base/os/proxy-choice.ts";
import { skipWithout } from "../../../optional-programs.ts";

/** Its address is not known to be private, and a direct connection reaches loopback. */
const outside = "outside.test";
/** Only a proxy reaches it. */
const hidden = "hidden.test";
/** It has a private address. */
const inside = "inside.test";

let directory: string;
const file = (name: string): string => join(directory, name);
const keys = () => ({ key: readFileSync(file("key.pem")), cert: readFileSync(file("cert.pem")) });

beforeAll(() => void (directory = mkdtempSync(join(tmpdir(), "blixard-outbound-"))));
afterAll(() => rmSync(directory, { recursive: true }));

let hasKeys = false;
beforeEach((context) => {
  skipWithout(context, "openssl");
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test -addext";
  const names = `subjectAltName=IP:127.0.0.1,DNS:${outside},DNS:${hidden},DNS:${inside}`;
  const files = ["-keyout", file("key.pem"), "-out", file("cert.pem")];
  if (!hasKeys) execFileSync("openssl", [...words.split(" "), names, ...files], { stdio: "ignore" });
  hasKeys = true;
  for (const name of ["http_proxy", "https_proxy", "no_proxy"]) {
    vi.stubEnv(name, undefined);
    vi.stubEnv(name.toUpperCase(), undefined);
  }
  vi.stubEnv("SSL_CERT_FILE", file("cert.pem"));
  const loopback = [{ address: "127.0.0.1", family: 4 }];
  const unknown = () => Object.assign(new Error("getaddrinfo ENOTFOUND"), { code: "ENOTFOUND" });
  const { lookup } = dns;
  const forSockets = (name: string, ...rest: [options: dns.LookupAllOptions, done: () => void]): void => {
    if (name === hidden) process.nextTick(rest[1], unknown());
    else lookup("127.0.0.1", ...rest);
  };
  const forChoice = async (name: string) => (name === inside ? loopback : Promise.reject(unknown()));
  vi.spyOn(dns, "lookup").mockImplementation(forSockets as never);
  vi.spyOn(dns.promises, "lookup").mockImplementation(forChoice as never);
  syncBuiltinESMExports();
});

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

async function listen(server: Server): Promise<number> {
  const sockets: Socket[] = [];
  server.on("connection", (socket: Socket) => sockets.push(socket.on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

/** Starts a server whose answers satisfy each kind of client. */
async function startOrigin(scheme = "https", instead?: RequestListener) {
  const requests: IncomingMessage[] = [];
  const answer: RequestListener = (request, response) => {
    requests.push(request);
    if (instead !== undefined) return instead(request, response);
    const issuer = `${scheme}://${request.headers.host}`;
    if (request.url?.startsWith("/bucket"))
      return void response.end("<ListBucketResult><Name>bucket</Name></ListBucketResult>");
    response.setHeader("content-type", "application/json").end(JSON.stringify({ issuer }));
  };
  const port = await listen(scheme === "https" ? createTlsServer(keys(), answer) : createServer(answer));
  return { port, requests, at: (host: string) => `${scheme}://${host}:${port}` };
}

type Conduct = "tunnels" | "refuses the tunnel" | "hangs up" | "opens a dead tunnel" | "is silent";

/** Starts a proxy and names it in the variables. It connects only to `port` on loopback, whatever a client asks for. */
async function startProxy(port: number, conduct: Conduct = "tunnels", scheme = "http") {
  const seen: string[] = [];
  const note = ({ method, url, headers }: IncomingMessage): void => {
    const login = Buffer.from(headers["proxy-authorization"]?.slice("Basic ".length) ?? "", "base64");
    seen.push(`${method} ${url} ${login.toString()}`);
  };
  const proxy = scheme === "https" ? createTlsServer(keys()) : createServer();
  proxy.on("request", (request, response) => {
    note(request);
    response.end();
  });
  proxy.on("connect", (request: IncomingMessage, client: Socket) => {
    note(request);
    if (conduct === "refuses the tunnel") client.end("HTTP/1.1 403 Forbidden\r\n\r\n");
    if (conduct === "hangs up") client.destroy();
    if (conduct === "opens a dead tunnel") client.end("HTTP/1.1 200 OK\r\n\r\n");
    if (conduct !== "tunnels") return;
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(client, connect(port, "127.0.0.1"), client, () => {});
  });
  const address = `${scheme}://me:se%40cret@127.0.0.1:${await listen(proxy)}`;
  vi.stubEnv("HTTPS_PROXY", address);
  vi.stubEnv("HTTP_PROXY", address);
  return { seen, stop: () => void proxy.close() };
}

const message = { text: "a test", notices: [] } as unknown as Message;

async function webhook(origin: string): Promise<void> {
  const { failure } = await deliver({ settings: { webhook: `${origin}/hook`, everyMs: 1 }, message });
  if (failure !== null) throw new Error(failure);
}

async function s3(endpoint: string): Promise<void> {
  // The store repeats a failed request only until its clock has run out.
  let nowMs = 0;
  const clock = { now: () => (nowMs += 10_000), sleep: async () => {} };
  const access = { endpoint, region: "test", accessKey: "test", secretKey: "test" };
  await new S3Store("s3://bucket/", access, { clock }).list("s3://bucket/folder");
}

const login = (issuer: string) => new OidcProvider().check({ issuer, clientId: "blixard" } as OidcSettings);

async function download(origin: string): Promise<void> {
  await withResponse(new URL(origin), { signal: new AbortController().signal }, ({ body }) => body.toArray());
}

const services = Object.entries({ webhook, s3, login });

describe.each([...services, ["download", download] as const])("%s", (_name, send) => {
  test.each(["http", "https"])("goes through a proxy that speaks %s, with its password", async (scheme) => {
    const origin = await startOrigin();
    const proxy = await startProxy(origin.port, "tunnels", scheme);
    await send(origin.at(outside));
    expect(proxy.seen).toEqual([`CONNECT ${outside}:${origin.port} me:se@cret`]);
    const received = origin.requests.map(({ socket, headers }) => [
      (socket as TLSSocket).servername,
      headers["proxy-authorization"],
    ]);
    expect(received).toEqual([[outside, undefined]]);
  });

  test("sends a login with # and a backslash to the proxy", async () => {
    const origin = await startOrigin();
    const proxy = await startProxy(origin.port);
    vi.stubEnv("HTTPS_PROXY", process.env["HTTPS_PROXY"]!.replace("me:se%40cret", "CORP\\me:12#4%"));
    await send(origin.at(hidden));
    expect(proxy.seen).toEqual([`CONNECT ${hidden}:${origin.port} CORP\\me:12#4%`]);
  });

  test("names a variable that is no URL of a proxy", async () => {
    vi.stubEnv("HTTPS_PROXY", "http:/127.0.0.1:1");
    await expect(send(`https://${hidden}`)).rejects.toThrow("HTTPS_PROXY is not the URL of an HTTP proxy");
  });

  test("goes directly to a host in NO_PROXY", async () => {
    const origin = await startOrigin();
    const proxy = await startProxy(origin.port);
    vi.stubEnv("NO_PROXY", outside);
    await send(origin.at(outside));
    expect([proxy.seen, origin.requests.length]).toEqual([[], 1]);
  });

  test("trusts an authority of the system or of NODE_EXTRA_CA_CERTS, and no other", async () => {
    const origin = await startOrigin();
    await send(origin.at("127.0.0.1"));
    vi.stubEnv("SSL_CERT_FILE", undefined);
    await expect(send(origin.at("127.0.0.1"))).rejects.toThrow(/certificate/);
    vi.stubEnv("NODE_EXTRA_CA_CERTS", file("cert.pem"));
    await send(origin.at("127.0.0.1"));
    expect(origin.requests).toHaveLength(2);
  });

  test("checks the name in the certificate behind a proxy", async () => {
    const origin = await startOrigin();
    await startProxy(origin.port);
    await expect(send(origin.at("another.test"))).rejects.toThrow(/certificate/);
    expect(origin.requests).toEqual([]);
  });
});

describe.each(services)("%s", (_name, send) => {
  test.each(["127.0.0.1", inside])("reaches %s directly", async (host) => {
    const origin = await startOrigin();
    const proxy = await startProxy(origin.port);
    await send(origin.at(host));
    expect([proxy.seen, origin.requests.length]).toEqual([[], 1]);
  });

  test.each(["refuses the tunnel", "hangs up", "opens a dead tunnel"] as const)(
    "is sent directly, and once, if the proxy %s",
    async (conduct) => {
      const origin = await startOrigin();
      const proxy = await startProxy(origin.port, conduct);
      await send(origin.at(outside));
      expect([proxy.seen.length, origin.requests.length]).toEqual([1, 1]);
    },
  );

  test("is sent directly if the proxy is down, or is no HTTP proxy", async () => {
    const origin = await startOrigin();
    (await startProxy(origin.port)).stop();
    await send(origin.at(outside));
    vi.stubEnv("HTTPS_PROXY", "socks5://127.0.0.1");
    await send(origin.at(outside));
    expect(origin.requests).toHaveLength(2);
  });

  test("is not sent again if the connection breaks after the request", async () => {
    const origin = await startOrigin("https", ({ socket }) => void socket.destroy());
    const proxy = await startProxy(origin.port);
    await expect(send(origin.at(outside))).rejects.toThrow(/closed|reset/i);
    expect([proxy.seen.length, origin.requests.length]).toEqual([1, 1]);
  });

  test("names both failures, but not the password of the proxy", async () => {
    const origin = await startOrigin();
    await startProxy(origin.port, "refuses the tunnel");
    const failure = await send(origin.at(hidden)).catch(String);
    expect(failure).toMatch(/proxy 127.0.0.1:\d+.*status 403.*direct.*ENOTFOUND/);
    expect(failure).not.toContain("cret");
  });
});

test("a webhook is sent directly if the proxy is silent", async () => {
  const origin = await startOrigin();
  await startProxy(origin.port, "is silent");
  await webhook(origin.at(outside));
  expect(origin.requests).toHaveLength(1);
});

test("a request ends at its time limit, also while it waits for a connection", async () => {
  const proxy = await startProxy(0, "is silent");
  const limit = new AbortController();
  const sent = new OutboundClient().request(new URL(`https://${hidden}`), { method: "GET", signal: limit.signal });
  await vi.waitFor(() => expect(proxy.seen).toHaveLength(1), 20_000);
  limit.abort(new Error("too late"));
  await expect(sent).rejects.toThrow("too late");
});

test("plain HTTP takes a tunnel, else the direct way, else the proxy forwards it", async () => {
  const origin = await startOrigin("http");
  const tunnel = (host: string): string => `CONNECT ${host}:${origin.port} me:se@cret`;
  const willing = await startProxy(origin.port);
  await webhook(origin.at(hidden));
  const strict = await startProxy(origin.port, "refuses the tunnel");
  await webhook(origin.at(outside));
  await webhook(origin.at(hidden));
  expect(willing.seen).toEqual([tunnel(hidden)]);
  expect(strict.seen).toEqual([tunnel(outside), tunnel(hidden), `POST ${origin.at(hidden)}/hook me:se@cret`]);
  expect(origin.requests).toHaveLength(2);
});

test("a webhook follows no redirect, and does not wait for the end of the answer", async () => {
  const moved = await startOrigin("http", (_, response) => void response.writeHead(307, { location: "/b" }).end());
  await expect(webhook(moved.at("127.0.0.1"))).rejects.toThrow("HTTP status 307");
  const endless = await startOrigin("http", (_, response) => void response.write("more follows"));
  await webhook(endless.at("127.0.0.1"));
  expect([moved.requests.length, endless.requests.length]).toEqual([1, 1]);
});

test.each(["refuses the tunnel", "hangs up"] as const)(
  "a download does not bypass a proxy that %s",
  async (conduct) => {
    const origin = await startOrigin();
    await startProxy(origin.port, conduct);
    await expect(download(origin.at(outside))).rejects.toThrow("proxy");
    expect(origin.requests).toEqual([]);
  },
);

test("a guarded download by HTTPS connects to the checked address, and trusts the system", async () => {
  const origin = await startOrigin();
  const options = { signal: new AbortController().signal, guard: async () => ["127.0.0.1"] };
  expect(await withResponse(new URL(origin.at(hidden)), options, async ({ status }) => status)).toBe(200);
});

test("mail trusts an authority of the system, and no other", async () => {
  const options = { ...keys(), secure: true, authOptional: true, disableReverseLookup: true, closeTimeout: 1 };
  const server = new SMTPServer(options).on("error", () => {});
  await once(server.server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.server.address() as AddressInfo;
  const mail = { to: ["ops@example.org"], from: "blixard@example.org", server: `smtps://127.0.0.1:${port}` };
  expect(await deliver({ settings: { mail, everyMs: 1 }, message })).toEqual({ failure: null });
  vi.stubEnv("SSL_CERT_FILE", undefined);
  expect((await deliver({ settings: { mail, everyMs: 1 }, message })).failure).toMatch(/certificate/);
});

test("the authorities of the system add to those of Node.js, each once, and outlast the right to read them", () => {
  const own = readFileSync(file("cert.pem"), "utf8").trim();
  execFileSync("cp", [file("cert.pem"), file("extra.pem")]);
  vi.stubEnv("NODE_EXTRA_CA_CERTS", file("extra.pem"));
  vi.stubEnv("SSL_CERT_DIR", undefined);
  const all = trustedAuthorities();
  expect(all).toHaveLength(new Set(rootCertificates).size + 1);
  vi.stubEnv("SSL_CERT_FILE", undefined);
  rmSync(file("extra.pem"));
  expect([all, trustedAuthorities()].map((list) => list.includes(own))).toEqual([true, true]);
});

test("loopback, private, shared and link-local addresses count as private", () => {
  const v4 = ["127.0.0.2", "0.0.0.0", "10.1.2.3", "172.31.0.1", "192.168.0.1", "100.64.0.1", "169.254.0.1"];
  const v6 = ["::1", "fd00::1", "fe80::1", "::ffff:10.0.0.1"];
  const others = ["172.32.0.1", "100.128.0.1", "203.0.113.1", "2001:db8::1", "::ffff:203.0.113.1"];
  expect([...v4, ...v6, ...others].filter(isPrivateAddress)).toEqual([...v4, ...v6]);
});
