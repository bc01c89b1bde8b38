/** Rules for the files of the page. */

import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";

const root = join(import.meta.dirname, "../../..");
const source = join(root, "src/web/page");
const read = (name: string): string => readFileSync(join(source, name), "utf8");

test("no text is parsed as markup, and nothing is animated", () => {
  const forbidden =
    /innerHTML|outerHTML|dangerouslySetInnerHTML|insertAdjacentHTML|document\.write|srcdoc|animation:|transition:/i;
  expect(readdirSync(source).filter((name) => forbidden.test(read(name)))).toEqual([]);
});

test("the page has at most 42 KB packed without console and screen, and comes with the licences", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-page-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { bundlePage } = await import(join(root, "bin/build/bundle-page.js"));
  await bundlePage(root, directory);
  const packed = ["page.html", "page.js", "chunk.js", "blixard.css"].map(
    (name) => gzipSync(readFileSync(join(directory, name))).length,
  );
  expect(packed.reduce((sum, bytes) => sum + bytes)).toBeLessThan(42_000);
  const licences = readFileSync(join(directory, "LICENSES.txt"), "utf8");
  for (const text of ["Jason Miller", "The xterm.js authors", "Mozilla Public License Version 2.0", "Vitaly Puzrin"])
    expect(licences).toContain(text);
});

test.each([0, 1])("text has a contrast of 4.5, and borders of fields one of 3 (theme %i)", (theme) => {
  const luminance = (name: string): number => {
    const hex = new RegExp(`--${name}: light-dark\\(#(\\w+), #(\\w+)\\)`).exec(read("blixard.css"))![theme + 1]!;
    const parts = (hex.length === 3 ? hex.replaceAll(/./g, "$&$&") : hex).match(/../g)!;
    const [r, g, b] = parts
      .map((part) => parseInt(part, 16) / 255)
      .map((it) => (it <= 0.04045 ? it / 12.92 : ((it + 0.055) / 1.055) ** 2.4));
    return 0.2126 * r! + 0.7152 * g! + 0.0722 * b! + 0.05;
  };
  const contrast = (one: string, other: string): number =>
    Math.exp(Math.abs(Math.log(luminance(one) / luminance(other))));
  for (const ground of ["paper", "wash"])
    for (const ink of ["ink", "quiet", "good", "wait", "bad", "blue"])
      expect(contrast(ink, ground), `${ink} on ${ground}`).toBeGreaterThan(4.5);
  expect(contrast("edge", "paper")).toBeGreaterThan(3);
});
