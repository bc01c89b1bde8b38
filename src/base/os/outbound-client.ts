/** HTTP for the services that an admin has configured: webhooks, S3 and OpenID Connect. It follows no redirect. */

import { type Dispatcher, request } from "undici";
import { ProxyError, type ServerTrust, dispatcherFor } from "./outbound-dispatcher.ts";

export interface OutboundRequest {
  readonly method: string;
  /** With names in lower case. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: string | Uint8Array | undefined;
  /** The only time limit for the answer. */
  readonly signal?: AbortSignal | null | undefined;
}

/** It keeps connections open for some seconds, for further requests. */
export class OutboundClient {
  readonly #dispatchers = new Map<string, Dispatcher>();
  readonly #trust: ServerTrust | undefined;

  constructor(trust?: ServerTrust) {
    this.#trust = trust;
  }

  /** Resolves when the headers of the answer have arrived. The caller must read or destroy its body. */
  request(url: URL, options: OutboundRequest): Promise<Dispatcher.ResponseData> {
    const { signal } = options;
    // undici notices the signal only after it has got a connection.
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => reject(signal?.reason);
      signal?.addEventListener("abort", abort);
      void this.#send(url, options)
        .then(resolve, reject)
        .finally(() => signal?.removeEventListener("abort", abort));
    });
  }

  /** Like `request`, but reads the whole answer, and returns it in the form of `fetch`. */
  async fetch(url: URL, options: OutboundRequest): Promise<Response> {
    const { statusCode: status, headers, body } = await this.request(url, options);
    const content = await body.arrayBuffer();
    const fields = Object.entries(headers).map(([name, value]): [string, string] => [name, String(value)]);
    return new Response(content.byteLength === 0 ? null : content, { status, headers: fields });
  }

  async #send(url: URL, options: OutboundRequest): Promise<Dispatcher.ResponseData> {
    const dispatcher =
      this.#dispatchers.get(url.origin) ?? dispatcherFor(url, { kind: "flexible", trust: this.#trust });
    this.#dispatchers.set(url.origin, dispatcher);
    try {
      return await sendBy(dispatcher, url, options);
    } catch (error) {
      if (!(error instanceof ProxyError) || url.protocol !== "http:") throw error;
      // Many proxies open tunnels only for HTTPS, but forward plain HTTP. This way comes last, because a refusal by the
      // proxy then looks like an answer of the server, after which no other way may be tried.
      const forwarding = dispatcherFor(url, { kind: "strict" });
      return await sendBy(forwarding, url, options).finally(() => void forwarding.close());
    }
  }
}

async function sendBy(dispatcher: Dispatcher, url: URL, options: OutboundRequest): Promise<Dispatcher.ResponseData> {
  const answer = await request(url, {
    dispatcher,
    method: options.method as Dispatcher.HttpMethod,
    headers: { "user-agent": "blixard", ...options.headers },
    body: options.body ?? null,
    signal: options.signal ?? null,
    headersTimeout: 0,
    bodyTimeout: 0,
  });
  // A body that nobody reads reports its end as an error.
  answer.body.on("error", () => {});
  return answer;
}
