/**
 * The variables for proxies and authorities reach every process that sends HTTP. The daemon runs in a network namespace
 * that has only loopback, so a request can arrive only through the proxy.
 */

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { skipWithout } from "../../optional-programs.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { programUnderTest } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
/** An address for documentation, to which the namespace has no route. */
const host = "203.0.113.7";
const proxyPort = 3128;

/** Starts the proxy in a new namespace. The run ends it. */
async function startProxy(key: string, cert: string) {
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test -addext".split(
    " ",
  );
  execFileSync("openssl", [...words, `subjectAltName=IP:${host}`, "-keyout", key, "-out", cert], { stdio: "ignore" });
  const program = [process.execPath, fileURLToPath(new URL("../support/outbound-proxy.mjs", import.meta.url))];
  const inNamespace = ["--net", "sh", "-c", 'ip link set lo up && exec "$0" "$@"'];
  const proxy = spawn("unshare", [...inNamespace, ...program, String(proxyPort), key, cert], { cwd: run.directory });
  let printed = "";
  proxy.stdout.setEncoding("utf8").on("data", (text: string) => (printed += text));
  const expectLine = (line: string) => eventually(() => printed.includes(line), 60_000, `the proxy prints ${line}`);
  await expectLine("listening");
  return { under: ["nsenter", `--net=/proc/${proxy.pid}/ns/net`], expectLine };
}

function environmentOfConsole(daemon: number): readonly string[] | false {
  const read = (pid: string, file: string): string => readFileSync(`/proc/${pid}/${file}`, "utf8");
  const isConsole = (pid: string): boolean => {
    try {
      return read(pid, "status").includes(`\nPPid:\t${daemon}\n`) && read(pid, "cmdline").includes("console-program");
    } catch {
      // It is no process, or has ended.
      return false;
    }
  };
  const pid = readdirSync("/proc").find(isConsole);
  return pid !== undefined && read(pid, "environ").split("\0");
}

test("downloads, webhooks, backups, logins and the console get the proxy and the authority", async (context) => {
  skipWithout(context, "openssl", "ip", "unshare", "nsenter");
  if (spawnSync("unshare", ["--net", "true"]).status !== 0) context.skip("network namespaces cannot be made here");
  const cert = join(run.directory, "cert.pem");
  const { under, expectLine } = await startProxy(join(run.directory, "key.pem"), cert);
  const variables = { https_proxy: `http://127.0.0.1:${proxyPort}`, no_proxy: "other.test", SSL_CERT_FILE: cert };
  const node = await (await run.cluster(0)).make("n1");
  node.launchOptions = { ...steadyVms, under, isolated: true, environment: variables };
  await node.start();
  const environment = { ...variables, BLIXARD_ADDR: node.address, XDG_CACHE_HOME: join(run.directory, "cache") };
  const s3Key = { BLIXARD_S3_ACCESS_KEY: "id", BLIXARD_S3_SECRET_KEY: "secret" };
  const cli = (line: string) => run.cli(line.split(" "), { under, environment: { ...environment, ...s3Key } });
  await node.json(["cluster", "init"]);
  await node.json(["worker", "register"]);

  await cli(`image import https://${host}/download --name disk`);
  await expectLine("/download");

  await node.json(["notify", "add", "ops", "--webhook", `https://${host}/webhook`]);
  expect((await node.cli(["notify", "test", "ops"])).stderr).toContain("HTTP status 403");

  await node.json(["vm", "create", "db", "--driver", "process", "--disk", "8", "--no-start"]);
  await cli(`backup schedule nightly --vms db --at 02:00 --to s3://bucket --endpoint https://${host}`);
  const backup = await node.cli(["backup", "run", "nightly", "--wait"]);
  expect(backup.stdout + backup.stderr).toContain("status 403");

  await node.cli(`cluster web --oidc-issuer https://${host}/login --oidc-client c --oidc-role a=admin`.split(" "));
  await expectLine("/login/.well-known");

  await node.json(["cluster", "web", "--on", "--port", "0"]);
  const ofConsole = await eventually(() => environmentOfConsole(node.pid), 60_000, "the console runs");
  expect(ofConsole).toEqual(expect.arrayContaining(Object.entries(variables).map((entry) => entry.join("="))));
});

test.each(["commands", "daemon", "verify"])("the bundle %s, which each start loads, has no undici", (name) => {
  const bundle = readFileSync(join(programUnderTest, `dist/${name}.cjs`), "latin1");
  const packages = new Set(bundle.match(/(?<=node_modules\/)[@\w-]+/g));
  expect(packages).toContain("@oclif");
  expect(packages).not.toContain("undici");
});
