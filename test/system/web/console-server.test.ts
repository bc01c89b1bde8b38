/** The HTTPS console without a browser: who gets what, which requests get nothing, and what its process may do. */

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { Readable } from "node:stream";
import { type TLSSocket, connect as connectTls } from "node:tls";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { type Connection, connectClient } from "../../../src/transport/client.ts";
import { createKeyPair } from "../../../src/transport/tls/certificate.ts";
import { certifyWebAuthority, certifyWebServer } from "../../../src/transport/tls/web-certificate.ts";
import { type ConsoleParts, consoleRoutes } from "../../../src/web/server/console-routes.ts";
import { patienceMs } from "../support/browser.ts";
import {
  type Answer,
  type Asked,
  type ConsoleSite,
  type Login,
  type Shares,
  cookieIn,
  headersOf,
  sharesIn,
  useConsole,
} from "../support/console-cluster.ts";
import { loginSecretOf } from "../../../src/web/server/login-shares.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import { freeAddress } from "../support/free-port.ts";
import { type Json, expectRefusal } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { connectAsWeb, webSocketOf } from "../support/web-socket.ts";

const run = useRun();
const { start } = useConsole(run);
const routes = consoleRoutes({} as ConsoleParts);
const isRoot = process.getuid?.() === 0;
let site: ConsoleSite;
let node: TestNode;
let viewer: Login;

beforeAll(async () => {
  site = await start();
  node = site.cluster.any;
  viewer = await site.addUser("vera", "viewer");
  await node.json(["vm", "create", "mail", "--driver", "process", "--wait"]);
});

const secretOf = (login: Shares): string => loginSecretOf({ headers: headersOf(login) });
const errorIn = ({ text }: Answer): Json => JSON.parse(text).error;
const statusOf = async (path: string, asked: Asked = {}): Promise<number | undefined> =>
  (await site.send(path, asked)).on("error", () => {}).destroy().statusCode;
const logIn = (name: string, password: string, asked: Asked = {}): Promise<Answer> =>
  site.ask("/session/password", { as: null, body: { name, password }, ...asked });

function closedAfterTest(connection: Connection): Connection {
  onTestFinished(() => connection.close());
  return connection;
}

function tryRoute({ method, path, secret }: (typeof routes)[number], login: Shares | null) {
  const credentials =
    secret === "bearer" && login !== null
      ? { as: null, headers: { authorization: `Bearer ${secretOf(login)}` } }
      : { as: login };
  return statusOf(path.replace("*", "nothing"), { method, ...credentials, ...(method === "GET" ? {} : { body: {} }) });
}

test("without a login, only the files of the page and the login answer", async () => {
  const open = routes.filter(({ may, secret }) => may === "anyone" && secret !== "bearer");
  expect(open.map(({ method, path }) => `${method} ${path}`).filter((name) => !name.includes("openapi"))).toEqual([
    "GET /session",
    ...["password", "link", "oidc-begin", "oidc-finish", "move", "end"].map((name) => `POST /session/${name}`),
    "GET /*",
  ]);
  const closed = routes.filter(({ may }) => may !== "anyone");
  expect(closed.length).toBeGreaterThan(25);
  const otherKey = { cookie: viewer.cookie, key: site.admin.key! };
  for (const route of closed)
    for (const login of [null, { cookie: viewer.cookie }, { cookie: "", key: viewer.key! }, otherKey])
      expect(await tryRoute(route, login), `${route.method} ${route.path}`).toBe(401);
  for (const route of open) {
    const answer = await site.ask(route.path, {
      as: null,
      method: route.method,
      ...(route.method === "POST" && { body: {} }),
    });
    // The description of the API has the words "several" and "mail".
    const names = route.path === "/openapi.json" ? /\bvera\b|"name":"mail"/ : /mail|vera/;
    expect([route.path, cookieIn(answer).replace(/^.*=/, ""), names.test(answer.text)]).toEqual([
      route.path,
      "",
      false,
    ]);
  }
  expect(await statusOf("/live", { as: { cookie: `__Host-blixard=${secretOf(viewer)}` } })).toBe(401);
  // A page of this origin cannot be made to send a header, so the cookie is not a token, nor a token a cookie.
  expect(await statusOf("/live", { as: null, headers: { authorization: `Bearer ${secretOf(viewer)}` } })).toBe(401);
});

test("a viewer gets only the routes for viewers, and none of them changes the cluster", async () => {
  const before = (await node.json(["vm", "status", "mail", "--consistent"])).generation;
  for (const route of routes.filter(({ may }) => may !== "anyone")) {
    const status = await tryRoute(route, viewer);
    if (route.may === "viewer") expect([401, 403], `${route.method} ${route.path}`).not.toContain(status);
    else expect(status, `${route.method} ${route.path}`).toBe(403);
  }
  expect(await site.call("Vm.Stop", { name: "mail" }, viewer)).toMatchObject({ error: { code: "FORBIDDEN" } });
  expect(await node.json(["vm", "status", "mail", "--consistent"])).toMatchObject({
    desired: "running",
    generation: before,
  });
  for (const name of ["Vm.Exec", "Vm.Ssh", "Task.Submit"])
    expect(await statusOf(`/call/${name}`, { body: {} })).toBe(404);
});

test("the daemon itself checks each call of the web process, and takes no program from it", async () => {
  const as = (secret: string | null) => closedAfterTest(connectAsWeb(node, secret));
  const stop = { ...newId(), name: "mail" };
  await expect(as(null).vm.list({})).rejects.toMatchObject({ code: "FORBIDDEN" });
  await expect(as("x".repeat(32)).vm.list({})).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  expect((await as(secretOf(viewer)).vm.list({})).vms).toMatchObject([{ name: "mail" }]);
  await expect(as(secretOf(viewer)).vm.stop(stop)).rejects.toThrow("vera is viewer; vm stop needs operator");

  const admin = as(secretOf(site.admin));
  const program = { ...newId(), name: "job", run: { argv: ["true"] } };
  const health = { kind: "exec", argv: ["true"] };
  for (const refused of [
    () => admin.task.submit(program),
    () => admin.service.start(program),
    () => admin.vm.create({ ...newId(), name: "probe", driver: "process", health }),
    () => admin.vm.set({ ...newId(), name: "mail", settings: ["health"], values: { health } }),
    () => admin.worker.addPool({ name: "fast", path: run.directory }),
    () => admin.worker.removePool({ name: "fast" }),
    () => admin.worker.confirmPool({ name: "big" }),
    () => Readable.from(admin.vm.exec({ name: "mail", argv: ["true"] })).toArray(),
    () => admin.cluster.startMaintenance({ ...newId(), run: "true" }),
    () => admin.cluster.setWeb({ ...newId(), files: { certificate: "/a", key: "/b" } }),
  ])
    await expect(refused(), String(refused)).rejects.toThrow("the web console and its API cannot");
  // Only the web process may ask for a login.
  const local = closedAfterTest(connectClient(node.address, { timeoutMs: patienceMs }));
  await expect(local.cluster.passwordLogin(viewer)).rejects.toMatchObject({ code: "FORBIDDEN" });
});

test("changes and logins are recorded with their user, and no file has a password or a secret", async () => {
  const otto = await site.addUser("otto", "operator");
  expect(await site.call("Vm.Restart", { name: "mail" }, otto)).toEqual({ value: {} });
  expect((await site.ask("/session/end", { as: otto, body: {} })).status).toBe(200);
  const { stdout } = await node.process(["events", "--json"]);
  const own = stdout
    .split("\n")
    .filter((line) => /"by": ?"otto"/.test(line))
    .join("\n");
  expect(own).toMatch(/password-set[^]*web-login[^]*"mail"[^]*web-logout/);
  const files = readdirSync(node.dataDir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const contents = [node.log, ...files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), "latin1"))];
  expect(contents.some((text) => text.includes("scrypt$15$8$3$"))).toBe(true);
  expect(contents.filter((text) => text.includes(otto.password) || text.includes(secretOf(otto)))).toEqual([]);
  expect((await node.json(["user", "list"])).users).toContainEqual(
    expect.objectContaining({ name: "otto", hasPassword: true }),
  );
});

test("a link works once, and a new password ends the logins of the former one", async () => {
  const first = await site.addUser("lena", "viewer");
  const { link, token } = await node.json(["user", "token", "lena"]);
  expect(link).toBe(`${site.urlOf()}/welcome#${token.replace(/\.[^.]+$/, "")}`);
  const use = (password: string, secret = link.split(".").at(-1)) =>
    site.ask("/session/link", { as: null, body: { name: "lena", secret, password } });
  expect(errorIn(await use("short")).message).toContain("12 to 256 characters");
  expect((await use("another long password", "x".repeat(32))).status).toBe(401);
  const answer = await use("another long password");
  expect(answer.headers["set-cookie"]).toEqual([
    expect.stringMatching(/^__Host-blixard=[\w-]{32}; Path=\/; Max-Age=\d+; Secure; HttpOnly; SameSite=Strict$/),
    expect.stringMatching(/^__Host-blixard-device=.*; Secure; HttpOnly; SameSite=Strict$/),
  ]);
  expect((await use("a third long password")).status).toBe(401);
  expect(await statusOf("/live", { as: first })).toBe(401);
  expect((await logIn("lena", first.password)).status).toBe(401);
  expect((await logIn("lena", "another long password")).status).toBe(200);
});

test("a login ends with its time and with its user, and its streams also with its role", async () => {
  const rita = await site.addUser("rita", "operator");
  const endOf = async (login: Shares) => {
    const response = await site.send("/live", { as: login });
    expect(response.statusCode).toBe(200);
    return {
      ended: new Promise((resolve) =>
        response
          .on("error", () => {})
          .resume()
          .once("close", resolve),
      ),
    };
  };
  const asOperator = await endOf(rita);
  await node.json(["user", "set", "rita", "--role", "viewer"]);
  await asOperator.ended;
  expect(await statusOf("/call/Vm.Stop", { as: rita, body: {} })).toBe(403);

  const asViewer = await endOf(rita);
  const events = closedAfterTest(connectAsWeb(node, secretOf(rita))).cluster.events({ follow: true });
  const iterator = events[Symbol.asyncIterator]();
  await iterator.next();
  await node.json(["user", "remove", "rita"]);
  await asViewer.ended;
  await expect(async () => {
    while (!(await iterator.next()).done);
  }).rejects.toMatchObject({ code: "UNREACHABLE" });
  await node.json(["user", "add", "rita", "--role", "admin"]);
  expect(await statusOf("/live", { as: rita })).toBe(401);

  await site.web("--login-ttl", "1s");
  const short = sharesIn(await logIn(viewer.name, viewer.password));
  await site.web("--login-ttl", "12h");
  expect(secretOf(short)).toHaveLength(32);
  await eventually(async () => (await statusOf("/live", { as: short })) === 401, patienceMs, "the login expires");
  expect(await statusOf("/live", { as: viewer })).toBe(200);
});

test.for([
  ["/session/nodes", "sven"],
  ["/api/v1/cluster/get-web", "tina"],
] as const)("a request for %s that meets the end of its login does not blame the daemon", async ([path, name]) => {
  const statuses = new Set<number | undefined>();
  for (let round = 0; round < 3; round++) {
    const login = await site.addUser(name, "viewer");
    const token = path.startsWith("/api/") ? (await node.json(["user", "token", name, "--api"])).token : null;
    const asked = token === null ? { as: login } : { as: null, headers: { authorization: `Bearer ${token}` } };
    expect(await statusOf(path, asked)).toBe(200);
    const askUntilRefused = async () => {
      for (let count = 0; count < 5_000; count++) {
        // The end of a login also closes its connections.
        const status = await statusOf(path, asked).catch(() => 200);
        statuses.add(status);
        if (status !== 200) return;
      }
    };
    await Promise.all([...Array.from({ length: 30 }, askUntilRefused), node.json(["user", "remove", name])]);
  }
  expect([...statuses].filter((status) => status !== 200)).toEqual([401]);
});

test("a stranger who guesses must wait, and the user need not", async () => {
  const { name, password } = await site.addUser("gina", "viewer");
  const from = (localAddress: string): Asked => ({ options: { localAddress } });
  const device = { cookie: cookieIn(await logIn(name, password, from("127.0.0.2")), "__Host-blixard-device") };
  // Without --proxy, the header must not give a guesser new attempts.
  const guess = (at: number) =>
    logIn(name, `guess ${at}`, { ...from("127.0.0.2"), headers: { "x-forwarded-for": `192.0.2.${at}` } });
  const answers = await Promise.all(Array.from({ length: 20 }, (_, at) => guess(at)));
  const refused = answers.filter(({ status }) => status === 429);
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([401, 429]));
  expect(refused.length).toBeGreaterThanOrEqual(9);
  expect(errorIn(refused[0]!).next).toMatch(/^Try again in \d+ s/);
  expect((await logIn(name, password, { ...from("127.0.0.2"), as: device })).status).toBe(200);
  expect((await logIn(name, password, from("127.0.0.3"))).status).toBe(200);
  const wrong = answers.find(({ status }) => status === 401);
  expect((await logIn("nobody", password, from("127.0.0.3"))).text).toBe(wrong?.text);
});

test("other origins, frames and oversized requests get nothing", async () => {
  const body = { ...newId(), name: "mail" };
  for (const origin of [
    "https://blixard.example",
    "https://127.0.0.1:1",
    site.urlOf().replace("https", "http"),
    "null",
  ])
    for (const path of ["/call/Vm.Stop", "/session/password", "/session/end"])
      expect(await statusOf(path, { body, headers: { origin } }), `${origin} ${path}`).toBe(403);
  const from = (sent: string, as: string): Asked => ({ headers: { "sec-fetch-site": sent, "sec-fetch-dest": as } });
  for (const sent of ["cross-site", "same-site"]) {
    expect(await statusOf("/", from(sent, "iframe"))).toBe(403);
    expect(await statusOf("/files/page.js", from(sent, "script"))).toBe(403);
    expect(await statusOf("/live", from(sent, "document"))).toBe(403);
    expect(await statusOf("/vms", from(sent, "document"))).toBe(200);
  }
  const { headers } = await site.ask("/");
  expect(headers["content-security-policy"]).toContain("frame-ancestors 'none'");
  expect(Object.keys(headers).filter((name) => name.startsWith("access-control"))).toEqual([]);
  expect(await statusOf("/call/Vm.Stop", { body: { name: "x".repeat(300_000) } })).toBe(413);
  expect(await statusOf("/call/Vm.Stop", { method: "POST", headers: { "content-length": "1000000000" } })).toBe(413);
  const chunked = { "transfer-encoding": "chunked" };
  expect(await statusOf("/session/password", { as: null, headers: chunked, body: { name: "x".repeat(9_000) } })).toBe(
    413,
  );
  expect(await statusOf("/", { headers: { padding: "x".repeat(17_000) } })).toBe(431);
  for (const wrong of ["{", "[]", { name: 5 }]) expect(await statusOf("/session/password", { body: wrong })).toBe(400);
});

test("slow requests are ended", async () => {
  const startOptions = { host: "127.0.0.1", port: Number(new URL(site.urlOf()).port) };
  const answerTo = async (text: string | null, drop = ""): Promise<string> => {
    const socket = text === null ? connect(startOptions) : connectTls({ ...startOptions, ca: site.authority });
    let answer = "";
    socket.on("error", () => {}).on("data", (bytes) => (answer += bytes));
    if (text) socket.write(text);
    const dripping = setInterval(() => drop && socket.write(drop), 500);
    await new Promise((resolve) => socket.once("close", resolve));
    clearInterval(dripping);
    return answer.slice(9, 12);
  };
  const head = "POST /session/password HTTP/1.1\r\nHost: 127.0.0.1\r\n";
  const answers = await Promise.all([
    answerTo(null),
    answerTo(""),
    answerTo(head, "A: b\r\n"),
    answerTo(`${head}Content-Length: 8000\r\n\r\n`, " "),
    answerTo("POST /call/Vm.Stop HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 200000\r\n\r\n", " "),
  ]);
  expect(answers.map((status) => status || "408")).toEqual(["408", "408", "408", "408", "401"]);
});

function webPid(): number {
  const children = readdirSync(`/proc/${node.pid}/task`).flatMap((task) =>
    readFileSync(`/proc/${node.pid}/task/${task}/children`, "utf8").split(" ").filter(Boolean),
  );
  return Number(children.find((pid) => readFileSync(`/proc/${pid}/cmdline`, "utf8").includes("console-program")));
}

test.skipIf(!isRoot)("under root, the process has another user without privileges", async () => {
  const [{ user, restriction }] = (await site.web()).servers;
  const status = readFileSync(`/proc/${webPid()}/status`, "utf8");
  expect([user, restriction]).toEqual([expect.stringMatching(/^(blixard-web|nobody)$/), ""]);
  expect(status).toMatch(/^Uid:(\s+[1-9]\d*){4}$[^]*^Gid:(\s+[1-9]\d*){4}$[^]*^Groups:\s*$[^]*^CapPrm:\s+0+$/m);
  expect(statSync(node.dataDir)).toMatchObject({ uid: 0, mode: 0o40700 });
});

test.skipIf(isRoot)("without root, the process says that it has no user of its own", async () => {
  const [{ restriction }] = (await site.web()).servers;
  expect(restriction).toContain("does not run as root");
});

test("only the user of the process can open its socket; the daemon outlives it and starts it again", async () => {
  await site.web();
  const status = readFileSync(`/proc/${webPid()}/status`, "utf8");
  expect(statSync(webSocketOf(node))).toMatchObject({
    uid: Number(/^Uid:\s+(\d+)/m.exec(status)?.[1]),
    mode: 0o140600,
  });

  const pid = webPid();
  process.kill(pid, "SIGSTOP");
  await node.json(["kv", "put", "/while/stopped", "yes"]);
  process.kill(pid, "SIGKILL");
  const isNew = (found: number): boolean => found > 0 && found !== pid;
  await eventually(() => isNew(webPid()), patienceMs, "a new process");
  await site.web();
  expect(await statusOf("/live")).toBe(200);
});

test("a port that is taken is reported, and bad settings are refused", async () => {
  const other = createServer().listen(0, "127.0.0.1");
  await once(other, "listening");
  onTestFinished(() => void other.close());
  const port = String((other.address() as AddressInfo).port);
  const { status, stderr } = await node.process(["cluster", "web", "--port", port]);
  expect([status, stderr]).toEqual([1, expect.stringMatching(/n1 does not serve .* another program uses this port/)]);
  expect(JSON.stringify(await node.json(["cluster", "health"]))).toContain("n1 does not serve the web console");
  const taken = await node.process(["vm", "create", "shop", "--driver", "process", "--publish", `${port}:80`]);
  expectRefusal(taken, 6, "ALREADY_EXISTS", /the web console listens on this port/);
  await site.web("--port", "0");
  expectRefusal(await node.process(["cluster", "web", "--url", "http://vms.example.org"]), 2, "INVALID_ARGUMENT");
});

async function shownCertificate(): Promise<X509Certificate> {
  const response = await site.send("/", { options: { rejectUnauthorized: false } });
  const certificate = (response.socket as TLSSocket).getPeerX509Certificate()!;
  response.resume();
  return certificate;
}

test("the certificate is from an authority of its own, or from files that are read again", async () => {
  const own = new X509Certificate((await node.process(["cluster", "web", "--authority"])).stdout);
  const ofCluster = new X509Certificate(readFileSync(join(node.dataDir, "tls/ca.pem")));
  expect(own.publicKey.equals(ofCluster.publicKey)).toBe(false);
  expect((await site.web()).authorityNames).toEqual(["127.0.0.1", "localhost", "n1"]);
  expect((await shownCertificate()).verify(own.publicKey)).toBe(true);

  const certFile = join(run.directory, "web.pem");
  const keyFile = join(run.directory, "web.key");
  const issuerKeys = createKeyPair();
  const certificate = certifyWebAuthority("other", issuerKeys, ["localhost", "127.0.0.1"], Date.now());
  const renew = (): string => {
    const { publicKey, privateKey } = createKeyPair();
    const made = certifyWebServer(["127.0.0.1"], publicKey, { ...issuerKeys, certificate }, Date.now());
    writeFileSync(certFile, made.toString());
    writeFileSync(keyFile, privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 });
    return made.serialNumber;
  };
  const shows = (serial: string) =>
    eventually(async () => (await shownCertificate()).serialNumber === serial, patienceMs, "the new certificate");
  const first = renew();
  const pid = webPid();
  await site.web("--cert-file", certFile, "--key-file", keyFile);
  await shows(first);
  const second = renew();
  await shows(second);
  const { certificates } = await node.ask((client) => client.cluster.nodeStatus({}));
  expect(certificates).toContainEqual({ kind: "console", expiresMs: Date.parse((await shownCertificate()).validTo) });
  writeFileSync(keyFile, createKeyPair().privateKey.export({ type: "pkcs8", format: "pem" }));
  const warns = async () => (await node.process(["cluster", "web"])).stderr.includes("n1 keeps its former certificate");
  await eventually(warns, patienceMs, "a warning");
  await shows(second);
  await site.web("--no-cert-file");
  await eventually(async () => (await shownCertificate()).verify(own.publicKey), patienceMs, "the own certificate");
  expect(webPid()).toBe(pid);
});

test("with --open, the console serves only on loopback and says so; --off ends it and its logins", async () => {
  const address = (await freeAddress()).replace("127.0.0.1", "127.0.0.4");
  const other = await (await run.cluster(0)).make("open", undefined, address);
  other.launchOptions = { flags: ["--open"] };
  await (await other.start()).json(["cluster", "init"]);
  const { stdout, stderr } = await other.process(["cluster", "web", "--on", "--port", "0"]);
  expect(stderr).toMatch(/warning: open serves the web console only on loopback: the daemon /);
  expect(stdout).toMatch(/open +serving +https:\/\/127\.0\.0\.1:\d+/);
  await other.stop();

  await node.json(["cluster", "web", "--off"]);
  await eventually(() => Number.isNaN(webPid()), patienceMs, "the end of the process");
  expect((await node.json(["user", "token", "vera"])).link).toBeUndefined();
  await site.web("--on");
  expect(await statusOf("/live", { as: viewer })).toBe(401);
  const again = async (login: Login) => ({ ...login, ...sharesIn(await logIn(login.name, login.password)) });
  [viewer, site.admin] = [await again(viewer), await again(site.admin)];
});
