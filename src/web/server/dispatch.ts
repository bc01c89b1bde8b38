/** Finds the route of a request, and checks the request before the handler gets it. */

import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import { type ErrorCode, UserError } from "../../base/errors.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import { WebRefusal } from "../api/web-refusal.ts";
import { errorOf } from "./actions.ts";
import { reportBug } from "./repeater.ts";
import { bodyOf } from "./request-body.ts";
import { type Exchange, type Refuse, type Route, type UserRoute, addressOf, linesHeaders } from "./route.ts";
import { missing } from "./routes.ts";
import type { Visitor } from "./visitor.ts";

export interface Site {
  readonly routes: readonly Route[];
  /** Returns why the request may come from another site, or null. */
  readonly foreignSite: (request: IncomingMessage, route: Route | undefined) => string | null;
  /** Returns the session of the requesting user. Throws unless this user may use the route. */
  readonly admit: (exchange: Exchange, route: UserRoute) => Promise<Visitor> | Visitor;
  /** Called before a request gets a refusal that no daemon has seen. */
  readonly onRefusal?: (exchange: Exchange, route: UserRoute, refusal: WebRefusal) => Promise<void>;
  readonly statuses?: Statuses;
}

type Statuses = Readonly<Partial<Record<ErrorCode, number>>>;

const statuses: Statuses = {
  INVALID_ARGUMENT: 400,
  UNAUTHENTICATED: 401,
  FORBIDDEN: 403,
  NOT_FOUND: 404,
  SLOW_READER: 408,
  CONFLICT: 409,
  WRONG_STATE: 409,
  ALREADY_EXISTS: 409,
  MESSAGE_TOO_LARGE: 413,
  OVERLOADED: 429,
  NO_LEADER: 503,
  NO_QUORUM: 503,
  UNREACHABLE: 503,
  TIMEOUT: 503,
  OUTCOME_UNKNOWN: 503,
  INVALID_CONFIG: 400,
  CHANGE_PENDING: 409,
  DRIVER_UNAVAILABLE: 409,
  NO_CAPACITY: 409,
  REMOVED: 409,
  SESSION_EXPIRED: 409,
  WRONG_EPOCH: 409,
  COMPACTED: 410,
  OBJECT_CHANGED: 412,
  REQUEST_ID_REUSED: 422,
  NOT_IMPLEMENTED: 501,
  NOT_INITIALIZED: 503,
  NOT_LEADER: 503,
};
const defaultBodyBytes = 256 * 1024;

const refusePage: Refuse = (response, status, error) =>
  void response.writeHead(status, linesHeaders).end(`${JSON.stringify({ error: errorOf(error, false) })}\n`);

export function dispatcher(site: Site): RequestListener {
  return (request, response) => {
    // If the handler has not read the whole body, close the connection instead of waiting for the rest.
    response.once("finish", () => request.complete || request.socket.destroySoon());
    answer(site, request, response).catch((error: unknown) => {
      if (!request.socket.destroyed) reportBug(error);
      response.destroy();
    });
  };
}

async function answer(site: Site, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const address = addressOf(request.url ?? "");
  const candidates = address === null ? [] : routesAt(site.routes, address.pathname);
  const route = candidates.find(({ method }) => method === request.method);
  const refuse = (route ?? candidates[0])?.refuse ?? refusePage;
  const foreign = site.foreignSite(request, route);
  if (foreign !== null) return refuse(response, 403, new UserError("FORBIDDEN", foreign));
  if (address === null) return refuse(response, 400, new UserError("INVALID_ARGUMENT", "the address is not a path"));
  if (route === undefined) return refuse(response, 405, missing({ request, address }));
  const gone = new AbortController();
  response.once("close", () => gone.abort());
  try {
    const body = bodyOf(request, route.mostBodyBytes ?? (route.method === "GET" ? 0 : defaultBodyBytes));
    const exchange = { request, response, address, body, signal: gone.signal };
    if (route.may === "anyone") return await route.handle(exchange);
    await answerUser(site, exchange, route);
  } catch (thrown) {
    const error = userErrorOf(thrown);
    if (error === null || response.headersSent) throw thrown;
    refuse(response, site.statuses?.[error.code] ?? statuses[error.code] ?? 500, error);
  }
}

async function answerUser(site: Site, exchange: Exchange, route: UserRoute): Promise<void> {
  const serve = async (): Promise<void> => {
    const visitor = await site.admit(exchange, route);
    if (!exchange.signal.aborted) await route.handle(exchange, visitor);
  };
  try {
    await serve().catch(async (thrown: unknown) => {
      // The daemon closes the connection of a login that has ended, which looks like a failure of the daemon.
      if (userErrorOf(thrown)?.code === "UNREACHABLE") await site.admit(exchange, route);
      throw thrown;
    });
  } catch (thrown) {
    if (thrown instanceof WebRefusal) await site.onRefusal?.(exchange, route, thrown);
    throw thrown;
  }
}

/** Returns the routes that match `pathname`. The catch-all route counts only if no other route matches. */
function routesAt(routes: readonly Route[], pathname: string): readonly Route[] {
  const all = routes.filter(({ path }) =>
    path.endsWith("*") ? pathname.startsWith(path.slice(0, -1)) : path === pathname,
  );
  const specific = all.filter(({ path }) => path !== "/*");
  return specific.length > 0 ? specific : all;
}
