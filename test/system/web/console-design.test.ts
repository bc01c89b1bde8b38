/** The menu, the list of VMs, the bars and the targets of notifications in a browser, by HTTPS with a login. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { patienceMs, type Tab } from "../support/browser.ts";
import { type ConsoleSite, type Login, useConsole } from "../support/console-cluster.ts";
import { commandIn, rowOf, submit, tick } from "../support/console-steps.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { createVm, hasBrowser, narrow, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
let site: ConsoleSite;
let node: TestNode;
let viewer: Login;

const hasFocus = (tab: Tab, text: string): Promise<void> => tab.sees(new RegExp(`^${text}$`), ":focus");

/** Returns red, green and blue of a property of the first element. */
async function colourOf(tab: Tab, selector: string, property: string): Promise<readonly number[]> {
  const style = `getComputedStyle(document.querySelector(${JSON.stringify(selector)})).${property}`;
  return String(await tab.page.evaluate(style))
    .match(/\d+/g)!
    .slice(0, 3)
    .map(Number);
}

/** Starts a webhook on loopback, which keeps what it gets. */
async function startWebhook() {
  const bodies: string[] = [];
  const server = createServer(async (request, response) => {
    bodies.push((await request.toArray()).join(""));
    response.writeHead(request.url === "/hooks/SECRET" ? 200 : 404).end("ok");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { bodies, origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const targets = async () => (await node.json(["notify", "list", "--consistent"])).targets;

describe.skipIf(!hasBrowser)("in a browser", () => {
  beforeAll(async () => {
    site = await start();
    node = site.cluster.any;
    viewer = await site.addUser("vera", "viewer");
    await node.json(["project", "create", "shop"]);
    const settings = ["--driver", "process", "--memory", "4GiB", "--disk", "8"];
    await createVm("db", node, ...settings, "--project", "shop", "--label", "env=prod");
  });

  test.each([wide, { ...wide, width: 820 }, narrow])(
    "bars have a colour, and the list has project, labels and load at $width px",
    async (look) => {
      const tab = await open(look, "/");
      await tab.sees("db", ".room a");
      const [red = 0, green = 0] = await colourOf(tab, ".room a", "backgroundColor");
      const [, ground = 0] = await colourOf(tab, ".room", "backgroundColor");
      expect(
        Math.min(green - red, Math.abs(green - ground)),
        "the bar differs from grey and its ground",
      ).toBeGreaterThan(80);

      await tab.go("VMs");
      await tab.sees(/^\d+ %$/, "td.load");
      // After a late answer of its worker, the load of a VM is unknown until the next two.
      for (const text of ["shop", "env=prod", /^\d+ %$/])
        await tab.page.locator("tbody").getByText(text).waitFor({ state: "visible" });
      expect(await tab.overflow()).toBe(0);
      expect(await tab.page.locator(".wide").evaluate((list) => list.scrollWidth - list.clientWidth)).toBe(0);
      await tab.page.getByRole("link", { name: "env=prod" }).click();
      await expect.poll(() => tab.page.getByLabel("Filter").inputValue(), { timeout: patienceMs }).toBe("env=prod");

      await tab.press("db", "link");
      await tab.sees("chosen by a user");
      const headings = await tab.page.locator(".columns > :last-child h2").allInnerTexts();
      expect(headings).toEqual(["Disks", "Settings", `Why it is on ${node.name}`]);
      await tab.press("More");
      const box = (await tab.page.getByRole("menu").boundingBox())!;
      expect([box.x >= 0, box.x + box.width <= look.width], "the menu is inside the window").toEqual([true, true]);
    },
  );

  test("*More* is a menu for the keyboard and the mouse, in which dangerous items are red and apart", async () => {
    const tab = await open(wide, "/vms/db");
    const { keyboard, mouse } = tab.page;
    const isClosed = () => tab.page.getByRole("menu").waitFor({ state: "detached" });
    await tab.sees("running", ".lead");
    await tab.press("More");
    await hasFocus(tab, "Pause");
    const last = "[role=menu] [role=group]:last-child [role=menuitem]";
    expect(await tab.page.locator(last).allInnerTexts()).toEqual(["Power off…", "Delete…"]);
    const [red = 0, green = 0] = await colourOf(tab, `${last}:last-child`, "color");
    expect(red - green).toBeGreaterThan(100);
    expect(await colourOf(tab, "[role=menuitem]", "color")).toEqual(await colourOf(tab, "body", "color"));
    // Outside of the menu, `c` would create a VM.
    const moves = {
      ArrowUp: "Delete…",
      ArrowDown: "Pause",
      End: "Delete…",
      Home: "Pause",
      p: "Power off…",
      c: "Clone…",
    };
    for (const [key, item] of Object.entries({ ...moves, Escape: "More" })) {
      await keyboard.press(key);
      await hasFocus(tab, item);
    }
    await isClosed();

    await keyboard.press("ArrowUp");
    await hasFocus(tab, "Delete…");
    await keyboard.press("Space");
    await tab.sees("Delete VM db", "dialog");
    await keyboard.press("Escape");
    await hasFocus(tab, "More");
    await keyboard.press("ArrowDown");
    await hasFocus(tab, "Pause");
    await keyboard.press("Shift+Tab");
    await hasFocus(tab, "Move");
    await isClosed();

    await tab.page.getByRole("button", { name: "More" }).click();
    await hasFocus(tab, "Pause");
    await mouse.click(200, 400);
    await isClosed();
    await tab.page.getByRole("button", { name: "More" }).click();
    await tab.page.getByRole("menuitem", { name: "Rename…" }).click();
    await tab.sees("Rename db", "dialog");
  });

  test("an admin adds, tests, replaces and removes a target of notifications", async () => {
    const { bodies, origin } = await startWebhook();
    const tab = await open(narrow, "/networks");
    await tab.press("Notifications", "link");
    await tab.sees("There is no target");
    await tab.press("Add target");
    await tab.fill("Name", "chat");
    await tab.fill("URL", "chat.example");
    await tab.press("Add");
    await tab.sees("is not an http:// or https:// URL", "dialog [role=alert]");
    await tab.fill("URL", `${origin}/hooks/SECRET`);
    await tab.reach(tab.page.getByLabel("Format"));
    await tab.page.keyboard.press("s");
    expect(await commandIn(tab)).toBe(`blixard notify add chat --webhook ${origin}/hooks/SECRET --format slack`);
    await submit(tab, "Add");
    await tab.sees("webhook, slack", rowOf("Targets", "chat"));
    expect(await tab.overflow()).toBe(0);
    await tab.press("Test chat");
    await tab.press("Send");
    await tab.sees("chat has accepted the message", "dialog");
    expect(JSON.parse(bodies.at(-1)!)).toHaveProperty("text");
    await submit(tab, "Close");

    await tab.press("Add target");
    await tab.fill("Name", "chat");
    await tab.fill("URL", origin);
    await tab.press("Add");
    await tab.sees("chat already exists", "dialog");
    await submit(tab, "Cancel");

    await tab.press("Replace chat");
    await tick(tab, "Mail", "radio");
    const mail = { Recipients: "a@example.org, b@example.org", "Mail server": origin.replace("http", "smtp") };
    for (const [label, text] of Object.entries({ ...mail, "User name": "ops" })) await tab.fill(label, text);
    await tab.press("Replace");
    await tab.sees("needs a user name and a password", "dialog [role=alert]");
    await tab.reach(tab.page.getByLabel("Password"));
    await tab.page.keyboard.insertText("SECRET");
    expect(await commandIn(tab)).toMatch(/--mail b@example.org --smtp \S+ --smtp-user ops .*password.txt$/);
    await submit(tab, "Replace");
    const destination = `${mail.Recipients} by ${mail["Mail server"]}`;
    expect(await targets()).toMatchObject([{ name: "chat", kind: "mail", destination, everyMs: 60_000 }]);
    await tab.sees(destination, rowOf("Targets", "chat"));
    await tab.press("Replace chat");
    expect(await tab.page.getByLabel("Recipients").inputValue()).toBe(mail.Recipients);
    await submit(tab, "Cancel");

    await tab.press("Remove chat");
    await tab.fill(/^Type chat to confirm/, "chat");
    await submit(tab, "Remove");
    expect(await targets()).toEqual([]);
  });

  test("a viewer gets no secret of a target, and changes nothing by the menu or by a call", async () => {
    const { origin } = await startWebhook();
    const target = { name: "gone", webhook: `${origin}/moved/SECRET` };
    expect((await site.call("Notify.Set", { ...target, authorities: "text" })).error.message).toContain("PEM");
    expect(await site.call("Notify.Set", { ...target, every: "5m" })).toEqual({ value: {} });
    expect((await site.call("Notify.Test", target)).error.message).toContain("404");
    const rows = await site.call("Notify.Rows", {}, viewer);
    expect(rows.value).toMatchObject([{ name: "gone", every: "5 min" }]);
    expect(JSON.stringify(rows)).not.toContain("SECRET");
    for (const name of ["Notify.Set", "Notify.Test", "Notify.Remove"])
      expect((await site.call(name, { ...target, confirm: "gone" }, viewer)).error.code, name).toBe("FORBIDDEN");
    await node.json(["notify", "remove", "gone"]);

    const tab = await open(wide, "/vms/db", { as: viewer });
    await tab.press("More");
    await tab.sees("you need the role operator", "[role=menu]");
    for (const key of ["End", "Enter", "Home"]) await tab.page.keyboard.press(key);
    await hasFocus(tab, "Pause");
    expect(await tab.page.locator("dialog, [role=menuitem][aria-disabled=false]").count()).toBe(0);
  });
});
