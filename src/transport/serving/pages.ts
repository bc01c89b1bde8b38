/**
 * Pages for monitoring: a client of HTTP/1.1 sends one request and gets one answer. The port of the daemon serves them
 * beside gRPC; `servePages` opens another port without TLS for programs on this machine.
 */

import { type AddressInfo, type Socket, createServer } from "node:net";
import { UserError } from "../../base/errors.ts";
import { formatAddress, parseAddress } from "../address.ts";
import { http1Answer } from "../http2/http1-answer.ts";
import type { PageAnswer, Requirement } from "../access/permissions.ts";

export interface Page {
  readonly path: string;
  /** Callers who may read it on the port of the daemon. */
  readonly may: readonly Requirement[];
  /** `query`: what follows the question mark in the address. */
  readonly answer: (query: string) => PageAnswer | Promise<PageAnswer>;
}

const statusTexts = {
  200: "OK",
  401: "Unauthorized",
  403: "Forbidden",
  500: "Internal Server Error",
  503: "Service Unavailable",
};
const mostBytes = 16 * 1024;

/** Returns true if this may be the begin of a request for a page. HTTP/2 begins with another letter. */
export const beginsPage = (chunk: Buffer): boolean => chunk[0] === "G".charCodeAt(0) || chunk[0] === "H".charCodeAt(0);

/** A request that arrives in pieces. Its fields and its body do not matter. */
export class PageRequest {
  #head = "";
  #isComplete = false;

  /** Adds received bytes. Returns the first line when the request is complete or too large, otherwise null. */
  read(chunk: Buffer): string | null {
    if (this.#isComplete) return null;
    this.#head += chunk.toString("latin1");
    this.#isComplete = /\r?\n\r?\n/.test(this.#head) || this.#head.length > mostBytes;
    return this.#isComplete ? (this.#head.split(/\r?\n/, 1)[0] ?? "") : null;
  }
}

/**
 * Returns the response to the request with this first line. `refusalOf` returns the answer for a client that may not
 * read the page, or null.
 */
export async function answerPage(
  line: string,
  pages: readonly Page[],
  refusalOf: (page: Page) => PageAnswer | null,
  report: (path: string, error: unknown) => void,
): Promise<Buffer> {
  const [, method = "", path = "", query = ""] = /^(GET|HEAD) ([^ ?]*)\??([^ ]*) HTTP\/1\.[01]$/.exec(line) ?? [];
  const page = pages.find((one) => one.path === path);
  if (page === undefined) return http1Answer;
  const failed = (error: unknown): PageAnswer => {
    report(path, error);
    return { status: 500, text: "the request failed inside the daemon; its log says more\n" };
  };
  const refusal = refusalOf(page);
  const {
    status,
    text,
    type = "text/plain; charset=utf-8",
  } = refusal ?? (await Promise.resolve(query).then(page.answer).catch(failed));
  const head = [
    `HTTP/1.1 ${status} ${statusTexts[status]}`,
    `content-type: ${type}`,
    `content-length: ${Buffer.byteLength(text)}`,
    "cache-control: no-store",
    "connection: close",
  ];
  return Buffer.from(`${head.join("\r\n")}\r\n\r\n${method === "HEAD" ? "" : text}`);
}

export interface PageServer {
  /** The address with the actual port. */
  readonly address: string;
  readonly close: () => void;
}

const mostConnections = 64;
const idleTimeoutMs = 10_000;

/** Serves the pages at an address of this machine, to all its users. */
export function servePages(
  text: string,
  pages: readonly Page[],
  report: (path: string, error: unknown) => void,
): Promise<PageServer> {
  const address = parseAddress(text, 0);
  const open = new Set<Socket>();
  const server = createServer((socket) => {
    const request = new PageRequest();
    open.add(socket);
    socket
      .setTimeout(idleTimeoutMs, () => socket.destroy())
      .on("error", () => {})
      .on("close", () => open.delete(socket))
      .on("data", (chunk: Buffer) => {
        const line = request.read(chunk);
        if (line !== null) void answerPage(line, pages, () => null, report).then((answer) => socket.end(answer));
      });
  });
  server.maxConnections = mostConnections;
  const close = (): void => {
    server.close();
    for (const socket of open) socket.destroy();
  };
  return new Promise((resolve, reject) => {
    server.once("error", ({ message }) => reject(listenError(text, message)));
    server.listen(address.port, address.host, () =>
      resolve({ address: formatAddress({ ...address, port: (server.address() as AddressInfo).port }), close }),
    );
  });
}

function listenError(address: string, reason: string): UserError {
  const isUsed = reason.includes("EADDRINUSE");
  return new UserError(
    isUsed ? "PORT_IN_USE" : "INVALID_ARGUMENT",
    `metrics cannot be served on ${address}: ${isUsed ? "another program uses this port" : reason}`,
    { next: "Give another address of this machine with --metrics." },
  );
}
