/** The files of the page, as `bin/build/bundle-page.js` has made them. */

import { readdirSync, readFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { extname } from "node:path";
import { gzipSync } from "node:zlib";
import { UserError } from "../../base/errors.ts";
import { safetyHeaders } from "./guard.ts";

/** It is the same from `src/web/server` and from `dist/web/server`. */
const built = new URL("../../../dist/web/page/", import.meta.url);
const types: Readonly<Record<string, string>> = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css" };

export class PageFiles {
  readonly #files: ReadonlyMap<string, { readonly bytes: Buffer; packed?: Buffer }>;

  constructor(directory = built) {
    try {
      this.#files = new Map(
        readdirSync(directory).map((name) => [name, { bytes: readFileSync(new URL(name, directory)) }]),
      );
    } catch (error) {
      const next = "Run `node bin/setup.js` in the directory of blixard.";
      throw new UserError("FAILED", `the web console is not built: ${(error as Error).message}`, { next });
    }
  }

  /** Every address outside of `/files/` is a page. Returns false if there is no such file. */
  send(path: string, { headers }: IncomingMessage, response: ServerResponse): boolean {
    const name = path.startsWith("/files/") ? path.slice("/files/".length) : "page.html";
    const file = this.#files.get(name);
    if (file === undefined) return false;
    const isPacked = /\bgzip\b/.test(String(headers["accept-encoding"]));
    const bytes = isPacked ? (file.packed ??= gzipSync(file.bytes)) : file.bytes;
    response.writeHead(200, {
      ...safetyHeaders(name === "console.html" || name === "screen.html"),
      "content-type": `${types[extname(name)] ?? "text/plain"}; charset=utf-8`,
      "content-length": bytes.length,
      ...(isPacked ? { "content-encoding": "gzip" } : {}),
    });
    response.end(bytes);
    return true;
  }
}
