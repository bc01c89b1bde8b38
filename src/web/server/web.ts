/** The server of `blixard web`: the files of the page, its live content, and its calls. */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { UserError } from "../../base/errors.ts";
import type { WebSettings } from "../views/cluster-state.ts";
import { Actions, errorOf } from "./actions.ts";
import { calls } from "./calls.ts";
import { ClusterMirror } from "./cluster-mirror.ts";
import { type Connect, DaemonLink } from "./daemon-link.ts";
import { Fields } from "./fields.ts";
import { foreignSite, hasToken, safetyHeaders } from "./guard.ts";
import { sendLive } from "./live.ts";
import { PageFiles } from "./page-files.ts";
import { Pages } from "./pages.ts";
import { reportBug } from "./repeater.ts";
import { TraceReadings } from "./trace-readings.ts";

export interface WebOptions extends WebSettings {
  /** 0: a free one. */
  readonly port: number;
  readonly connect: Connect;
  /** Default: the files that the build has made. */
  readonly files?: PageFiles;
}

export interface RunningWeb {
  /** With the token. */
  readonly url: string;
  close(): void;
}

interface Parts {
  readonly token: string;
  readonly isReadOnly: boolean;
  readonly files: PageFiles;
  readonly mirror: ClusterMirror;
  readonly pages: Pages;
  readonly actions: Actions;
}

const mostBodyBytes = 256 * 1024;
const jsonHeaders = { ...safetyHeaders(false), "content-type": "application/x-ndjson" };

/** Throws if the daemon does not answer, or the port is in use. */
export async function startWeb(options: WebOptions): Promise<RunningWeb> {
  const { port, isReadOnly, files = new PageFiles() } = options;
  const link = await DaemonLink.open(options.connect);
  const closed = new AbortController();
  const mirror = new ClusterMirror(link, closed.signal);
  const pages = new Pages(mirror, new TraceReadings(link, mirror.changed, closed.signal), options);
  const token = randomBytes(32).toString("base64url");
  const parts = { token, isReadOnly, files, mirror, pages, actions: new Actions(link, mirror.workloads) };
  const server = createServer((request, response) =>
    answer(request, response, parts).catch((error: unknown) => {
      if (!request.destroyed) reportBug(error);
      response.destroy();
    }),
  );
  const close = (): void => {
    closed.abort();
    server.close();
    server.closeAllConnections();
    link.close();
  };
  try {
    await once(server.listen(port, "127.0.0.1"), "listening");
  } catch (error) {
    close();
    const { code, message } = error as NodeJS.ErrnoException;
    throw new UserError(
      code === "EADDRINUSE" ? "PORT_IN_USE" : "FAILED",
      `cannot listen on 127.0.0.1:${port}: ${message}`,
      {
        next: "Name another port with --port, or leave it out.",
      },
    );
  }
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/#${token}`, close };
}

async function answer(request: IncomingMessage, response: ServerResponse, parts: Parts): Promise<void> {
  const refuse = (status: number, error: unknown): void =>
    void response.writeHead(status, jsonHeaders).end(`${JSON.stringify({ error: errorOf(error, false) })}\n`);
  const foreign = foreignSite(request.headers);
  if (foreign !== null) return refuse(403, new UserError("FORBIDDEN", foreign));
  const address = addressOf(request.url ?? "");
  if (address === null) return refuse(400, new UserError("INVALID_ARGUMENT", "the address is not a path"));
  const { pathname } = address;
  const isCall = pathname.startsWith("/call/");
  const notFound = new UserError("NOT_FOUND", `the page has no ${request.method} ${pathname.slice(0, 80)}`);
  if (request.method !== (isCall ? "POST" : "GET")) return refuse(405, notFound);
  if (!isCall && pathname !== "/live") {
    if (!parts.files.send(pathname, request, response)) return refuse(404, notFound);
    return parts.mirror.prepare();
  }
  if (!hasToken(request.headers, parts.token)) {
    const next = "Open the whole address that `blixard web` has printed. Each start makes a new one.";
    return refuse(401, new UserError("UNAUTHENTICATED", "the token is missing or wrong", { next }));
  }
  if (!isCall) {
    const page = addressOf(address.searchParams.get("page") ?? "/") ?? address;
    return sendLive(response.writeHead(200, jsonHeaders), page, parts.pages, parts.mirror);
  }
  const name = pathname.slice("/call/".length);
  const call = calls.get(name);
  if (call === undefined) return refuse(404, notFound);
  if (parts.isReadOnly && call.is !== "read")
    return refuse(403, new UserError("FORBIDDEN", "this page was started with --read-only"));
  const fields = await fieldsOf(request).catch((error: unknown) => refuse(400, error));
  if (fields === undefined) return;
  const gone = new AbortController();
  response
    .once("close", () => gone.abort())
    .writeHead(200, jsonHeaders)
    .flushHeaders();
  for await (const outcome of parts.actions.run(name, call, fields, gone.signal))
    if (!response.write(`${JSON.stringify(outcome)}\n`)) await once(response, "drain", { signal: gone.signal });
  response.end();
}

function addressOf(path: string): URL | null {
  return path.startsWith("/") && URL.canParse(`http://localhost${path}`) ? new URL(`http://localhost${path}`) : null;
}

async function fieldsOf(request: IncomingMessage): Promise<Fields> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>)
    if ((bytes += chunk.length) <= mostBodyBytes) chunks.push(chunk);
  if (bytes > mostBodyBytes) throw new UserError("MESSAGE_TOO_LARGE", `a request may have ${mostBodyBytes} bytes`);
  try {
    return new Fields(JSON.parse(Buffer.concat(chunks).toString()));
  } catch {
    throw new UserError("INVALID_ARGUMENT", "the request is not an object in JSON");
  }
}
