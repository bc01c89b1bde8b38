/** What a route is. `routes.ts` has the table. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { UserError } from "../../base/errors.ts";
import type { Role } from "../../core/state-machine/model/access/role.ts";
import { Fields } from "./fields.ts";
import { safetyHeaders } from "./guard.ts";
import type { Visitor } from "./visitor.ts";

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly address: URL;
  /** Throws if the body is too large, or comes too slowly. */
  readonly body: AsyncIterable<Buffer>;
  /** Aborted when the client has gone. */
  readonly signal: AbortSignal;
}

export type Refuse = (response: ServerResponse, status: number, error: UserError) => void;

interface RouteBase {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** A whole path, or its beginning and `*`. */
  readonly path: string;
  /** Default: 256 KiB, and none for GET. */
  readonly mostBodyBytes?: number;
  /** Where the HTTPS console looks for the secret of the user. Default: in the cookie and its key. */
  readonly secret?: "cookie" | "bearer";
  /** Default: `{"error": …}` as the page reads it. */
  readonly refuse?: Refuse;
}

export interface OpenRoute extends RouteBase {
  readonly may: "anyone";
  readonly handle: (exchange: Exchange) => Promise<void> | void;
}

export interface UserRoute extends RouteBase {
  /** The lowest role. The daemon checks each of the calls again. */
  readonly may: Role;
  readonly handle: (exchange: Exchange, visitor: Visitor) => Promise<void> | void;
}

/** A `UserError` that a handler throws before it has begun its response becomes a refusal. */
export type Route = OpenRoute | UserRoute;

export const linesHeaders = { ...safetyHeaders(false), "content-type": "application/x-ndjson" };

export function sendJson(response: ServerResponse, status: number, value: unknown): void {
  response.writeHead(status, { ...linesHeaders, "content-type": "application/json" });
  response.end(`${JSON.stringify(value)}\n`);
}

export function addressOf(path: string): URL | null {
  return path.startsWith("/") && URL.canParse(`http://localhost${path}`) ? new URL(`http://localhost${path}`) : null;
}

export async function fieldsOf({ body }: Pick<Exchange, "body">): Promise<Fields> {
  const chunks: Buffer[] = [];
  for await (const chunk of body) chunks.push(chunk);
  try {
    return new Fields(JSON.parse(Buffer.concat(chunks).toString()));
  } catch {
    throw new UserError("INVALID_ARGUMENT", "the request is not an object in JSON");
  }
}
