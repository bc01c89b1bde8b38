/** The second factor of the web console, in a browser. */

import { createHmac } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Secret } from "otpauth";
import { renderSVG } from "uqr";
import { beforeAll, describe, expect, test } from "vitest";
import { type Tab, patienceMs } from "../support/browser.ts";
import { type ConsoleSite, cookieIn, type Login, sharesIn, useConsole } from "../support/console-cluster.ts";
import { eventually } from "../support/eventually.ts";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { hasBrowser, narrow, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
let site: ConsoleSite;

/** An authenticator app by RFC 6238. Its first code is the present one, and its second the next. */
function appFor(key: string): () => string {
  let step = 0;
  return () => {
    step = Math.max(step + 1, Math.floor(Date.now() / 30_000));
    const counter = Buffer.from(step.toString(16).padStart(16, "0"), "hex");
    const mac = createHmac("sha1", Secret.fromBase32(key).bytes).update(counter).digest();
    return String((mac.readUInt32BE(mac[19]! & 15) & 0x7f_ff_ff_ff) % 1e6).padStart(6, "0");
  };
}

async function attempt({ name, password }: Login, fields = {}, asked = {}) {
  const answer = await site.ask("/session/password", { as: null, body: { name, password, ...fields }, ...asked });
  const { value, error } = JSON.parse(answer.text);
  return { ...value, answer, isIn: cookieIn(answer) !== "", refusal: error?.message };
}

async function enrolled(name: string) {
  const user = await site.addUser(name, "viewer");
  const { sealed, secret } = (await attempt(user, { wantsFactor: true })).question.enrolment;
  const app = appFor(secret);
  const { answer, recoveryCodes } = await attempt(user, { wantsFactor: true, enrolment: sealed, newCode: app() });
  return {
    ...user,
    ...sharesIn(answer),
    app,
    sealed,
    recoveryCodes,
    device: cookieIn(answer, "__Host-blixard-device"),
  };
}

async function enter(tab: Tab, ...fields: [string | RegExp, string][]): Promise<void> {
  for (const [label, text] of fields) await tab.fill(label, text);
  await tab.page.keyboard.press("Enter");
}

const logIn = (tab: Tab, { name, password }: Login) => enter(tab, ["Name", name], ["Password", password]);

async function enrolIn(tab: Tab, name: string) {
  await tab.sees(/^Set up a second factor/, "h1");
  const key = await tab.page.locator("form code").innerText();
  const uri = `otpauth://totp/blixard:${name}?issuer=blixard&secret=${key}&algorithm=SHA1&digits=6&period=30`;
  const picture = tab.page.getByAltText("QR code");
  expect(decodeURIComponent((await picture.getAttribute("src"))!)).toContain(renderSVG(uri, { border: 4 }));
  expect(await tab.page.evaluate("document.images[0].decode().then(() => true)")).toBe(true);
  expect(await tab.overflow()).toBe(0);
  const app = appFor(key);
  await enter(tab, ["Code for this key", app()]);
  await tab.sees("Your recovery codes", "h1");
  const codes = (await tab.page.locator("pre").innerText()).split("\n");
  await tab.press("I have saved them");
  await tab.sees(name, "header");
  return { app, codes };
}

/** Chromium logs each refused request. */
const forgetRefusals = (tab: Tab) =>
  expect(tab.errors.splice(0).filter((one) => !/401|net::ERR_/.test(one))).toEqual([]);

describe.skipIf(!hasBrowser)("in a browser", () => {
  beforeAll(async () => {
    site = await start({ nodes: 3 });
  });

  test("a user sets up a factor, logs in with it at another node, and an admin resets it", async () => {
    const anna = await site.addUser("anna", "operator");
    const first = await open(wide, "/", { as: anna });
    await first.press("Second factor");
    await first.sees("Log in to set up a second factor", "h1");
    await logIn(first, anna);
    const { app, codes } = await enrolIn(first, "anna");
    expect(new Set(codes).size).toBe(10);
    expect((await site.ask("/session/nodes", { as: anna })).status).toBe(401);
    await first.page.close();

    const tab = await open(narrow, "/", { as: null, node: site.cluster.node("n2") });
    await logIn(tab, anna);
    await enter(tab, [/^Code of your app/, "12345x"]);
    await tab.sees("The code is wrong");
    await enter(tab, [/^Code of your app/, app().replace(/.../, "$& ")]);
    await tab.sees("anna", "header");

    const admin = await open(wide, "/users");
    await admin.sees("second factor (10 recovery codes)");
    await admin.press(/^Reset factor/);
    await enter(admin, [/anna/, "anna"]);
    await admin.closed();
    await tab.sees("Log in", "h1");
    expect(await attempt(anna)).toMatchObject({ isIn: true });
    forgetRefusals(tab);
  });

  test("a code and a recovery code work once, also at three nodes at the same time", async () => {
    const ben = await enrolled("ben");
    expect(await attempt(ben)).toMatchObject({ isIn: false, question: { asksCode: true } });
    for (const code of [ben.app(), ben.recoveryCodes[0].toUpperCase()]) {
      expect(await attempt({ ...ben, password: "another password" }, { code })).toMatchObject({ isIn: false });
      const answers = await Promise.all(site.nodes.map((node) => attempt(ben, { code }, { node })));
      expect(answers.filter(({ isIn }) => isIn)).toHaveLength(1);
    }
    expect((await site.call("User.ResetFactor", { name: "ben", confirm: "ben" }, ben)).error.code).toBe("FORBIDDEN");
  });

  test("wrong codes from many addresses delay, and lock the user out nowhere", async () => {
    const eve = await enrolled("eve");
    const from = (last: number) => ({ options: { localAddress: `127.0.0.${last}` } });
    const refusals: string[] = [];
    // The wait doubles, so it soon outlasts an attempt.
    for (let last = 2; last < 14 && !refusals.includes("too many codes were wrong"); last++)
      refusals.push((await attempt(eve, { code: "00000x" }, from(last))).refusal);
    expect(refusals.indexOf("too many codes were wrong")).toBeGreaterThanOrEqual(5);
    expect(await attempt(eve, { code: eve.recoveryCodes[0] }, from(20))).toMatchObject({ isIn: true });
    expect(await attempt(eve, { code: eve.app() }, { headers: { cookie: eve.device } })).toMatchObject({ isIn: true });
  });

  test("if a factor is required, a link and a password lead to its set-up", async () => {
    const old = await site.addUser("old", "viewer");
    expect(await site.web("--require-factor")).toMatchObject({ requiresFactor: true });
    expect(await attempt(old)).toMatchObject({ isIn: false, question: { asksCode: false, enrolment: {} } });
    const { link } = await site.cluster.any.json(["user", "add", "pia", "--role", "viewer"]);
    const tab = await open(narrow, link, { as: null });
    await enter(tab, [/^Password/, "correct horse battery"], ["The same again", "correct horse battery"]);
    await enrolIn(tab, "pia");
    expect(await site.cluster.any.json(["user", "reset-factor", "pia"])).toEqual({ name: "pia", changed: true });
    await tab.sees("Log in", "h1");
    await site.web("--no-require-factor");
    forgetRefusals(tab);
  });

  test("a factor outlasts `cluster rotate-ca`", async () => {
    const kim = await enrolled("kim");
    const { any } = site.cluster;
    const { authority } = site;
    await any.json(["cluster", "rotate-ca"]);
    const code = kim.app();
    const isIn = async () => (await site.web()).authority !== authority && (await attempt(kim, { code })).isIn;
    await eventually(isIn, patienceMs, "the code is accepted");
  });

  test("after a restore from a backup in clear, a password alone opens no login", async () => {
    const joe = await enrolled("joe");
    const file = join(run.directory, "cluster.backup");
    await site.cluster.any.json(["cluster", "backup", file]);
    expect(readFileSync(file, "latin1")).not.toContain(joe.sealed);
    const { launchOptions } = site.cluster.any;
    for (const node of site.nodes) await node.stop();
    const r1 = Object.assign(await site.cluster.make("r1"), { launchOptions });
    const place = ["--data-dir", r1.dataDir, "--id", "r1", "--address", r1.address];
    succeeded(await run.cli(["cluster", "restore", file, ...place]));
    await r1.start();
    await site.web();
    const { question, isIn } = await attempt(joe);
    expect([isIn, question]).toMatchObject([false, { asksCode: true, isLost: true }]);
    const app = appFor(question.enrolment.secret);
    const renewal = { enrolment: question.enrolment.sealed, newCode: app() };
    for (const code of ["", joe.app()]) expect(await attempt(joe, { ...renewal, code })).toMatchObject({ isIn: false });
    expect(await attempt(joe, { ...renewal, code: joe.recoveryCodes[0] })).toMatchObject({ isIn: true });
    expect(await attempt(joe, { code: app() })).toMatchObject({ isIn: true });
  });
});
