/** What the tests of `blixard web` share: three workers with three VMs, the server, and a browser. */

import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, expect } from "vitest";
import { missingProgram } from "../../optional-programs.ts";
import { echoDisk } from "./boot-disk.ts";
import {
  hurryChecks,
  launchBrowser,
  type Look,
  pageWith,
  patienceMs,
  startWebCommand,
  Tab,
  type Web,
} from "./browser.ts";
import type { Cluster } from "./cluster.ts";
import { missingForQemu } from "./qemu-here.ts";
import type { Run } from "./run.ts";
import type { TestNode } from "./test-node.ts";

const missingBrowser = missingProgram("chromium");
if (missingBrowser !== null) process.stdout.write(`the web page is not tested in a browser: ${missingBrowser}\n`);
export const hasBrowser = missingBrowser === null;
export const hasQemu = missingForQemu() === null;

export const markup = `<script>alert(1)</script><img src=x onerror=alert(2)>`;
export const wide: Look = { width: 1280, colorScheme: "light" };
export const narrow: Look = { width: 390, colorScheme: "dark" };
/** The browser takes much of the machine, which must not cause elections. */
const flags = ["--heartbeat", "300ms", "--election-timeout", "3s"];

export interface WebCluster {
  readonly cluster: Cluster;
  /** It has the VMs `mail` and `db`, and the server asks it. */
  readonly n1: TestNode;
  /** The leader. */
  readonly n2: TestNode;
  /** It has the VM `box`. */
  readonly n3: TestNode;
  readonly web: Web;
}

interface Needs {
  /** Whether n3 checks the traces, so that pages have a verdict. */
  readonly check: boolean;
  /** Whether `box` is a guest of the image `echo`, if QEMU is installed. Otherwise it is a process. */
  readonly guest: boolean;
}

export async function createVm(name: string, node: TestNode, ...more: readonly string[]): Promise<void> {
  await node.json(["vm", "create", name, "--node", node.name, "--wait", "--timeout", `${patienceMs}ms`, ...more]);
}

async function createBox(run: Run, node: TestNode, isGuest: boolean): Promise<void> {
  const disk = join(run.directory, "echo.raw");
  writeFileSync(disk, echoDisk("\r\n<script>alert(3)</script>\r\nlogin: "));
  if (isGuest) await node.json(["image", "import", disk, "--name", "echo"]);
  await createVm("box", node, "--memory", "64", ...(isGuest ? ["--image", "echo"] : ["--driver", "process"]));
}

async function startCluster(run: Run, { check, guest }: Needs): Promise<WebCluster> {
  const cluster = await run.cluster(0);
  const nodes = [await cluster.make("n1"), await cluster.make("n2"), await cluster.make("n3")] as const;
  const [n1, n2, n3] = nodes;
  for (const node of nodes) node.launchOptions = { flags: check && node === n3 ? [...flags, "--verify"] : flags };
  await Promise.all(nodes.map((node) => node.start()));
  await n2.json(["cluster", "init"]);
  for (const node of [n1, n3]) await cluster.join(node, n2);
  await cluster.work("--cpus", "8", "--memory", "16GiB");
  const [web] = await Promise.all([
    startWebCommand(run.directory, ["--addr", n1.address]),
    createVm("mail", n1, "--driver", "process", "--memory", "1GiB"),
    createVm("db", n1, "--driver", "process", "--memory", "2GiB", "--disk", "8", "--failover", "lease"),
    createBox(run, n3, guest && hasQemu),
  ]);
  // With its first page, the server learns the addresses of the other members.
  await pageWith(web.url, "/vms", ({ page }) => page.is === "list" && page.counts.all === 3);
  return { cluster, n1, n2, n3, web };
}

/**
 * Returns the functions that start the cluster and open tabs for the calling test file. After each test, its tabs are
 * closed. A test fails if a tab or the server has logged an error.
 */
export function useWeb(run: Run) {
  let browser: Promise<Browser> | undefined;
  let started: WebCluster | undefined;
  const tabs: Tab[] = [];
  afterEach(async () => {
    const errors = tabs.flatMap((tab) => tab.errors);
    await Promise.all(tabs.splice(0).map(({ page }) => page.context().close()));
    expect(errors, "errors in the console of the browser").toEqual([]);
    expect(started?.web.stderr()).not.toContain("bug");
  });
  afterAll(async () => (await browser)?.close());
  return {
    start: async (needs: Needs): Promise<WebCluster> => (started = await startCluster(run, needs)),
    open: async (look: Look, url: string): Promise<Tab> => {
      hurryChecks(run.directory);
      const tab = await Tab.open(await (browser ??= launchBrowser()), url, look);
      tabs.push(tab);
      return tab;
    },
  };
}

interface Answer {
  readonly status: number;
  readonly text: string;
  readonly policy: string;
}

export function ask(
  url: string,
  path: string,
  headers: Record<string, string> = {},
  body?: object | string,
): Promise<Answer> {
  const { port, hash } = new URL(url);
  const all = { authorization: `Bearer ${hash.slice(1)}`, ...headers };
  return new Promise((resolve, reject) => {
    const options = {
      host: "127.0.0.1",
      port,
      path,
      headers: all,
      method: body === undefined ? "GET" : "POST",
      agent: false,
    };
    const asked = request(options, async (response) => {
      const text = (await response.setEncoding("utf8").toArray()).join("");
      resolve({ status: response.statusCode ?? 0, text, policy: String(response.headers["content-security-policy"]) });
    });
    asked.on("error", reject).end(typeof body === "object" ? JSON.stringify(body) : body);
  });
}

export const call = async (url: string, name: string, fields: object) =>
  JSON.parse((await ask(url, `/call/${name}`, {}, { id: randomUUID(), ...fields })).text);
