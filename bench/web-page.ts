/**
 * Time until a new profile of Chromium paints the overview: `npm run bench -- web`. Each round also opens a page of one
 * line, which shows the time that the browser needs for any page.
 */

import { once } from "node:events";
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";

import { launchBrowser, startWebCommand } from "../test/system/support/browser.ts";
import { Cluster } from "../test/system/support/cluster.ts";
import { endProcessesIn, guardProcessesIn } from "../test/system/support/own-processes.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({ options: { rounds: { type: "string", default: "11" } } });
const headline = "All 3 VMs run";
/** Time between the opening of a tab and the address. Without a pause, Chromium still starts its processes. */
const pausesMs = [1_000, 0];

/** Runs in the page. Resolves after the first frame with the headline, to the time since the navigation began. */
const whenPainted = `window.painted = new Promise((resolve) => {
  const look = () => document.querySelector("h1")?.textContent === ${JSON.stringify(headline)}
    ? setTimeout(() => resolve(performance.now()))
    : requestAnimationFrame(look);
  requestAnimationFrame(look);
})`;

const directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-bench-")));
const lastWill = guardProcessesIn(directory);
const browser = await launchBrowser();
const plain = createServer((_request, response) =>
  response.writeHead(200, { "content-type": "text/html" }).end(`<!doctype html><h1>${headline}</h1>`),
);

async function paintedAfterMs(url: string, pauseMs: number): Promise<number> {
  const context = await browser.newContext();
  const page = await context.newPage();
  await page.addInitScript(whenPainted);
  await delay(pauseMs);
  await page.goto(url, { waitUntil: "commit" });
  const ms = await page.evaluate<number>("window.painted");
  await context.close();
  return ms;
}

try {
  const cluster = await new Cluster(directory).form(3);
  await cluster.work();
  for (const name of ["db", "mail", "web"])
    await cluster.any.json(["vm", "create", name, "--driver", "process", "--memory", "16", "--wait"]);
  await once(plain.listen(0, "127.0.0.1"), "listening");
  const { url } = await startWebCommand(directory, ["--addr", cluster.any.address]);
  const pages = Object.entries({
    "the overview": url,
    "a page of one line": `http://127.0.0.1:${(plain.address() as AddressInfo).port}/`,
  }).flatMap(([name, address]) => pausesMs.map((pauseMs) => ({ name, address, pauseMs, times: [] as number[] })));
  for (let round = 0; round < Number(values.rounds); round++)
    for (const { address, pauseMs, times } of pages) times.push(await paintedAfterMs(address, pauseMs));
  for (const { name, pauseMs, times } of pages) {
    const [middle, least, most] = [median(times), Math.min(...times), Math.max(...times)].map(Math.round);
    process.stdout.write(`${name}, ${pauseMs} ms after the tab has opened: ${middle} ms (from ${least} to ${most})\n`);
  }
} finally {
  plain.close();
  await browser.close();
  await endProcessesIn(directory);
  lastWill();
  rmSync(directory, { recursive: true, force: true });
}
