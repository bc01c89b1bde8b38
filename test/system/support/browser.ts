/** Debian's Chromium, and `blixard web` as a process of its own. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import type { Update } from "../../../src/web/page-data.ts";
import { processesIn } from "./own-processes.ts";
import { programFile } from "./program.ts";

/** Without them, Chromium connects to its maker. */
const offline = [
  "--disable-gpu",
  "--disable-lcd-text",
  "--disable-quic",
  "--no-first-run",
  "--disable-sync",
  "--disable-background-networking",
  "--disable-component-update",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
];
export const patienceMs = Number(process.env["BLIXARD_PATIENCE_MS"] ?? 180_000);

export async function launchBrowser(): Promise<Browser> {
  const { chromium } = await import("playwright-core");
  const executablePath = (process.env["PATH"] ?? "")
    .split(":")
    .map((directory) => join(directory, "chromium"))
    .find((path) => existsSync(path));
  if (executablePath === undefined) throw new Error("chromium is not installed");
  return chromium.launch({ executablePath, args: offline, timeout: patienceMs });
}

export interface Web {
  readonly url: string;
  readonly pid: number;
  readonly stderr: () => string;
  /** Resolves to the exit status. */
  readonly stop: () => Promise<number | null>;
}

/** The process works in `directory`, so it ends with the run. */
export async function startWebCommand(directory: string, flags: readonly string[], environment = {}): Promise<Web> {
  const child = spawn(programFile, ["web", ...flags], { cwd: directory, env: { ...process.env, ...environment } });
  let stderr = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  const ended = once(child, "close").then(([status]) => status as number | null);
  for await (const url of createInterface(child.stdout))
    return { url, pid: child.pid ?? 0, stderr: () => stderr, stop: () => (child.kill("SIGINT"), ended) };
  throw new Error(`blixard web has ended with ${await ended}: ${stderr}`);
}

/** The check of a daemon has a low priority, with which a busy machine gives it no time. Only root can raise it. */
export function hurryChecks(directory: string): void {
  if (process.getuid?.() !== 0) return;
  for (const { pid } of processesIn(directory)) {
    try {
      if (readFileSync(`/proc/${pid}/cmdline`, "utf8").includes("--of-daemon"))
        for (const thread of readdirSync(`/proc/${pid}/task`)) setPriority(Number(thread), getPriority());
    } catch {
      // The process has ended.
    }
  }
}

/** Follows the content of a page without a browser, until it is the wanted one. */
export async function pageWith(url: string, page: string, isWanted: (update: Update) => boolean): Promise<Update> {
  const { origin, hash } = new URL(url);
  const headers = { authorization: `Bearer ${hash.slice(1)}` };
  const { body } = await fetch(`${origin}/live?${new URLSearchParams({ page })}`, {
    headers,
    signal: AbortSignal.timeout(patienceMs),
  });
  let rest = "";
  let last = "";
  try {
    for await (const text of body!.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (last of lines.filter(Boolean)) if (isWanted(JSON.parse(last) as Update)) return JSON.parse(last) as Update;
    }
  } catch (error) {
    rest = String(error);
  }
  throw new Error(`${page} did not get the wanted content (${rest}): ${last.slice(0, 2_000)}`);
}

export interface Look {
  readonly width: number;
  readonly colorScheme: "light" | "dark";
}

/** The part of an element of the page that `keyTowards` uses. */
interface PageElement {
  readonly isConnected: boolean;
  readonly ownerDocument: { readonly activeElement: PageElement };
  compareDocumentPosition(other: PageElement): number;
}

/** Runs in the browser. Returns null if the element has the focus, and undefined if it was removed from the page. */
function keyTowards(element: PageElement): "Tab" | "Shift+Tab" | null | undefined {
  const { activeElement } = element.ownerDocument;
  if (!element.isConnected) return undefined;
  if (activeElement === element) return null;
  // 4: the element follows the one with the focus.
  return activeElement.compareDocumentPosition(element) & 4 ? "Tab" : "Shift+Tab";
}

/** A tab that is used by keyboard only. */
export class Tab {
  readonly page: Page;
  /** Errors in the console of the browser. Violations of the content security policy are among them. */
  readonly errors: string[] = [];

  static async open(browser: Browser, url: string, look: Look, options: BrowserContextOptions = {}): Promise<Tab> {
    const { width, colorScheme } = look;
    const context = await browser.newContext({
      viewport: { width, height: 800 },
      colorScheme,
      timezoneId: "UTC",
      ...options,
    });
    const tab = new Tab(await context.newPage());
    await tab.page.goto(url);
    return tab;
  }

  private constructor(page: Page) {
    this.page = page;
    page.setDefaultTimeout(patienceMs);
    page.on("console", (message) => void (message.type() === "error" && this.errors.push(message.text())));
    page.on("pageerror", (error) => this.errors.push(String(error.stack)));
    page.on(
      "dialog",
      (dialog) => void (this.errors.push(`a script has opened: ${dialog.message()}`), dialog.dismiss()),
    );
  }

  /** Waits until an element has this text. After a failure, the error has the text of the page. */
  async sees(text: string | RegExp, selector = "main"): Promise<void> {
    await this.#appears(this.page.locator(selector, { hasText: text }).first(), `${selector} with ${text}`);
  }

  /** Goes to an element with the key Tab alone, in the shorter direction. */
  async reach(target: Locator): Promise<void> {
    await this.#appears(target.and(this.page.locator(":not(:disabled)")), String(target));
    // A search by role computes the roles of the whole page, so it is not repeated for each key.
    let element = await target.elementHandle();
    for (let presses = 0; presses < 250; presses++) {
      let key = await element?.evaluate(keyTowards);
      // The page may have replaced the element, or used it for something else.
      if (!key) key = await (element = await target.elementHandle())?.evaluate(keyTowards);
      if (key === null) return;
      if (key !== undefined) await this.page.keyboard.press(key);
    }
    throw new Error(`the keyboard does not reach ${target}`);
  }

  /** Presses a button or follows a link; those of an open dialog come first. */
  async press(name: string | RegExp, role: "button" | "link" = "button"): Promise<void> {
    await this.reach(this.#scope.getByRole(role, { name, exact: true }).first());
    await this.page.keyboard.press("Enter");
  }

  /** Follows a link of the header. On a phone, these are in a menu. */
  async go(page: string): Promise<void> {
    await this.sees(page, ".top nav a");
    await this.openHeader();
    await this.reach(this.page.locator(".top").getByRole("link", { name: page, exact: true }));
    await this.page.keyboard.press("Enter");
  }

  async openHeader(): Promise<void> {
    await this.sees("Menu", ".top");
    if (await this.page.locator(".top:not(.open) .pages").isVisible()) await this.press("Menu");
  }

  /** Opens a menu, and goes to one of its items with the arrow keys. */
  async choose(menu: string, item: string): Promise<void> {
    await this.press(menu);
    const wanted = this.page.getByRole("menuitem", { name: item, exact: true, disabled: false });
    await this.#appears(wanted, `item ${item} in the menu ${menu}`);
    for (let presses = 0; presses < 30; presses++) {
      if ((await wanted.evaluate(keyTowards)) === null) return this.page.keyboard.press("Enter");
      await this.page.keyboard.press("ArrowDown");
    }
    throw new Error(`the arrow keys do not reach ${item}`);
  }

  async fill(label: string | RegExp, text: string): Promise<void> {
    await this.reach(this.#scope.getByRole("textbox", { name: label, exact: true }).first());
    await this.page.keyboard.press("Control+a");
    await this.page.keyboard.insertText(text);
  }

  async find(name: string): Promise<void> {
    await this.page.keyboard.press("/");
    await this.page.keyboard.type(name);
    await this.page.keyboard.press("Enter");
    await this.sees(new RegExp(`^${name}$`), "h1");
  }

  async closed(): Promise<void> {
    await this.page
      .locator("dialog")
      .waitFor({ state: "detached" })
      .catch(() => this.#fail("the dialog stays open"));
  }

  /** Returns by how many pixels the page is wider than the window. */
  overflow(): Promise<number> {
    return this.page.locator("html").evaluate((html) => html.scrollWidth - html.clientWidth);
  }

  /** The open dialog, or else the page. The selector decides, because a dialog may open or close during a wait. */
  get #scope(): Locator {
    return this.page.locator("dialog, body:not(:has(dialog))");
  }

  async #appears(target: Locator, what: string): Promise<void> {
    await target.waitFor({ state: "attached" }).catch(() => this.#fail(`the page has no ${what}`));
  }

  async #fail(what: string): Promise<never> {
    const text = await this.page.locator("body").innerText();
    throw new Error(`${what}\n${this.page.url()}\n${text.slice(0, 3_000)}\n${this.errors.join("\n")}`);
  }
}
