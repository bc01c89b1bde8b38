/** The HTTPS server of the console. */

import { type Server, createServer } from "node:https";
import type { Socket } from "node:net";
import type { WebOrders, WebStartOptions } from "../../daemon/host/web-process.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { apiPrefix } from "../api/operations.ts";
import { bearerOf, foreignRequest, isAmong, plainAddress, sourceOf } from "./console-guard.ts";
import { consoleRoutes } from "./console-routes.ts";
import { dispatcher } from "./dispatch.ts";
import { Fields } from "./fields.ts";
import { loginSecretOf } from "./login-shares.ts";
import { PageFiles } from "./page-files.ts";
import { type RefusedRequest, subjectIn } from "./refused-request.ts";
import { withRequestSource } from "./request-source.ts";
import { type Exchange, fieldsOf, type UserRoute } from "./route.ts";
import { Visitors } from "./visitors.ts";

/** `request-body.ts` limits the time of bodies, because an upload may take hours. */
const timeouts = { handshakeTimeout: 10_000, headersTimeout: 10_000, requestTimeout: 0, keepAliveTimeout: 5_000 };
const mostConnections = { all: 4_096, ofAddress: 256 };
const loginAdvice = {
  bearer: "Send a valid token as `Authorization: Bearer`.",
  cookie: "Load the page again, and log in.",
};

function secretOf({ request }: Exchange, { secret }: UserRoute): string {
  return secret === "bearer" ? bearerOf(request) : loginSecretOf(request);
}

/** Reads the body. If that is no JSON, or was read before, only the address can name the subject. */
async function refusedRequestOf(exchange: Exchange, message: string): Promise<RefusedRequest> {
  const { pathname, searchParams } = exchange.address;
  const fields = await fieldsOf(exchange).catch(fallBack(new Fields(Object.fromEntries(searchParams)), "UserError"));
  return { call: pathname.replace(apiPrefix, "").replace("/call/", ""), subject: subjectIn(fields), message };
}

export class ConsoleServer {
  readonly server: Server;
  #orders: WebOrders;
  /** The number of open connections, by address. */
  readonly #open = new Map<string, number>();

  constructor(startOptions: WebStartOptions, orders: WebOrders) {
    this.#orders = orders;
    const visitors = new Visitors(startOptions);
    const answer = dispatcher({
      routes: consoleRoutes({ visitors, files: new PageFiles(), orders: () => this.#orders }),
      foreignSite: ({ headers }, route) => foreignRequest(headers, route, this.#orders.urls),
      admit: (exchange, route) =>
        visitors.admit(exchange, secretOf(exchange, route), route.may, loginAdvice[route.secret ?? "cookie"]),
      onRefusal: async (exchange, route, { message }) =>
        visitors.reportRefusal(secretOf(exchange, route), await refusedRequestOf(exchange, message)),
    });
    const { key, cert } = orders;
    this.server = createServer({ ...timeouts, key, cert, connectionsCheckingInterval: 1_000 }, (request, response) => {
      // Otherwise nginx holds back the lines of streams.
      response.setHeader("x-accel-buffering", "no").setHeader("cross-origin-opener-policy", "same-origin");
      const source = sourceOf(request.socket.remoteAddress, request.headers, this.#orders.proxies);
      withRequestSource(source, () => answer(request, response));
    });
    this.server.maxConnections = mostConnections.all;
    this.server.on("connection", (socket) => this.#count(socket as Socket));
  }

  /** Open connections keep their certificate. */
  follow(orders: WebOrders): void {
    const { key, cert } = (this.#orders = orders);
    this.server.setSecureContext({ key, cert });
  }

  #count(socket: Socket): void {
    const address = plainAddress(socket.remoteAddress);
    const open = this.#open.get(address) ?? 0;
    if (open >= mostConnections.ofAddress && !isAmong(address, this.#orders.proxies)) return void socket.destroy();
    this.#open.set(address, open + 1);
    socket.setKeepAlive(true, 30_000).once("close", () => {
      const left = (this.#open.get(address) ?? 1) - 1;
      if (left === 0) this.#open.delete(address);
      else this.#open.set(address, left);
    });
  }
}
