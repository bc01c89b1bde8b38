import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, test } from "vitest";

import {
  consolePath,
  consoleWatch,
  lastConsoleLine,
  readConsole,
  readyWatch,
  trimConsole,
} from "../../../../src/drivers/guests/console-log.ts";

describe("the console", () => {
  let dir: { path: string };
  beforeEach(() => {
    dir = { path: mkdtempSync(join(tmpdir(), "blixard-console-")) };
  });
  afterEach(() => rmSync(dir.path, { recursive: true }));

  test("of a VM that was never started is empty", async () => {
    expect(await readConsole(dir, { tail: 3 })).toMatchObject({ text: "", end: 0 });
    expect(await lastConsoleLine(dir)).toBeNull();
    await trimConsole(dir, 10);
  });

  test("gives its last lines, also an incomplete one", async () => {
    writeFileSync(consolePath(dir), "one\ntwo\nthree\n");
    expect((await readConsole(dir, { tail: 2 })).text).toBe("two\nthree\n");
    expect((await readConsole(dir, { tail: 0 })).text).toBe("");
    expect((await readConsole(dir, { tail: 3 })).text).toBe("one\ntwo\nthree\n");
    expect((await readConsole(dir, { tail: 9 })).text).toBe("one\ntwo\nthree\n");
    appendFileSync(consolePath(dir), "fo");
    expect((await readConsole(dir, { tail: 2 })).text).toBe("three\nfo");
    expect(await lastConsoleLine(dir)).toBe("fo");
    appendFileSync(consolePath(dir), "\u001b[2J\r\n \r\n");
    expect(await lastConsoleLine(dir)).toBe("fo [2J");
  });

  test("is read on from the last position, or from the start after the file was replaced", async () => {
    writeFileSync(consolePath(dir), "one\n");
    const { end } = await readConsole(dir);
    appendFileSync(consolePath(dir), "two\n");
    expect(await readConsole(dir, { from: end })).toMatchObject({ text: "two\n", end: 8 });
    writeFileSync(consolePath(dir), "new\n");
    expect(await readConsole(dir, { from: 8 })).toMatchObject({ text: "new\n", end: 4 });
  });

  test("is read as bytes, so that a character written in two parts arrives whole", async () => {
    const grin = Buffer.from("😀");
    writeFileSync(consolePath(dir), Buffer.concat([Buffer.from("\n\n"), grin.subarray(0, 2)]));
    const first = await readConsole(dir, { tail: 2 });
    appendFileSync(consolePath(dir), grin.subarray(2));
    const { bytes } = await readConsole(dir, { from: first.end });
    expect(Buffer.concat([first.bytes, bytes]).toString()).toBe("\n😀");
  });

  test("a read returns a limited number of bytes, with and without a start position", async () => {
    writeFileSync(consolePath(dir), `${"x".repeat(1024 * 1024)}last`);
    expect((await readConsole(dir)).text.endsWith("xlast")).toBe(true);
    expect((await readConsole(dir, { from: 0 })).end).toBe(1024 * 1024);
  });

  test("shows that a guest is ready by a complete line that begins with the marker", async () => {
    const ready = readyWatch(dir);
    writeFileSync(consolePath(dir), "waiting for blixard-guest: ready\nblixard-gue");
    expect(await ready()).toBe(false);
    appendFileSync(consolePath(dir), "st: ready uptime=1");
    expect(await ready()).toBe(false);
    appendFileSync(consolePath(dir), ".50\r\n");
    expect(await ready()).toBe(true);
  });

  test("shows that a guest is ready by a prompt without a line end, if the image defines one", async () => {
    const ready = readyWatch(dir, "db login:");
    writeFileSync(consolePath(dir), "waiting for db login:\r\n\r\n\u001b[H\u001b[Jdb log");
    expect(await ready()).toBe(false);
    appendFileSync(consolePath(dir), "in: ");
    expect(await ready()).toBe(true);
  });

  test("is searched for a text also in an incomplete line", async () => {
    const said = consoleWatch(dir, (line) => line.includes("login:"));
    writeFileSync(consolePath(dir), "db login: ");
    expect(await said()).toBe(true);
  });

  test("is emptied above its size limit, and its content moves to a second file", async () => {
    writeFileSync(consolePath(dir), "0123456789\n");
    await trimConsole(dir, 11);
    expect(readFileSync(consolePath(dir), "utf8")).toBe("0123456789\n");
    await trimConsole(dir, 10);
    expect(readFileSync(consolePath(dir), "utf8")).toBe("");
    expect(readFileSync(join(dir.path, "console.previous.log"), "utf8")).toBe("0123456789\n");
  });
});
