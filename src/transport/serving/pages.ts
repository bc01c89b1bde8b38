/**
 * Pages for monitoring: a client of HTTP/1.1 sends one request and gets one answer. The port of the daemon serves them
 * beside gRPC; `servePages` opens another port without TLS for programs on this machine.
 */

import { createServer, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { UserError } from "../../base/errors.ts";
import { formatAddress, parseAddress } from "../address.ts";
import { http1Text } from "../http2/http1-answer.ts";
import type { PageAnswer, Requirement } from "../access/permissions.ts";

export interface Page {
  readonly path: string;
  /** Callers who may read it on the port of the daemon. */
  readonly may: readonly Requirement[];
  /** `query`: what follows the question mark in the address. */
  readonly answer: (query: string) => PageAnswer | Promise<PageAnswer>;
}

/** Returns true if this may be the begin of a request for a page. HTTP/2 begins with another letter. */
export const beginsPage = (chunk: Buffer): boolean => chunk[0] === "G".charCodeAt(0) || chunk[0] === "H".charCodeAt(0);

/** `refusalOf` returns the answer for a client that may not read the page, or null. */
export function pageServer(
  pages: readonly Page[],
  refusalOf: (page: Page) => PageAnswer | null,
  report: (path: string, error: unknown) => void,
): Server {
  const answerTo = async ({ method, url = "" }: IncomingMessage) => {
    const [, path = "", query = ""] = /^([^?]*)\??(.*)/.exec(url) ?? [];
    const page = method === "GET" || method === "HEAD" ? pages.find((one) => one.path === path) : undefined;
    if (page === undefined) return { status: 505, text: http1Text };
    try {
      return refusalOf(page) ?? (await page.answer(query));
    } catch (error) {
      report(path, error);
      return { status: 500, text: "the request failed inside the daemon; its log says more\n" };
    }
  };
  const server = createServer({ requireHostHeader: false }, (request, response) => {
    void answerTo(request).then(({ status, text, ...answer }) => {
      const type = ("type" in answer && answer.type) || "text/plain; charset=utf-8";
      const length = Buffer.byteLength(text);
      const headers = {
        "content-type": type,
        "content-length": length,
        "cache-control": "no-store",
        connection: "close",
      };
      response.writeHead(status, headers).end(text);
    });
  });
  server.maxRequestsPerSocket = 1;
  return server;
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
  const server = pageServer(pages, () => null, report).setTimeout(idleTimeoutMs);
  server.maxConnections = mostConnections;
  const close = (): void => server.close().closeAllConnections();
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
