/** The HTTPS console in a browser: the link, the password, the end of a login, and the death of a node. */

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type Tab, patienceMs } from "../support/browser.ts";
import { type ConsoleSite, useConsole } from "../support/console-cluster.ts";
import { proxyAddress, startProxy } from "../support/reverse-proxy.ts";
import { useRun } from "../support/run.ts";
import { createVm, hasBrowser, narrow, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
let site: ConsoleSite;

/** Chromium logs each refused request. */
function forgetErrors(tab: Tab, expected: RegExp): void {
  expect(tab.errors.splice(0).filter((error) => !expected.test(error))).toEqual([]);
}

async function logIn(tab: Tab, name: string, password: string): Promise<void> {
  await tab.sees("Log in", "h1");
  await tab.fill("Name", name);
  await tab.fill("Password", password);
  await tab.page.keyboard.press("Enter");
}

/** Returns the cookies that the browser sends to another HTTPS port of the console's host, such as that of a guest. */
async function cookieAtOtherPort(tab: Tab): Promise<string> {
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop -keyout -";
  const pem = execFileSync("openssl", words.split(" "), { stdio: ["ignore", "pipe", "ignore"] });
  const server = createServer({ key: pem, cert: pem }, ({ headers }, response) => response.end(headers.cookie));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const page = await tab.page.context().newPage();
  const cookie = await (await page.goto(`https://127.0.0.1:${(server.address() as AddressInfo).port}/`))!.text();
  expect(await page.evaluate("localStorage.length")).toBe(0);
  await page.close();
  return cookie;
}

describe.skipIf(!hasBrowser)("in a browser", () => {
  beforeAll(async () => {
    site = await start({ nodes: 3 });
    await createVm("mail", site.cluster.node("n1"), "--driver", "process");
  });

  test("a user sets a password by the link, logs out and in, and is out after `user remove`", async () => {
    const { any } = site.cluster;
    const { link } = await any.json(["user", "add", "anna", "--role", "operator"]);
    const tab = await open(narrow, link, { as: null });
    await tab.fill(/^Password/, "correct horse battery");
    await tab.fill("The same again", "correct horse");
    await tab.press("Set the password and log in");
    await tab.sees("The two passwords differ");
    await tab.fill("The same again", "correct horse battery");
    await tab.press("Set the password and log in");
    await tab.sees("anna", "header");
    expect(await tab.overflow()).toBe(0);
    expect(await tab.page.evaluate("document.cookie")).toBe("");
    const cookies = await tab.page.context().cookies();
    expect(cookies).toMatchObject([1, 2].map(() => ({ secure: true, httpOnly: true, sameSite: "Strict" })));
    const cookie = await cookieAtOtherPort(tab);
    expect(cookie).toContain("__Host-blixard=");
    expect((await site.ask("/session/nodes", { as: { cookie } })).status).toBe(401);
    const former = { cookie, key: await tab.page.evaluate<string>("localStorage.getItem('key')") };
    expect((await site.ask("/session/nodes", { as: former })).status).toBe(200);

    await tab.openHeader();
    await tab.press("Log out");
    await tab.sees("Log in", "h1");
    expect((await site.ask("/live", { as: former })).status).toBe(401);
    await tab.page.goto(`${site.urlOf()}/vms/mail`);
    await logIn(tab, "anna", "correct horse");
    await tab.sees("The name or the password is wrong");
    await logIn(tab, "Anna", "correct horse battery");
    await tab.sees(/^mail$/, "h1");

    await any.json(["user", "remove", "anna"]);
    await tab.sees("Log in", "h1");
    expect(await tab.page.locator("body").innerText()).not.toContain("mail");
    forgetErrors(tab, /401|net::ERR_/);
  });

  test("the console works behind a reverse proxy, which may change the node", async () => {
    let node = site.cluster.node("n1");
    const proxy = await startProxy(() => ({ url: site.urlOf(node), ca: site.authority }));
    onTestFinished(proxy.close);
    await site.web("--url", proxy.url, "--proxy", proxyAddress);
    const { link } = await node.json(["user", "add", "pia", "--role", "operator"]);
    expect(link).toContain(`${proxy.url}/welcome#pia.`);
    const tab = await open(wide, link, { as: null });
    for (const label of [/^Password/, "The same again"]) await tab.fill(label, "correct horse battery");
    await tab.page.keyboard.press("Enter");
    await tab.sees("pia", "header");
    expect(node.log).toMatch(/"user":"pia","source":"127\.0\.0\.1"/);
    node = site.cluster.node("n2");
    await tab.page.goto(`${proxy.url}/vms/mail`);
    await tab.sees(/^mail$/, "h1");
    await node.json(["vm", "set", "mail", "--description", "seen through the proxy"]);
    await tab.sees("seen through the proxy");
    // Without the URL, the requests of an open page would be refused.
    await tab.page.close();
    await site.web("--url", "none", "--proxy", "none");
  });

  test("a viewer cannot fill the history with logins", async () => {
    const { name, password } = await site.addUser("vic", "viewer");
    const other = await site.addUser("val", "viewer");
    const ask = (body: object) => site.ask("/session/password", { as: null, body });
    let logins = 0;
    let answer = await ask({ name, password });
    while (answer.status === 200 && (logins += 1) < 100) answer = await ask({ name, password });
    expect(answer.text).toContain("you have logged in too often");
    expect(logins).toBeGreaterThanOrEqual(60);
    expect((await ask({ name: other.name, password: other.password })).status).toBe(200);
  });

  test("a login goes on at another node after its node was killed", async () => {
    const n1 = site.cluster.node("n1");
    const n3 = site.cluster.node("n3");
    const { name, password } = await site.addUser("ben", "operator");
    // Under another host name, so that the browser does not send the cookie to the other nodes.
    const tab = await open(wide, `${site.urlOf(n3).replace("127.0.0.1", "localhost")}/vms/mail`, { as: null });
    const [nodes] = await Promise.all([tab.page.waitForResponse("**/session/nodes"), logIn(tab, name, password)]);
    const [{ ticket }] = (await nodes.json()).value;
    const move = async (text: string) =>
      JSON.parse((await site.ask("/session/move", { as: null, body: { ticket: text } })).text);
    expect((await move(ticket)).error.message).toContain("n3 still serves the console");
    await tab.sees(/^mail$/, "h1");
    const { generation } = await site.cluster.vm("mail", n1);
    await n3.kill9();
    expect((await move(ticket.replace(n3.id, n1.id))).error.message).toContain("its ticket is not valid");
    await tab.sees("No connection to this node", ".notice");
    await tab.press("Continue at n2", "link");
    await tab.page.waitForURL(`${site.urlOf(site.cluster.node("n2"))}/vms/mail`);
    await tab.sees("ben", "header");
    expect((await move(ticket)).error.message).toContain("it has ended");
    await Promise.all([tab.page.waitForResponse("**/call/Vm.Restart"), tab.press("Restart")]);
    const restarted = async () => (await site.cluster.vm("mail", n1)).generation;
    await expect.poll(restarted, { timeout: patienceMs }).toBe(generation + 1);
    expect((await n1.json(["cluster", "web"])).servers[2]).toMatchObject({ name: "n3", state: "unknown" });
    await n3.start();
    await site.web();
    // The web process outlives its killed daemon for a moment, and then answers with 503.
    forgetErrors(tab, /net::ERR_|status of 503/);
  });
});
