/** The HTML reports of `blixard verify` in a browser, from the built program and from the sources. */

import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, describe, expect, test } from "vitest";
import { objectsPage } from "../../../src/checker/verify/report/objects-page.ts";
import { missingProgram } from "../../optional-programs.ts";
import { launchBrowser, Tab } from "../support/browser.ts";
import { useRun } from "../support/run.ts";

const root = join(import.meta.dirname, "../../..");
const run = useRun();
const markup = "</script><img src=x onerror=alert(1)>";
const rejectedRun = join(root, "test/samples/rejected/leader-without-votes");

/** The last read of the second key is impossible. The outcome of the write of client 2 is unknown. */
const history = join(run.directory, "history.jsonl");
const operations = [
  { process: 0, f: "write", key: "good", value: 1, start: 1, end: 2 },
  { process: 1, f: "read", key: "good", result: 1, start: 3, end: 4 },
  { process: 0, f: "write", key: markup, value: markup, start: 5, end: 7 },
  { process: 1, f: "read", key: markup, result: markup, start: 6, end: 8 },
  { process: 2, f: "write", key: markup, value: "lost", start: 9 },
  { process: 0, f: "write", key: markup, value: "new", start: 10, end: 11 },
  { process: 1, f: "read", key: markup, result: markup, start: 12, end: 13 },
];
writeFileSync(history, operations.map((operation) => `${JSON.stringify(operation)}\n`).join(""));

/** Returns the path of the report that `blixard verify` writes with these arguments. */
async function writeReport(name: string, ...args: readonly string[]): Promise<string> {
  const report = join(run.directory, `${name}.html`);
  expect(await run.cli(["verify", ...args, "--html", report])).toMatchObject({ status: 8 });
  return report;
}

test("the sources write the same report as the built program", async () => {
  const built = await writeReport("built", "--history", history);
  const fromSources = join(run.directory, "sources.html");
  const program = [join(root, "bin/dev.js"), "verify", "--history", history, "--html", fromSources];
  expect(spawnSync(process.execPath, program, { cwd: run.directory, encoding: "utf8" })).toMatchObject({ status: 8 });
  expect(readFileSync(fromSources, "utf8")).toBe(readFileSync(built, "utf8"));
});

describe.skipIf(missingProgram("chromium") !== null)("in a browser", () => {
  let browser: Promise<Browser> | undefined;
  const tabs: Tab[] = [];
  afterEach(() => expect(tabs.splice(0).flatMap(({ errors }) => errors)).toEqual([]));
  afterAll(async () => (await browser)?.close());

  async function open(report: string): Promise<Tab> {
    browser ??= launchBrowser();
    const tab = await Tab.open(await browser, pathToFileURL(report).href, { width: 1280, colorScheme: "light" });
    tabs.push(tab);
    return tab;
  }

  /** Returns the pixels of the first element with this selector. */
  async function sizeOf({ page }: Tab, selector: string, side: "width" | "height"): Promise<number> {
    return Number(await page.locator(selector).first().getAttribute(side));
  }

  test("the report of a finding moves, zooms and shows texts as text", async () => {
    const report = await writeReport("finding", rejectedRun);
    // The first node gets markup as its name. Inside of the page, JSON has no "<".
    const name = JSON.stringify(markup).replaceAll("<", "\\u003c");
    writeFileSync(report, readFileSync(report, "utf8").replaceAll('"name":"n1"', `"name":${name}`));
    const tab = await open(report);
    const { keyboard } = tab.page;
    await tab.sees("Why it does not fit", "#details");
    await tab.sees(markup, "#names span");
    await tab.sees(markup, ".row");
    const failing = Number(await tab.page.locator(".row.bad.chosen").getAttribute("data-at"));
    await keyboard.press("k");
    await keyboard.press("ArrowUp");
    expect(await tab.page.locator(".row.chosen").getAttribute("data-at")).toBe(String(failing - 2));
    await tab.sees(/^State of .* before it/, "#details h2");
    await keyboard.press("+");
    expect(await sizeOf(tab, ".row rect", "height")).toBe(30);
    await tab.page.getByTitle("zoom out").click();
    expect(await sizeOf(tab, ".row rect", "height")).toBe(24);
    await tab.page.locator("#plane").hover();
    await keyboard.down("Control");
    await tab.page.mouse.wheel(0, -100);
    await expect.poll(() => sizeOf(tab, ".row rect", "height"), { timeout: 60_000 }).toBeGreaterThan(24);
    await keyboard.up("Control");
    await tab.press("to the failing line");
    await tab.sees("BecomeLeader", ".row.bad.chosen");
    expect(await tab.page.locator("img").count()).toBe(0);
  });

  test("the report of a history begins at the impossible result, and shows texts as text", async () => {
    const tab = await open(await writeReport("history", "--history", history));
    const { page } = tab;
    await tab.sees("This is the first result that is impossible.", "#details");
    await tab.sees(markup, "#details h2");
    await tab.sees(markup, ".bar.culprit.chosen");
    await tab.sees("5 operations of 3 clients", "#summary");
    expect(await page.locator("option").allTextContents()).toEqual([`${markup}: violated`, "good"]);
    await page.keyboard.press("ArrowLeft");
    await tab.sees('"new"', "#details h2");
    await page.getByRole("searchbox").fill("LOST");
    await page.keyboard.press("Enter");
    await tab.sees("Its outcome is unknown", "#details");
    await page.locator(".bar").first().click();
    await tab.sees("It takes effect as number 1 of the order.", "#details");
    const width = await sizeOf(tab, ".bar rect", "width");
    await page.getByTitle("zoom in").click();
    expect(await sizeOf(tab, ".bar rect", "width")).toBeCloseTo(1.25 * width);
    await tab.press("to the impossible result");
    await tab.sees(markup, ".bar.culprit.chosen");
    expect(await page.locator("img").count()).toBe(0);

    await page.getByTitle("object").selectOption({ index: 1 });
    await tab.sees("2 operations of 2 clients; 2 in the order", "#summary");
    expect(await page.locator(".point").count()).toBe(2);
    expect(await page.locator("#failure").isHidden()).toBe(true);
  });

  test("the report of a check that was stopped before its first result has no error", async () => {
    const report = join(run.directory, "stopped.html");
    const verdict = { kind: "stopped", model: "register", operations: 7, unknown: 1, steps: 0, objects: [] } as const;
    writeFileSync(report, objectsPage(verdict, history));
    const tab = await open(report);
    await tab.sees("Stopped before the end", "h1");
    expect(await tab.page.locator("#failure").isHidden()).toBe(true);
  });
});
