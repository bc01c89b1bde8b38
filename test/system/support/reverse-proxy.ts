/** A reverse proxy on loopback that acts as nginx does by default: it sends the name of its upstream as `Host`. */

import { once } from "node:events";
import { createServer, request } from "node:https";
import type { AddressInfo } from "node:net";
import { createKeyPair } from "../../../src/transport/tls/certificate.ts";
import { certifyWebAuthority, certifyWebServer } from "../../../src/transport/tls/web-certificate.ts";

export const proxyAddress = "127.0.0.9";

/** `upstream` returns the address of the console, and the authority by which the proxy verifies it. */
export async function startProxy(upstream: () => { readonly url: string; readonly ca: string }) {
  const keys = createKeyPair();
  const certificate = certifyWebAuthority("proxy", keys, ["localhost", "127.0.0.1"], Date.now());
  const { publicKey, privateKey } = createKeyPair();
  const cert = certifyWebServer(["localhost"], publicKey, { ...keys, certificate }, Date.now()).toString();
  const server = createServer({ cert, key: privateKey.export({ type: "pkcs8", format: "pem" }) }, (asked, response) => {
    const { url, ca } = upstream();
    const headers = { ...asked.headers, host: new URL(url).host, "x-forwarded-for": asked.socket.remoteAddress };
    const options = { method: asked.method, path: asked.url, headers, ca, localAddress: proxyAddress, agent: false };
    const passed = request(url, options, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
      answer.on("error", () => response.destroy()).pipe(response);
    });
    response.once("close", () => passed.destroy());
    asked.pipe(passed.on("error", () => response.destroy()));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `https://localhost:${(server.address() as AddressInfo).port}`;
  return { url, close: () => void server.close().closeAllConnections() };
}
