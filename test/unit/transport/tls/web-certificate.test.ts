import type { X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { checkServerIdentity, connect, createServer } from "node:tls";
import { expect, test } from "vitest";
import { createKeyPair } from "../../../../src/transport/tls/certificate.ts";
import { certifyWebAuthority, certifyWebServer } from "../../../../src/transport/tls/web-certificate.ts";

const keys = createKeyPair();
const hosts = ["dev", "n2.example", "192.0.2.1", "2001:db8::2"];
const authority = certifyWebAuthority("cluster", keys, hosts, Date.now());

/** Returns what OpenSSL says about a certificate that the authority has signed for `host`. The server is on loopback. */
async function verdict(host: string, certificate: X509Certificate = authority): Promise<string> {
  const { publicKey, privateKey } = createKeyPair();
  const cert = certifyWebServer([host], publicKey, { ...keys, certificate }, Date.now()).toString();
  const server = createServer({ cert, key: privateKey.export({ type: "pkcs8", format: "pem" }) });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const socket = connect({
    host: "127.0.0.1",
    port: (server.address() as AddressInfo).port,
    ca: authority.toString(),
    checkServerIdentity: (_name, shown) => (host.includes(":") ? undefined : checkServerIdentity(host, shown)),
  });
  const result = await once(socket, "secureConnect").then(
    () => "trusted",
    (error: Error) => error.message,
  );
  socket.destroy();
  server.close();
  return result;
}

test.each(hosts)("the authority is trusted for %s", async (host) => expect(await verdict(host)).toBe("trusted"));

test.each(["bank.example", "example", "web.dev", "a.n2.example", "192.0.2.2", "2001:db8::3"])(
  "the authority is not trusted for %s",
  async (host) => expect(await verdict(host)).toMatch(/subtree violation/),
);

test("a client that has the former certificate of the authority still trusts the former nodes, and only these", async () => {
  const wider = certifyWebAuthority("cluster", keys, [...hosts, "n3"], Date.now());
  expect([await verdict("dev", wider), await verdict("n3", wider)]).toEqual([
    "trusted",
    expect.stringMatching(/subtree/),
  ]);
});
