/**
 * Makes the dispatchers of undici for all HTTP to servers outside of the cluster. Loading undici takes time, so
 * commands and the daemon import this module only when they need it.
 *
 * The way to a server is chosen while a connection is made. No byte of a request has been sent by then, so trying
 * another way never sends a request twice.
 */

import { type LookupFunction, type Socket, isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { Agent, Client, type Dispatcher, ProxyAgent, buildConnector } from "undici";
import { within } from "../time-limits.ts";
import { trustingContext } from "./authorities.ts";
import { reportedElsewhere } from "./expected-errors.ts";
import { hasPrivateHost, proxyFor } from "./proxy-choice.ts";
import { proxyAuthorization } from "./proxy-variables.ts";

export type Route =
  /** Through the proxy if the variables name one. Otherwise directly, and only to `pinned` if that is given. */
  | { readonly kind: "strict"; readonly pinned?: readonly string[] | undefined }
  /** Directly to private hosts; to others through the proxy, or directly if that fails. */
  | { readonly kind: "flexible"; readonly trust?: ServerTrust | undefined };

/** Replaces the usual check of the server's certificate, but not that of a proxy. */
export type ServerTrust = Pick<ConnectionOptions, "secureContext" | "checkServerIdentity">;

/** No connection could be made, although a proxy was tried. Nothing was sent to the server. */
export class ProxyError extends Error {
  override readonly name = "ProxyError";
  /** The error code of a rejected certificate, if there was one. */
  readonly code: string;

  constructor(message: string, reasons: readonly unknown[]) {
    super(message);
    const codes = reasons.map((reason) => String((reason as NodeJS.ErrnoException).code));
    this.code = codes.find((code) => /CERT|UNABLE_TO_VERIFY/.test(code)) ?? "PROXY_FAILED";
  }
}

const tunnelMs = 30_000;
/** After this time without a tunnel, a direct connection is tried beside it. A login has only 8 s in all. */
const headStartMs = 3_000;

/** Returns a dispatcher for requests to the origin of `url`. */
export function dispatcherFor(url: URL, route: Route): Dispatcher {
  if (route.kind === "flexible") return agentWith(() => connectFlexibly(url, route.trust ?? {}));
  const proxy = proxyFor(url, process.env);
  if (proxy === undefined) return agentWith(() => connectDirectly(url, route.pinned));
  if (url.protocol === "https:") return agentWith(() => connectByTunnel(url, new URL(proxy), {}));
  const parsed = new URL(proxy);
  const headers = loginAt(parsed);
  return new ProxyAgent({ uri: parsed.origin, headers, proxyTunnel: false, proxyTls: tlsOptionsFor(parsed) });
}

function agentWith(connect: () => Promise<Socket>): Agent {
  return new Agent({
    connect: (_target, done) =>
      void connect().then(
        (socket) => done(null, socket),
        (error: Error) => done(error, null),
      ),
  });
}

async function connectFlexibly(url: URL, trust: ServerTrust): Promise<Socket> {
  const proxy = usableProxyFor(url);
  if (proxy === undefined || (await hasPrivateHost(url))) return openSocket(url, trust);
  if (proxy instanceof Error)
    return openSocket(url, trust).catch((error: unknown) => {
      throw new ProxyError(`${proxy.message}; a direct connection fails too: ${reasonOf(error)}`, [error]);
    });
  const decided = new AbortController();
  const tunnel = connectByTunnel(url, proxy, trust, decided.signal);
  const early = await within(headStartMs, tunnel, undefined).catch(reportedElsewhere);
  if (early !== undefined) return early;
  const attempts = [tunnel, openSocket(url, trust)];
  const socket = await Promise.any(attempts).catch(({ errors }: AggregateError) => {
    throw new ProxyError(`${reasonOf(errors[0])}; a direct connection fails too: ${reasonOf(errors[1])}`, errors);
  });
  decided.abort();
  for (const attempt of attempts)
    void attempt.then((other) => other === socket || other.destroy()).catch(reportedElsewhere);
  return socket;
}

/** A proxy of another protocol, which other programs may need, counts as unreachable. */
function usableProxyFor(url: URL): URL | Error | undefined {
  try {
    const proxy = proxyFor(url, process.env);
    return proxy === undefined ? undefined : new URL(proxy);
  } catch (error) {
    return error as Error;
  }
}

function connectDirectly(url: URL, pinned?: readonly string[]): Promise<Socket> {
  if (pinned === undefined) return openSocket(url, {});
  // Use the pinned addresses, because a second DNS lookup could return different ones.
  const addresses = pinned.map((address) => ({ address, family: isIP(address) }));
  const lookup: LookupFunction = (_name, _options, done) => done(null, addresses);
  return openSocket(url, { lookup, autoSelectFamily: true });
}

/** `signal` ends the wait for the answer of the proxy. */
async function connectByTunnel(url: URL, proxy: URL, trust: ServerTrust, signal?: AbortSignal): Promise<Socket> {
  const client = new Client(proxy.origin, { connect: tlsOptionsFor(proxy), headersTimeout: tunnelMs });
  signal?.addEventListener("abort", () => void client.destroy());
  try {
    const path = `${url.hostname}:${portOf(url)}`;
    const headers = { host: path, ...loginAt(proxy) };
    const { statusCode, socket } = await client.connect({ path, headers });
    socket.on("error", () => {});
    if (statusCode < 300)
      return url.protocol === "https:" ? await openSocket(url, trust, socket as Socket) : (socket as Socket);
    socket.destroy();
    throw new Error(`it refuses the tunnel with HTTP status ${statusCode}`);
  } catch (error) {
    throw new ProxyError(`the connection through the proxy ${proxy.host} fails: ${reasonOf(error)}`, [error]);
  } finally {
    void client.destroy();
  }
}

function loginAt(proxy: URL): Readonly<Record<string, string>> {
  const authorization = proxyAuthorization(proxy);
  return authorization === undefined ? {} : { "proxy-authorization": authorization };
}

/** Connects to the server of `url`, with TLS if its scheme says so. `tunnel` is a socket that already leads there. */
function openSocket(url: URL, options: buildConnector.BuildOptions, tunnel?: Socket): Promise<Socket> {
  const { protocol, host } = url;
  const target = { protocol, host, hostname: url.hostname.replaceAll(/[[\]]/g, ""), port: portOf(url) };
  return new Promise((resolve, reject) => {
    const connect = buildConnector({ ...tlsOptionsFor(url), ...options });
    connect(tunnel === undefined ? target : { ...target, httpSocket: tunnel }, (error, socket) => {
      if (error === null) resolve(socket);
      else reject(error);
    });
  });
}

/** Offers only HTTP/1.1: a tunnel needs a socket of its own, and so does a download that is given up. */
function tlsOptionsFor({ protocol }: URL): buildConnector.BuildOptions {
  return protocol === "https:" ? { secureContext: trustingContext(), allowH2: false } : {};
}

const portOf = ({ port, protocol }: URL): string => port || (protocol === "https:" ? "443" : "80");

/** The error of a host with several addresses has no message. */
function reasonOf(error: unknown): string {
  const { message, code } = error as NodeJS.ErrnoException;
  return message || String(code);
}
