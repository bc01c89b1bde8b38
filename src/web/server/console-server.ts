/** The HTTPS server of the console. */

import { type Server, createServer } from "node:https";
import type { Socket } from "node:net";
import type { WebOrders, WebPlace } from "../../node/host/web-process.ts";
import { bearerOf, cookieOf, foreignRequest, isAmong, plainAddress, sourceOf } from "./console-guard.ts";
import { consoleRoutes } from "./console-routes.ts";
import { dispatcher } from "./dispatch.ts";
import { PageFiles } from "./page-files.ts";
import { withRequestSource } from "./request-source.ts";
import { Visitors } from "./visitors.ts";

/** `request-body.ts` limits the time of bodies, because an upload may take hours. */
const timeouts = { handshakeTimeout: 10_000, headersTimeout: 10_000, requestTimeout: 0, keepAliveTimeout: 5_000 };
const mostConnections = { all: 4_096, ofAddress: 256 };

export class ConsoleServer {
  readonly server: Server;
  #orders: WebOrders;
  /** The number of open connections, by address. */
  readonly #open = new Map<string, number>();

  constructor(place: WebPlace, orders: WebOrders) {
    this.#orders = orders;
    const visitors = new Visitors(place);
    const answer = dispatcher({
      routes: consoleRoutes({ visitors, files: new PageFiles(), orders: () => this.#orders }),
      foreignSite: ({ headers }, route) => foreignRequest(headers, route, this.#orders.urls),
      admit: (exchange, { may, secret }) =>
        secret === "bearer"
          ? visitors.admit(exchange, bearerOf(exchange.request), may, "Send a valid token as `Authorization: Bearer`.")
          : visitors.admit(exchange, cookieOf(exchange.request, "login"), may, "Load the page again, and log in."),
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
