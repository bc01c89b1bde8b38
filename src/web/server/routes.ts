/** The table of the routes of the page. The servers answer nothing else, and a test tries each route without rights. */

import { once } from "node:events";
import { UserError } from "../../base/errors.ts";
import { uploadPieceBytes } from "../page-data.ts";
import type { Call } from "./call.ts";
import { calls } from "./calls.ts";
import { sendLive } from "./live.ts";
import type { PageFiles } from "./page-files.ts";
import { type Exchange, type Route, addressOf, fieldsOf, linesHeaders, sendJson } from "./route.ts";
import { addPiece } from "./uploads.ts";
import type { Visitor } from "./visitor.ts";

export const pageRoutes: readonly Route[] = [
  { method: "GET", path: "/live", may: "viewer", handle: live },
  { method: "POST", path: "/upload", may: "operator", mostBodyBytes: uploadPieceBytes, handle: upload },
  ...[...calls].map(([name, call]) => callRoute(name, call)),
  { method: "POST", path: "/call/*", may: "viewer", handle: (exchange) => Promise.reject(missing(exchange)) },
];

/** The files are the same for everybody, and say nothing about the cluster. `onSent` is called after each one. */
export function fileRoute(files: PageFiles, onSent: () => void = () => {}): Route {
  const handle = (exchange: Exchange): void => {
    if (!files.send(exchange.address.pathname, exchange.request, exchange.response)) throw missing(exchange);
    onSent();
  };
  return { method: "GET", path: "/*", may: "anyone", handle };
}

export function missing({ request, address }: Pick<Exchange, "request" | "address">): UserError {
  return new UserError("NOT_FOUND", `the web console has no ${request.method} ${address.pathname.slice(0, 80)}`);
}

function live({ response, address }: Exchange, { pages, mirror }: Visitor): void {
  const page = addressOf(address.searchParams.get("page") ?? "/") ?? address;
  sendLive(response.writeHead(200, linesHeaders), page, pages, mirror);
}

async function upload({ response, address, body }: Exchange, { actions }: Visitor): Promise<void> {
  const chunks: Buffer[] = [];
  for await (const chunk of body) chunks.push(chunk);
  const job = address.searchParams.get("job") ?? "";
  const offset = Number(address.searchParams.get("offset"));
  sendJson(response, 200, { value: await addPiece(actions.jobs, job, offset, Buffer.concat(chunks)) });
}

function callRoute(name: string, call: Call): Route {
  const handle = async (exchange: Exchange, { actions }: Visitor): Promise<void> => {
    const { response, signal } = exchange;
    const fields = await fieldsOf(exchange);
    response.writeHead(200, linesHeaders).flushHeaders();
    for await (const outcome of actions.run(name, call, fields, signal))
      if (!response.write(`${JSON.stringify(outcome)}\n`)) await once(response, "drain", { signal });
    response.end();
  };
  const { may = call.is === "read" ? "viewer" : "operator" } = call;
  return { method: "POST", path: `/call/${name}`, may, handle };
}
