/**
 * What the tests of the HTTPS console share: a cluster that serves it, users with passwords, and logged-in browsers.
 */

import { randomUUID } from "node:crypto";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { type RequestOptions, request } from "node:https";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, expect } from "vitest";
import { type Look, Tab, hurryChecks, launchBrowser, patienceMs } from "./browser.ts";
import type { Cluster } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import type { Json } from "./program.ts";
import type { Run } from "./run.ts";
import type { TestNode } from "./test-node.ts";

/** What a browser keeps of a login. */
export interface Shares {
  /** The value of the header `Cookie`. */
  readonly cookie: string;
  readonly key?: string;
}

export interface Login extends Shares {
  readonly name: string;
  readonly password: string;
}

export interface Asked {
  /** Default: the admin. */
  readonly as?: Shares | null;
  /** Default: the first one that runs. */
  readonly node?: TestNode;
  /** Default: POST with a body, otherwise GET. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: object | string | Buffer;
  readonly options?: RequestOptions;
}

export interface Answer {
  readonly status: number;
  readonly text: string;
  readonly headers: IncomingHttpHeaders;
}

/** The browser takes much of the machine, which must not cause elections. */
const steady = ["--heartbeat", "300ms", "--election-timeout", "3s"];

/** Returns the cookie of this name that an answer sets, as a browser sends it. */
export function cookieIn({ headers }: Answer, name = "__Host-blixard"): string {
  return headers["set-cookie"]?.find((line) => line.startsWith(`${name}=`))?.split(";")[0] ?? "";
}

export function sharesIn(answer: Answer): Shares {
  return { cookie: cookieIn(answer), key: JSON.parse(answer.text).value?.key };
}

export const headersOf = ({ cookie, key = "" }: Shares) => ({ cookie, "x-blixard-key": key });

export class ConsoleSite {
  readonly cluster: Cluster;
  /** The certificate that clients trust, in PEM. */
  authority = "";
  admin: Login = { name: "", password: "", cookie: "" };
  #urls = new Map<string, string>();

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  get nodes(): readonly TestNode[] {
    return this.cluster.nodes;
  }

  urlOf(node: TestNode = this.cluster.any): string {
    return this.#urls.get(node.name) ?? expect.unreachable(`${node.name} does not serve the console`);
  }

  /** Runs `cluster web` with these flags, and reads the addresses, which change when a daemon restarts. */
  async web(...flags: readonly string[]): Promise<Json> {
    const { any, live } = this.cluster;
    if (flags.length > 0) await any.json(["cluster", "web", ...flags, "--timeout", `${patienceMs}ms`]);
    let status: Json;
    const serves = ({ name }: TestNode) => status.servers.some((one: Json) => one.name === name && one.url !== "");
    const allServe = async () => ((status = await any.json(["cluster", "web"])), live.every(serves));
    await eventually(allServe, patienceMs, "all running nodes serve the console");
    this.#urls = new Map(status.servers.map(({ name, url }: Json) => [name, url]));
    this.authority = status.authority || this.authority;
    return status;
  }

  /** Adds a user, and sets a password by the link. */
  async addUser(name: string, role: string, project?: string): Promise<Login> {
    const limit = project === undefined ? [] : ["--project", project];
    const { link } = await this.cluster.any.json(["user", "add", name, "--role", role, ...limit]);
    const password = `password of ${name}`;
    const secret = link.split(".").at(-1);
    const answer = await this.ask("/session/link", { as: null, body: { name, secret, password } });
    expect(answer.status, answer.text).toBe(200);
    return { name, password, ...sharesIn(answer) };
  }

  /** Returns the state of a browser that is logged in at all nodes. */
  browserState(login: Shares | null) {
    if (login === null) return { cookies: [], origins: [] };
    const [name = "", value = ""] = login.cookie.split("=");
    const cookie = { name, value, domain: "127.0.0.1", path: "/", expires: -1, httpOnly: true, secure: true };
    const localStorage = [{ name: "key", value: login.key ?? "" }];
    const urls = [...this.#urls.values()].filter((url) => url !== "");
    return {
      cookies: [{ ...cookie, sameSite: "Strict" as const }],
      origins: urls.map((url) => ({ origin: new URL(url).origin, localStorage })),
    };
  }

  /** Returns when the head of the response has come. It verifies the certificate. */
  send(path: string, asked: Asked = {}): Promise<IncomingMessage> {
    const { as = this.admin, node, body, method = body === undefined ? "GET" : "POST" } = asked;
    const headers = { ...(as !== null && headersOf(as)), ...asked.headers };
    const options = { method, path, headers, ca: this.authority, agent: false, servername: "", ...asked.options };
    const bytes = typeof body === "object" && !Buffer.isBuffer(body) ? JSON.stringify(body) : body;
    return new Promise((resolve, reject) => request(this.urlOf(node), options, resolve).on("error", reject).end(bytes));
  }

  async ask(path: string, asked: Asked = {}): Promise<Answer> {
    const response = await this.send(path, asked);
    const text = (await response.setEncoding("utf8").toArray()).join("");
    return { status: response.statusCode ?? 0, text, headers: response.headers };
  }

  /** Makes a call of the page. Returns `{ value }` or `{ error }`. */
  async call(name: string, fields: object, as: Login = this.admin): Promise<Json> {
    return JSON.parse((await this.ask(`/call/${name}`, { as, body: { id: randomUUID(), ...fields } })).text);
  }
}

interface Needs {
  /** Default: 1. */
  readonly nodes?: number;
  /** Further flags of the daemons. */
  readonly flags?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** The directory of the daemons' program, if it is not the one under test. */
  readonly program?: string;
}

interface Opened {
  /** Default: the admin. */
  readonly as?: Login | null;
  readonly node?: TestNode;
}

async function startSite(run: Run, { nodes = 1, flags = [], ...launch }: Needs): Promise<ConsoleSite> {
  const own = flags.includes("--heartbeat") ? [] : steady;
  const site = new ConsoleSite(await run.cluster(nodes, { flags: [...own, ...flags], ...launch }));
  await Promise.all([site.web("--on", "--port", "0"), site.cluster.work("--cpus", "8", "--memory", "16GiB")]);
  site.admin = await site.addUser("root-admin", "admin");
  return site;
}

/**
 * Returns the functions that start the cluster and open tabs for the calling test file. After each test, its tabs are
 * closed. A test fails if a tab has logged an error.
 */
export function useConsole(run: Run) {
  let browser: Promise<Browser> | undefined;
  let site: ConsoleSite | undefined;
  const tabs: Tab[] = [];
  afterEach(async () => {
    const errors = tabs.flatMap((tab) => tab.errors);
    await Promise.all(tabs.splice(0).map(({ page }) => page.context().close()));
    expect(errors, "errors in the console of the browser").toEqual([]);
    for (const node of site?.nodes ?? []) expect(node.log).not.toContain("the web process has printed an error");
  });
  afterAll(async () => (await browser)?.close());
  return {
    start: async (needs: Needs = {}): Promise<ConsoleSite> => (site = await startSite(run, needs)),
    /** `path` may also be a whole address. */
    open: async (look: Look, path: string, opened: Opened = {}): Promise<Tab> => {
      const { as = site!.admin, node } = opened;
      hurryChecks(run.directory);
      const storageState = site!.browserState(as);
      const url = new URL(path, site!.urlOf(node)).href;
      const tab = await Tab.open(await (browser ??= launchBrowser()), url, look, {
        ignoreHTTPSErrors: true,
        storageState,
      });
      tabs.push(tab);
      return tab;
    },
  };
}
