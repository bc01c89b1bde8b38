/** Users work with a daemon of the same process through contexts. */

import { X509Certificate, createPrivateKey, createPublicKey } from "node:crypto";
import { chmodSync, mkdtempSync, readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { Client, credentials } from "@grpc/grpc-js";
import { parse } from "yaml";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { login as logIn } from "../../../src/client/logins/login.ts";
import { readContext } from "../../../src/client/logins/context.ts";
import { type Daemon, startDaemon } from "../../../src/daemon/daemon.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { uriOf } from "../../../src/transport/tls/certificate.ts";
import { certifyOwnKey } from "../../../src/transport/tls/certificate-writer.ts";
import { kvMethods } from "../../../src/transport/messages.generated.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { removeWithProcesses } from "../support/own-processes.ts";

let root = "";
let daemon: Daemon;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "blixard-login-"));
  vi.stubEnv("XDG_CONFIG_HOME", join(root, "config"));
  daemon = await startDaemon({ name: "n1", listen: "127.0.0.1:0", dataDir: join(root, "n1"), logLevel: "error" });
  await admin("cluster", "init");
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await daemon.stop();
  await removeWithProcesses(root);
});

async function run(...argv: readonly string[]): Promise<string> {
  const { exit, stdout, stderr } = await blixard(...argv);
  expect(exit, stderr).toBe(0);
  return stdout.trim();
}

const admin = (...argv: readonly string[]): Promise<string> => run(...argv, "--addr", daemon.address);

const deleteVm = async (name: string): Promise<void> => void (await admin("vm", "delete", name, "--wait"));

/** Runs a command that must fail, and returns what it prints. */
async function refusal(...argv: readonly string[]): Promise<string> {
  const { exit, stderr } = await blixard(...argv);
  expect(exit).not.toBe(0);
  return stderr;
}

const tokenFor = (name: string, role: string): Promise<string> => admin("user", "add", name, "--role", role);

const loginAs = (context: string, token: string): readonly string[] => [
  "login",
  daemon.address,
  "--token",
  token,
  "--context",
  context,
];

async function login(name: string, role: string): Promise<void> {
  await run(...loginAs(name, await tokenFor(name, role)));
}

test("a user logs in with a token, and works with the context", async () => {
  await login("anna", "operator");
  expect(JSON.parse(await run("vm", "list", "--context", "anna", "--json"))).toMatchObject({ vms: [] });
  expect(await run("node", "list", "--context", "anna")).toContain("n1");
  vi.stubEnv("BLIXARD_CONTEXT", "anna");
  await run("kv", "put", "/a", "1");
  // This address means a daemon without a context, so the command runs as an administrator.
  await admin("cluster", "token", "n2");
  vi.stubEnv("BLIXARD_CONTEXT", undefined);
  expect(await refusal("cluster", "token", "n2", "--context", "anna")).toContain(
    "anna is operator; cluster create-token needs admin",
  );
});

test("a token works once, for the cluster that made it", async () => {
  const token = await tokenFor("ben", "viewer");
  const [name, , pin] = token.split(".");
  const foreign = token.slice(0, -43) + "A".repeat(43);
  const wrong = [name, "A".repeat(32), pin].join(".");
  expect(await refusal(...loginAs("ben", foreign))).toContain(
    "is not in the cluster that made the token; nothing was sent",
  );
  expect(await refusal(...loginAs("ben", wrong))).toContain("this is not the latest token for user ben");
  await run(...loginAs("ben", token));
  expect(await refusal(...loginAs("other", token))).toContain("the token for user ben was used already");
  expect(await refusal(...loginAs("other", "ben"))).toContain("this is not the token of a user");
  expect(await refusal("vm", "list", "--context", "other")).toContain("there is no context other");
});

test("a user logs in on a second machine with another token", async () => {
  await login("carl", "viewer");
  await run(...loginAs("carl-2", await admin("user", "token", "carl")));
  for (const context of ["carl", "carl-2"]) await run("vm", "list", "--context", context);
  expect(JSON.parse(await admin("user", "list", "--filter", "name=carl", "--json"))).toMatchObject({
    users: [{ name: "carl", role: "viewer", keys: [expect.any(String), expect.any(String)], invited: false }],
  });
});

test("the connections of a removed user end with the removal, and new ones are refused", async () => {
  await login("dora", "viewer");
  const { security } = await readContext("dora");
  const connection = connectClient(daemon.address, { timeoutMs: 5_000, security });
  onTestFinished(() => connection.close());
  const events = connection.cluster.events({ since: 0, follow: true })[Symbol.asyncIterator]();
  await events.next();
  let failure: unknown;
  void (async () => {
    while ((await events.next()).done !== true);
  })().catch((error: unknown) => (failure = error));
  await admin("user", "remove", "dora", "--yes");
  // The daemon has closed the connection before its answer. During one more request, this process reads that end.
  await admin("user", "list");
  expect(failure).toBeInstanceOf(Error);
  const refused = await refusal("vm", "list", "--context", "dora");
  expect(refused).toContain("n1 does not know you: no user dora has this key");
  expect(refused).toContain("blixard login");
});

test("a change of the role applies to the next connection", async () => {
  await login("emil", "viewer");
  expect(await refusal("kv", "put", "/a", "1", "--context", "emil")).toContain("emil is viewer");
  await admin("user", "set", "emil", "--role", "operator");
  await run("kv", "put", "/a", "1", "--context", "emil");
});

test("events show what a user has done, also calls that change nothing, and keys", async () => {
  await login("lena", "admin");
  await admin("worker", "register");
  const asLena = (topic: string, ...argv: readonly string[]): Promise<string> =>
    run(topic, argv[0]!, "--context", "lena", ...argv.slice(1));
  await asLena("vm", "create", "seen", "--driver", "process", "--wait");
  onTestFinished(() => deleteVm("seen"));
  await asLena("vm", "exec", "seen", "--", "true");
  await asLena("cluster", "backup", join(root, "backup"));
  await asLena("kv", "put", "/colour", "blue");
  expect(await refusal("vm", "start", "none", "--context", "lena")).toContain("NOT_FOUND");
  await admin("kv", "put", "/colour", "red");
  const events = (...argv: readonly string[]): Promise<string> => admin("events", ...argv);
  expect((await events("--by", "lena")).split("\n").map((line) => line.split("  ").slice(2).join("  "))).toEqual([
    "user lena logged-in  admin  by lena",
    expect.stringMatching(/^vm seen created  node \S+ .* by lena$/),
    expect.stringMatching(/^access seen vm-exec  node \S+  requested  by lena$/),
    expect.stringMatching(/^access seen vm-exec  node \S+  done  by lena$/),
    "access n1 cluster-backup  requested  by lena",
    "access n1 cluster-backup  done  by lena",
    "key /colour put  version 1  by lena",
    expect.stringMatching(/^access none vm-start  refused: .* \(NOT_FOUND\)  by lena$/),
  ]);
  expect(await events("--kind", "key", "--json")).toMatch(/"by":"lena","request":"[0-9a-f-]{36}\/1"/);
  expect(await events("--by", "@local")).toMatch(/user lena added .* by @local\n[^]*key \/colour put  version 2/);
  await login("lina", "viewer");
  expect(await run("events", "--by", "lena", "--context", "lina")).not.toContain("/colour");
  expect(await refusal("events", "--by", "Lena")).toContain("is not the name of a user");
});

test("an operator runs no commands on the machines of the cluster", async () => {
  await login("gina", "operator");
  await admin("worker", "register");
  await admin("vm", "create", "host", "--driver", "process");
  onTestFinished(() => deleteVm("host"));
  for (const command of [
    ["vm", "create", "mine", "--driver", "process"],
    ["vm", "exec", "host", "--", "id"],
    ["service", "start", "mine", "--", "id"],
    ["task", "submit", "--", "id"],
  ])
    expect(await refusal(...command.slice(0, 2), "--context", "gina", ...command.slice(2))).toMatch(
      /gina is operator; .* needs? admin/,
    );
});

test("programs use the files of a context, as docs/reference/api.md shows", async () => {
  await login("hugo", "operator");
  const [ca, key, cert] = ["ca", "key", "cert"].map((name) =>
    readFileSync(join(root, `config/blixard/contexts/hugo/${name}.pem`)),
  );
  const tls = credentials.createSsl(ca!, key!, cert!);
  const client = new Client(daemon.address, tls, { "grpc.ssl_target_name_override": "blixard" });
  onTestFinished(() => client.close());
  const { path, requestSerialize, responseDeserialize } = kvMethods.list;
  const answer = await new Promise((resolve, reject) =>
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, { prefix: "/" }, (error, response) =>
      error === null ? resolve(response) : reject(error),
    ),
  );
  expect(answer).toMatchObject({ truncated: false });
});

test("a program for monitoring gets a key and a configuration, and reads the metrics by TLS", async () => {
  const directory = join(root, "prometheus");
  const path = await admin("user", "add", "prometheus", "--role", "viewer", "--out", directory);
  const { scrape_configs: jobs } = parse(readFileSync(path, "utf8"));
  expect(jobs).toMatchObject([{ scheme: "https", static_configs: [{ targets: [daemon.address] }] }]);
  const { ca_file: ca, cert_file: cert, key_file: key, server_name: servername } = jobs[0].tls_config;
  expect(statSync(key).mode & 0o777).toBe(0o600);
  const read = async (page: string, keys: object): Promise<readonly [number | undefined, string]> => {
    const asked = get(`https://${daemon.address}${page}`, { ca: readFileSync(ca), servername, agent: false, ...keys });
    const [response] = (await once(asked, "response")) as [IncomingMessage];
    return [response.statusCode, await text(response)];
  };
  const own = { cert: readFileSync(cert), key: readFileSync(key) };
  expect(await read("/metrics", own)).toEqual([200, expect.stringContaining('blixard_connections{kind="user"} 1\n')]);
  expect(await read("/metrics", {})).toEqual([401, expect.stringContaining("n1 does not know you")]);
  expect(await read("/readyz", {})).toEqual([200, "ok\n"]);
  await admin("user", "remove", "prometheus", "--yes");
  expect(await read("/metrics", own)).toEqual([401, expect.stringContaining("no user prometheus has this key")]);
  expect(
    await refusal("user", "add", "other", "--role", "viewer", "--out", "/proc/none", "--addr", daemon.address),
  ).toContain("/proc/none cannot be used");
  expect(await admin("user", "list")).not.toContain("other");
});

test("a context learns of another certificate authority", async () => {
  await login("ida", "viewer");
  const authority = (): string => readFileSync(join(root, "config/blixard/contexts/ida/ca.pem"), "utf8");
  const former = authority();
  await admin("cluster", "rotate-ca");
  await vi.waitFor(async () => {
    await run("vm", "list", "--context", "ida");
    expect(authority()).not.toBe(former);
  }, 20_000);
  await admin("cluster", "rotate-ca", "--finish");
  await run("vm", "list", "--context", "ida");
});

test("a rotation of the authority says that earlier tokens stop working, and so they do", async () => {
  const joinToken = await admin("cluster", "token", "n9");
  const userToken = await tokenFor("kira", "viewer");
  const { stderr } = await blixard("cluster", "rotate-ca", "--addr", daemon.address);
  expect(stderr).toContain("tokens for nodes and users that were not used yet stop working");
  await vi.waitFor(async () => {
    const latest = await admin("cluster", "token", "n9");
    expect(latest.split(".")[2]).not.toBe(joinToken.split(".")[2]);
  }, 20_000);
  expect(await refusal(...loginAs("kira", userToken))).toContain("is not in the cluster that made the token");
  await admin("cluster", "rotate-ca", "--finish");
});

test("several logins for one context at the same time leave one that works", async () => {
  const tokens: string[] = [];
  for (const name of ["mia", "max", "moe", "mo"]) tokens.push(await tokenFor(name, "viewer"));
  await Promise.all(tokens.map((token) => logIn(daemon.address, token, "shared", 20_000)));
  await run("vm", "list", "--context", "shared");
  expect(readdirSync(join(root, "config/blixard/contexts")).filter((name) => name.includes("shared"))).toEqual([
    "shared",
  ]);
});

test("any command renews a certificate after 30 days, and `cluster health` warns of one that has expired", async () => {
  await login("nora", "viewer");
  const files = join(root, "config/blixard/contexts/nora");
  const read = (name: string): string => readFileSync(join(files, name), "utf8");
  const certificateOfDaysAgo = (days: number): string => {
    const privateKey = createPrivateKey(read("key.pem"));
    const pair = { privateKey, publicKey: createPublicKey(privateKey) };
    const uri = uriOf("", { kind: "user", id: "nora" });
    return certifyOwnKey(uri, pair, Date.now() - days * 86_400_000).toString();
  };
  const key = read("key.pem");
  const ageInDays = (): number =>
    Math.round((Date.now() - Date.parse(new X509Certificate(read("cert.pem")).validFrom)) / 86_400_000);
  for (const [before, after] of [
    [29, 29],
    [31, 0],
  ] as const) {
    writeFileSync(join(files, "cert.pem"), certificateOfDaysAgo(before));
    await run("vm", "list", "--context", "nora");
    expect([ageInDays(), read("key.pem") === key]).toEqual([after, true]);
  }
  writeFileSync(join(files, "cert.pem"), certificateOfDaysAgo(400));
  const health = async (): Promise<unknown> =>
    JSON.parse(await run("cluster", "health", "--context", "nora", "--json")).warnings;
  expect(await health()).toEqual([
    expect.stringMatching(/^your certificate in the context nora expired 3[45] days ago/),
  ]);
  expect(await health()).toEqual([]);
});

test("the shell completes contexts, and names from the cluster of a context", async () => {
  await login("olga", "viewer");
  const offered = (...words: readonly string[]): Promise<string> => run("__complete-words", ...words);
  expect(await offered("vm", "list", "--context", "ol")).toBe("olga");
  expect(await offered("cluster", "remove", "--context", "olga", "")).toBe("n1");
  vi.stubEnv("BLIXARD_CONTEXT", "olga");
  expect(await offered("cluster", "remove", "")).toBe("n1");
  vi.stubEnv("BLIXARD_CONTEXT", undefined);
});

test("a command asks another node of the context if one is off", async () => {
  await login("jana", "viewer");
  const path = join(root, "config/blixard/contexts/jana/context.json");
  const off = createServer().listen(0, "127.0.0.1");
  await once(off, "listening");
  const address = `127.0.0.1:${(off.address() as AddressInfo).port}`;
  off.close();
  await once(off, "close");
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), address }));
  await run("vm", "list", "--context", "jana");
  expect(await refusal("vm", "list", "--context", "jana", "--addr", address)).toContain("no daemon can be reached");
});

test("keys that others may read are refused", async () => {
  await login("fred", "viewer");
  const directory = join(root, "config/blixard/contexts/fred");
  const key = join(directory, "key.pem");
  expect([directory, key].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600]);
  chmodSync(key, 0o640);
  expect(await refusal("vm", "list", "--context", "fred")).toContain("may be read by other users");
  expect(await run("context", "list")).toMatch(/fred +- +-/);
  await run("context", "remove", "fred");
  expect(await run("context", "list")).not.toContain("fred");
});

test("a context with damaged files is refused by name", async () => {
  await login("frida", "viewer");
  const files = join(root, "config/blixard/contexts/frida");
  const cause = `the files in ${files} are damaged`;
  writeFileSync(join(files, "context.json"), '{"cluster": ');
  expect(await refusal("vm", "list", "--context", "frida")).toContain(cause);
  await run(...loginAs("frida", await admin("user", "token", "frida")));
  writeFileSync(join(files, "key.pem"), "no key");
  expect(await refusal("vm", "list", "--context", "frida")).toContain(cause);
});
